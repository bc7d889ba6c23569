import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, inject, test } from 'vitest';
import { closePages, openBrowser, openPage, visit } from '../dashboard/support/dashboard-page.ts';
import { type HollowFleet, openHollowFleet } from '../system/support/hollow-fleet.ts';
import { record, reportTimes } from '../system/support/measured-times.ts';

let fleet: HollowFleet;
let browser: Browser;
beforeAll(async () => {
  fleet = await openHollowFleet({ zones: 4, racksPerZone: 10, nodesPerRack: 25 });
  await fleet.deploy('web', { image: 'example/web:1', replicas: 600, cpu: '2', memory: '4Gi' });
  browser = await openBrowser();
  // The first visit of a checkout builds the page.
  const { page } = await visit(browser, fleet);
  await page.close();
});
afterEach(() => closePages(browser));
afterAll(async () => {
  await browser?.close();
  await fleet?.[Symbol.asyncDispose]();
  reportTimes(inject('timesFile'));
});

test('the overview shows a thousand nodes, and a node can be found and opened', async () => {
  const { page } = await openPage(browser, { width: 1440 });
  const { code } = await fleet.send<{ readonly code: string }>({ method: 'POST', path: '/berth/v1/session/links' });
  const begunMs = performance.now();
  await page.goto(`${fleet.url}/dashboard/#enter=${code}`);
  await page.getByRole('navigation', { name: 'Views' }).waitFor();
  record({ what: 'the dashboard of 1,000 nodes is first rendered' }, performance.now() - begunMs);
  await page.getByRole('heading', { name: '1,000 nodes ready, 600 pods running' }).waitFor();
  record({ what: 'the dashboard has loaded all 1,000 nodes' }, performance.now() - begunMs);
  await page.getByRole('searchbox', { name: 'Find nodes and pods' }).fill('node-777');
  const found = page.locator('a.node[data-faded="false"]');
  await expect.poll(() => found.count()).toBe(1);
  await found.click();
  await page.getByRole('complementary', { name: 'Node node-777' }).waitFor();
});

test('the page stays responsive while the time slider is dragged', async () => {
  const { page } = await visit(browser, fleet);
  await page.getByRole('heading', { name: '1,000 nodes ready, 600 pods running' }).waitFor();
  await page.evaluate(longestPause);
  const line = page.getByRole('slider', { name: 'Time shown' });
  const { height = 0, width = 0, x = 0, y = 0 } = (await line.boundingBox()) ?? {};
  await page.mouse.move(x + width - 6, y + height / 2);
  await page.mouse.down();
  for (let step = 1; step <= 30; step += 1) await page.mouse.move(x + width - 6 - step * 8, y + height / 2);
  await page.mouse.up();
  // At that time the cluster had no nodes yet, or no history at all.
  await page.getByRole('heading', { name: /No node has joined yet|You may not see the nodes/ }).waitFor();
  record(
    { what: 'longest pause of the page while the time slider is dragged' },
    await page.evaluate<number>('longestPauseMs'),
  );
  await page.getByRole('button', { name: 'Back to now' }).click();
  await page.getByRole('heading', { name: '1,000 nodes ready, 600 pods running' }).waitFor();
});

/** Runs in the page and records the longest time between two animation frames. */
const longestPause = `
  globalThis.longestPauseMs = 0;
  let before = performance.now();
  const look = (now) => {
    longestPauseMs = Math.max(longestPauseMs, now - before);
    before = now;
    requestAnimationFrame(look);
  };
  requestAnimationFrame(look);
`;
