// Requires: chromium

import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { expectLayout, layoutProblems } from './support/layout.ts';
import { simulatedDashboard } from './support/simulated-dashboard.ts';
import { readYaml, setYaml } from './support/yaml-editor.ts';

const dashboard = simulatedDashboard({ nodesPerDataCenter: 1 });

const codeFiles = /\/assets\/.*\.(?:js|css)\b/;
const draft = 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: unsaved}';

const openView = (page: Page, name: string): Promise<void> =>
  page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name }).click();
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

test('the page and a view appear although the first request for every script and style sheet fails', async () => {
  const { page } = await dashboard().open('#/fleet');
  await page.goto('about:blank');
  const failed = new Set<string>();
  await page.route(codeFiles, (route) => {
    const { pathname } = new URL(route.request().url());
    if (failed.has(pathname)) return route.continue();
    failed.add(pathname);
    return route.abort();
  });
  await page.goto(`${dashboard().url}/dashboard/#/map`);
  await page.getByRole('heading', { name: '3 sites healthy' }).waitFor();
  const sheets = await page.evaluate('[...document.styleSheets].map(({ href }) => href).join()');
  expect(sheets).toMatch(/index-.*map-view-/);
});

test('a page whose script cannot be downloaded says so, and starts by itself when it can', async () => {
  const { page } = await dashboard().open('#/fleet');
  let isFailing = true;
  await page.route(codeFiles, (route) => (isFailing ? route.abort() : route.continue()));
  await page.reload();
  await page.getByText(/^The dashboard could not be loaded\. The server responds, but/).waitFor();
  await expectLayout(page, 'start-failed');
  isFailing = false;
  await page.getByRole('heading', { name: /nodes ready/ }).waitFor();
});

test('an unreachable server is reported in a view and in a dialog, and both can be tried again', async () => {
  const { page } = await dashboard().open('#/applications/deployments/shop/api');
  await page.getByRole('figure', { name: 'CPU', exact: true }).waitFor();
  let isDown = false;
  await page.route('**/dashboard/**', (route) => (isDown ? route.abort() : route.continue()));
  const failAndRetry = async (what: string, open: () => Promise<void>): Promise<void> => {
    isDown = true;
    await open();
    await page.getByRole('heading', { name: `Cannot show ${what}` }).waitFor();
    await page.getByText('The server is not responding. Check').waitFor();
    await expectLayout(page, `unreachable ${what}`);
    isDown = false;
    await button(page, 'Try again').click();
  };
  await failAndRetry('the dialog', () => button(page, 'Scale').click());
  await button(page, 'Cancel').click();
  isDown = true;
  await button(page, 'Shell').first().click();
  const box = await page.getByRole('dialog', { name: 'Cannot show the shell' }).boundingBox();
  expect(box?.x).toBeGreaterThan(100);
  await page.keyboard.press('Escape');
  await failAndRetry('this view', () => openView(page, 'Timeline'));
  await page.getByRole('heading', { name: 'Change history' }).waitFor();
});

test('after an upgrade, the page keeps unsaved text, and offers a reload only without it', async () => {
  const { page } = await dashboard().open('#/editor');
  await setYaml(page, draft);
  await page.getByText('Not applied yet').waitFor();
  const html = await page.evaluate<string>(`fetch('/dashboard/').then((response) => response.text())`);
  await page.route(codeFiles, (route) => route.fulfill({ status: 404 }));
  await page.route('**/dashboard/', (route) => route.fulfill({ body: html.replaceAll(/\.(?:js|css)\b/g, '2$&') }));
  await button(page, 'Review').click();
  await page.getByRole('dialog').getByText('The server was upgraded').waitFor();
  await page.keyboard.press('Escape');
  await openView(page, 'Timeline');
  await page.getByText('The editor keeps your unsaved text').waitFor();
  await page.getByText('The server was upgraded').waitFor();
  expect(await button(page, 'Reload').count()).toBe(0);
  await expectLayout(page, 'upgraded');
  await openView(page, 'Deploy');
  expect(await readYaml(page)).toBe(draft);

  await page.keyboard.press('Delete');
  await page.getByText('Not applied yet').waitFor({ state: 'detached' });
  await openView(page, 'Timeline');
  await button(page, 'Reload').waitFor();
  await page.unrouteAll();
  await button(page, 'Reload').click();
  await page.getByRole('heading', { name: 'Change history' }).waitFor();
});

test('the layout check finds content outside its container, covered content and a page that is too wide', async () => {
  const { page } = await dashboard().open('#/fleet');
  await page.goto('about:blank');
  await page.setContent(`<div style="height: 4px; margin-bottom: 40px">low</div>
    <p style="position: relative; width: 2000px"><b>hidden</b><i style="position: absolute; inset: 0; background: red"></i></p>`);
  expect(await layoutProblems(page)).toEqual([
    'the page scrolls sideways',
    '"low" lies outside div (overflowY)',
    '"hidden" is covered by i',
  ]);
});
