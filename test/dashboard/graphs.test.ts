// Requires: chromium

import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { expectAccessible, simulatedDashboard } from './support/simulated-dashboard.ts';

const dashboard = simulatedDashboard();
const patiently = { timeout: 60_000 };

const figure = (page: Page, name: string) => page.getByRole('figure', { name, exact: true });
const summary = (page: Page, name: string) => figure(page, name).locator('.chart-summary').textContent();

function patchDeployment(name: string, spec: object): Promise<unknown> {
  return dashboard().send({
    method: 'PATCH',
    path: `/apis/apps/v1/namespaces/shop/deployments/${name}`,
    headers: { 'content-type': 'application/merge-patch+json' },
    body: { spec },
  });
}

test('the graphs of the cluster have values at once, which the keyboard reads on all charts together', async () => {
  const { page, pageErrors } = await dashboard().open('#/metrics');
  await page.getByText('These values are simulated.').waitFor();
  expect(await summary(page, 'CPU')).toMatch(/^Used: latest [\d.]+ cores, lowest .* Allocatable: 48 cores\.$/);
  const slider = (name: string) => page.getByRole('slider', { name: `${name} over time` });
  await slider('CPU').press('Home');
  await slider('CPU').press('ArrowRight');
  await expect.poll(() => slider('Memory').getAttribute('aria-valuenow'), patiently).toBe('1');
  expect(await slider('Memory').getAttribute('aria-valuetext')).toMatch(/^[\d:]{8}: Used [\d.]+ GiB, Request/);
  await slider('CPU').press('PageUp');
  await figure(page, 'Memory').locator('.u-cursor-x').waitFor();
  await page.getByRole('table', { name: 'Largest nodes' }).waitFor();
  await expectAccessible(page, 'cluster');
  await page.getByLabel('Range', { exact: true }).selectOption('Last 15 minutes');
  await expect.poll(() => slider('CPU').getAttribute('aria-valuemax'), patiently).toBe('30');
  await page.getByRole('table', { name: 'Largest namespaces' }).getByRole('link', { name: 'shop' }).click();
  await page.getByRole('heading', { name: 'Usage of the namespace shop' }).waitFor();
  expect(pageErrors).toEqual([]);
});

test("a namespace's user sees its graphs follow scaling, with rollouts, routes and a past moment marked", async () => {
  const backend = { service: { name: 'api', port: { number: 80 } } };
  await dashboard().send({
    method: 'POST',
    path: '/apis/networking.k8s.io/v1/namespaces/shop/ingresses',
    body: { metadata: { name: 'api' }, spec: { ingressClassName: 'berth', defaultBackend: backend } },
  });
  const { page, pageErrors } = await dashboard().open('#/metrics', { as: 'edit' });
  const podGrowth = async (): Promise<number> => {
    const [, lowest, highest] = /lowest (\d+), highest (\d+)/.exec((await summary(page, 'Pods')) ?? '') ?? [];
    return Number(highest) - Number(lowest);
  };
  // The pod of the demo's CronJob runs at some times.
  expect(await podGrowth()).toBeLessThanOrEqual(1);
  const denied = new Set<string>();
  page.on('response', (response) => void (response.status() === 403 && denied.add(response.url())));
  await patchDeployment('worker', { replicas: 9 });
  await dashboard().advance('10m');
  await patchDeployment('api', { template: { metadata: { annotations: { release: '42' } } } });
  await dashboard().advance('5m');
  await page.getByRole('list', { name: 'Rollouts' }).first().getByText('Rollout of shop/api').waitFor();
  expect(await podGrowth()).toBeGreaterThanOrEqual(6);
  expect(await summary(page, 'Requests')).toMatch(/Ingress api to api: latest [\d.]+\/s/);
  const worker = page.getByRole('table', { name: 'Largest workloads' }).getByRole('link', { name: 'worker' });
  expect(await worker.getAttribute('href')).toBe('#/resources/deployments.apps/shop/worker?namespace=shop');
  await expectAccessible(page, 'namespace');
  // Other parts of the page request objects that this user may not list.
  expect([...denied].filter((url) => url.includes('/berth/v1/usage'))).toEqual([]);
  expect(pageErrors.filter((error) => !error.includes('status of 403'))).toEqual([]);

  const showPast = (ageMs: number) => {
    const at = new Date(dashboard().fork.world.clock.wallMs() - ageMs).toISOString();
    return page.goto(`${dashboard().url}/dashboard/#/metrics?namespace=shop&at=${at}`);
  };
  await page.setViewportSize({ width: 360, height: 800 });
  await page.emulateMedia({ colorScheme: 'dark' });
  await showPast(8 * 60_000);
  await page.getByText('marks the chosen moment').first().waitFor();
  await expectAccessible(page, 'past-narrow');
  await showPast(2 * 3_600_000);
  await page.getByText('The history does not reach the chosen moment').first().waitFor();
});

test('the view says when it is empty, failing or denied', async () => {
  const { page } = await dashboard().open('#/metrics?namespace=default');
  await page.getByText('No usage was reported in the last hour.').waitFor();
  await page.route('**/berth/v1/usage/**', (route) => route.abort());
  await page.getByRole('status').getByText('the server is not responding').first().waitFor();
  await expectAccessible(page, 'empty-and-failing');
  const denied = await dashboard().open('#/metrics?namespace=default', { as: 'view' });
  await denied.page.getByRole('heading', { name: 'You may not see metrics' }).waitFor();
});
