// Requires: chromium

import type { CronJob, Deployment } from '@berth/api';
import { expect, test } from 'vitest';
import { expectAccessible, simulatedDashboard } from './support/simulated-dashboard.ts';
import { reviewAndApply, setYaml } from './support/yaml-editor.ts';

const dashboard = simulatedDashboard();

const wiki = (version: number): string => `name: wiki
services:
  site:
    image: site:${version}
    expose: [80]
    environment: {PASSWORD: private-${version}}
    volumes: [uploads:/uploads]
    x-berth-host: wiki.example.com
  search:
    image: search:1
  cleanup:
    image: site:${version}
    x-berth-schedule: 0 ${version} * * *
volumes:
  uploads:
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
  const entry = page.getByRole('link', { name: /^wiki Stack 2 of 2 ready/ });
  await entry.waitFor();
  expect(await page.getByRole('link', { name: /^site / }).count()).toBe(0);
  await expectAccessible(page, 'stack-list');
  await entry.click();
  await page.getByRole('link', { name: /wiki\.example\.com/ }).waitFor();
  await page.getByRole('row', { name: /^2 served/ }).waitFor();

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

  const viewer = await dashboard().open('#/applications/stacks/shop/wiki', { as: 'view' });
  await viewer.page.getByText('which you may not read').waitFor();
  await viewer.page.getByRole('row', { name: /^cleanup 0 1 \* \* \*/ }).waitFor();
  await viewer.page.getByRole('region', { name: 'Volumes' }).getByText('Last backup').waitFor();
  await viewer.page.getByRole('link', { name: /^search Deployment/ }).click();
  await viewer.page.getByRole('link', { name: 'Stack wiki' }).waitFor();
  // Chromium also logs every 4xx response.
  expect(viewer.pageErrors.filter((text) => !text.startsWith('Failed to load resource'))).toEqual([]);
});
