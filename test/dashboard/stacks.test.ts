// Requires: chromium

import type { CronJob, Deployment } from '@berth/api';
import { expect, test } from 'vitest';
import { recordedWeek, serveRequestsOf } from './support/recorded-week.ts';
import { expectAccessible, simulatedDashboard } from './support/simulated-dashboard.ts';
import { reviewAndApply, setYaml } from './support/yaml-editor.ts';

const dashboard = simulatedDashboard();

const longImage = `registry.internal.example.com/platform/knowledge_base/full_text_search_with_all_languages`;
const searchImage = (version: number): string => `${longImage}:${String(version).repeat(100)}`;

const wiki = (version: number): string => `name: wiki
services:
  site:
    image: site:${version}
    expose: [80]
    environment: {PASSWORD: private-${version}}
    volumes: [user_uploads:/uploads, /var/cache/site]
    x-berth-host: wiki.example.com
  search:
    image: ${searchImage(version)}
  cache:
    image: cache:1
  cleanup:
    image: site:${version}
    x-berth-schedule: 0 ${version} * * *
volumes:
  user_uploads:
`;

test('a stack is one application, which a team can roll back and a viewer can see', async () => {
  const { page } = await dashboard().open('#/editor', { as: 'edit' });
  for (const version of [1, 2]) {
    await setYaml(page, wiki(version));
    await reviewAndApply(page);
    await page.getByRole('button', { name: 'Back to the editor' }).click();
    await dashboard().advance('2m');
  }
  await page.evaluate('location.hash = "#/applications"');
  const entry = page.getByRole('link', { name: /^wiki Stack in shop 3 of 3 ready/ });
  await entry.waitFor();
  expect(await page.getByRole('link', { name: /^site / }).count()).toBe(0);
  await expectAccessible(page, 'stack-list');
  await entry.click();
  await page.getByRole('link', { name: 'http://wiki.example.com/' }).waitFor();
  await page.getByText('(HTTPS is not set up in this cluster)').waitFor();
  await page.getByRole('row', { name: /^2 served/ }).waitFor();
  await page.getByText('No request was recorded in this time.').waitFor();
  const changes = page
    .getByRole('row', { name: /^2 served/ })
    .getByRole('cell')
    .nth(4);
  expect(await changes.locator('div').allTextContents()).toEqual([
    'cleanup: image site:2, schedule',
    `search: image full_text_search_with_all_languages:${'2'.repeat(100)}`,
    'site: image site:2, environment',
  ]);
  await page.getByRole('row', { name: /^1 served.*First release: cache, cleanup, search, site/ }).waitFor();
  const volumes = page.getByRole('table', { name: 'Volumes' }).locator('a.name');
  expect((await volumes.allTextContents()).toSorted()).toEqual(['site:/var/cache/site', 'user_uploads']);

  await page.route(/dryRun=/, (route) => route.abort(), { times: 1 });
  await page.getByRole('button', { name: 'Roll back to release 1' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText('These variables return to an earlier value: PASSWORD (site)').waitFor();
  expect(await dialog.textContent()).toContain('site:1');
  expect(await dialog.textContent()).not.toContain('private');
  await expectAccessible(page, 'stack-rollback');
  await dialog.getByRole('button', { name: 'Roll back' }).click();
  await dialog.getByRole('button', { name: 'Back to the stack' }).click();
  await dashboard().advance('2m');
  await page.getByRole('row', { name: /^3 \(rollback to 1\) served/ }).waitFor();
  const site = await dashboard().send<Deployment>({ path: '/apis/apps/v1/namespaces/shop/deployments/site' });
  const cleanup = await dashboard().send<CronJob>({ path: '/apis/batch/v1/namespaces/shop/cronjobs/cleanup' });
  expect([site.spec.template.spec?.containers[0]?.image, cleanup.spec.schedule]).toEqual(['site:1', '0 1 * * *']);
  await expectAccessible(page, 'stack');
  await page.setViewportSize({ width: 1280, height: 800 });
  // A table may scroll inside the page, which `expectAccessible` accepts.
  const scrolling = `[...document.querySelectorAll('html, .wide')]
    .filter(({ clientWidth, scrollWidth }) => scrollWidth > clientWidth).map(({ textContent }) => textContent)`;
  expect(await page.evaluate(scrolling)).toEqual([]);

  const viewer = await dashboard().open('#/applications/stacks/shop/wiki', { as: 'view' });
  await viewer.page.getByText('which you may not read').first().waitFor();
  await viewer.page.getByRole('row', { name: /^cleanup 0 1 \* \* \*/ }).waitFor();
  await viewer.page.getByRole('region', { name: 'Volumes' }).getByText('Last backup').waitFor();
  const losses = viewer.page.getByRole('region', { name: 'If a server is lost' });
  await losses
    .getByRole('listitem')
    .filter({ hasText: /the stack needs a backup.*site: the volume / })
    .waitFor();
  await losses.getByText('berth stack protect wiki -n shop').waitFor();
  await viewer.page.getByText('this cluster is simulated, and makes no standby copies').waitFor();
  await viewer.page.getByRole('link', { name: /^search Service/ }).click();
  await viewer.page.getByRole('link', { name: 'Stack wiki' }).waitFor();
  // Chromium also logs every 4xx response.
  expect(viewer.pageErrors.filter((text) => !text.startsWith('Failed to load resource'))).toEqual([]);
});

test("a stack's page says when a backup was last proven, and that a later one has failed", async () => {
  const { page } = await dashboard().open('#/applications', { as: 'view' });
  const proof = (backup: string, hoursAgo: number, phase: string) => {
    const finishedAt = new Date(dashboard().fork.world.clock.wallMs() - hoursAgo * 3_600_000).toISOString();
    return {
      metadata: { name: backup, namespace: 'shop', uid: backup, resourceVersion: '1', creationTimestamp: finishedAt },
      spec: { stack: 'wiki', purpose: 'Proof', data: { backup } },
      status: { phase, finishedAt, backup: { time: finishedAt }, message: 'the database in db has no tables' },
    };
  };
  const items = [proof('monday', 26, 'Passed'), proof('tuesday', 2, 'Failed')];
  // A simulated cluster has no backups.
  await page.route(/\/stackcopies(?!.*watch=)/, (route) =>
    route.fulfill({ json: { items, metadata: { resourceVersion: String(dashboard().fork.core.cache.revision) } } }),
  );
  await page.getByRole('link', { name: /^wiki Stack/ }).click();
  await page.getByText(/Proven .* ago, from monday/).waitFor();
  await page.getByText('The backup tuesday has failed its proof: the database in db has no tables').waitFor();
  await expectAccessible(page, 'stack-proof');
});

test("a stack's page shows a week of requests, and a click on a peak lists those that failed", async () => {
  using node = recordedWeek();
  const { page } = await dashboard().open('#/applications', { as: 'view' });
  await serveRequestsOf(node, page);
  await page.getByRole('link', { name: /^wiki Stack/ }).click();
  const paths = page.getByRole('table', { name: 'Paths that fail or are slow' });
  await paths.waitFor();
  expect(await paths.locator('td.name').allTextContents()).toEqual([
    'POST wiki.example.com/articles/*/<b>save</b>',
    'GET wiki.example.com/search',
  ]);
  expect(await page.getByRole('list', { name: 'Marked releases' }).getByRole('listitem').count()).toBe(4);

  // The errors are 60 hours old, and the click misses them by some pixels.
  const plot = page.getByRole('slider', { name: /^Errors/ }).locator('.u-over');
  const { width = 0 } = (await plot.boundingBox()) ?? {};
  await plot.click({ position: { x: width * (1 - 60.5 / 168) + 3, y: 40 } });
  const chosen = page.getByRole('table', { name: 'Chosen requests' });
  await chosen
    .getByRole('row', { name: /POST wiki\.example\.com\/articles\/17\/<b>save<\/b> 500/ })
    .first()
    .waitFor();
  expect(await chosen.getByRole('row', { name: / 200 / }).count()).toBe(0);
  await expectAccessible(page, 'stack-requests');
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.getByRole('button', { name: 'Show requests for GET wiki.example.com/search' }).click();
  await chosen
    .getByRole('row', { name: /GET wiki\.example\.com\/search 200/ })
    .first()
    .waitFor();
  await page.evaluate('scrollTo(0, 0)');
  await expectAccessible(page, 'stack-requests-dark');
});

test('a row lists the present requests of its own method, and a click on the newest peak works', async () => {
  using node = recordedWeek();
  const failed = { timeMs: node.nowMs, host: 'wiki.example.com', path: '/checkout', status: 500 };
  node.send(...Array(3).fill(failed), ...Array(4).fill({ ...failed, method: 'POST' }));
  const { page } = await dashboard().open('#/applications', { as: 'view' });
  await serveRequestsOf(node, page);
  await page.getByRole('link', { name: /^wiki Stack/ }).click();
  const rows = page.getByRole('table', { name: 'Chosen requests' }).getByRole('row', { name: /checkout/ });
  const show = page.getByRole('button', { name: 'Show requests for GET wiki.example.com/checkout' });
  await show.click();
  await expect.poll(() => rows.count()).toBe(3);
  node.send(failed, failed);
  await show.click();
  await expect.poll(() => rows.count()).toBe(5);

  const plot = page.getByRole('slider', { name: /^Errors/ }).locator('.u-over');
  const { width = 0 } = (await plot.boundingBox()) ?? {};
  await plot.hover({ position: { x: width - 3, y: 40 } });
  const { x = 0, y = 0 } = (await plot.boundingBox()) ?? {};
  await page.mouse.down();
  await page.mouse.move(x + width - 1, y + 41);
  await page.mouse.up();
  await expect.poll(() => rows.count()).toBe(9);
});
