// Requires: chromium

import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { expectLayout } from './support/layout.ts';
import { expectAccessible, simulatedDashboard } from './support/simulated-dashboard.ts';

const dashboard = simulatedDashboard({ dataCenters: 1 });
const shop = '/api/v1/namespaces/shop';
const polling = { timeout: 60_000 };

const create = (path: string, body: object) => dashboard().send({ method: 'POST', path, body });
const patch = (path: string, body: object) =>
  dashboard().send({ method: 'PATCH', path, body, headers: { 'content-type': 'application/merge-patch+json' } });
const read = (path: string) => dashboard().send({ path });
const link = (page: Page, name: string | RegExp) => page.getByRole('link', { name, exact: true });
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const names = (page: Page) => page.getByRole('table').getByRole('link').allTextContents();

test('a new custom resource gets a live table that can be sorted, filtered and walked by keyboard', async () => {
  const { page, pageErrors } = await dashboard().open('#/resources?namespace=shop');
  await link(page, 'Deployments').waitFor();
  await expectAccessible(page, 'index');
  const additionalPrinterColumns = [
    { name: 'Size', type: 'string', jsonPath: '.spec.size' },
    { name: 'Note', type: 'string', jsonPath: '.spec.note', priority: 1 },
  ];
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  await create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'caches.example.com' },
    spec: {
      ...{ group: 'example.com', scope: 'Namespaced', names: { kind: 'Cache', plural: 'caches' } },
      versions: [{ name: 'v1', served: true, storage: true, schema, additionalPrinterColumns }],
    },
  });
  await page.getByRole('region', { name: 'example.com' }).getByRole('link', { name: 'Caches' }).click();
  await page.getByRole('heading', { name: 'No Caches in shop' }).waitFor();
  await expectAccessible(page, 'empty');
  const caches = '/apis/example.com/v1/namespaces/shop/caches';
  const cache = (name: string, size: string, labels = {}) =>
    create(caches, {
      apiVersion: 'example.com/v1',
      kind: 'Cache',
      metadata: { name, labels },
      spec: { size, note: `<b>${name}</b>` },
    });
  for (const [name, size] of Object.entries({ a: '2Gi', b: '10Gi', c: '512Mi' }))
    await cache(name, size, { tier: 'hot' });
  await button(page, 'Size').click();
  await expect.poll(() => names(page), polling).toEqual(['c', 'a', 'b']);
  await patch(`${caches}/c`, { spec: { size: '1Ti' } });
  await dashboard().send({ method: 'DELETE', path: `${caches}/a` });
  await expect.poll(() => names(page), polling).toEqual(['b', 'c']);

  await Promise.all(Array.from({ length: 120 }, (_, index) => cache(`cold-${index}`, `${index}Mi`)));
  await page.getByText('122 in shop').waitFor();
  expect(await page.getByRole('table').getAttribute('aria-rowcount')).toBe('123');
  expect((await names(page)).length).toBeLessThan(60);
  await link(page, 'cold-0').press('End');
  await page.keyboard.press('ArrowUp');
  await expect.poll(() => page.locator('a:focus').textContent(), polling).toBe('b');
  await page.getByLabel('Label selector').fill('tier in (');
  await page.getByRole('alert').getByText('The label selector is not applied').waitFor();
  await page.getByLabel('Label selector').fill('tier in (hot)');
  await expect.poll(() => names(page), polling).toEqual(['b', 'c']);
  await page.getByLabel('Filter', { exact: true }).fill('1TI');
  await expect.poll(() => names(page), polling).toEqual(['c']);
  await page.getByLabel('Wide columns').check();
  await page.getByRole('cell', { name: '<b>c</b>' }).waitFor();
  expect(pageErrors).toEqual([]);
});

test('the search leads to a Deployment, and its links lead to a pod and its node', async () => {
  const { page, pageErrors } = await dashboard().open('#/resources/pods');
  await link(page, /^worker-/)
    .first()
    .waitFor();
  await expectAccessible(page, 'pods');
  await page.keyboard.press('/');
  await page.getByRole('combobox', { name: /^Search/ }).fill('worker');
  await page.getByRole('option', { name: 'worker Deployment in shop', selected: true }).waitFor();
  await expectAccessible(page, 'search');
  await page.keyboard.press('Enter');
  const related = page.getByRole('region', { name: 'Related objects' });
  await page.getByRole('list', { name: 'Events' }).waitFor();
  await related.getByRole('link', { name: /^worker-/ }).waitFor();
  await expectAccessible(page, 'deployment');
  await related.getByRole('link', { name: /^worker-/ }).click();
  await related
    .getByRole('link', { name: /^worker-\w+-\w+$/ })
    .first()
    .click();
  await link(page, 'Logs').waitFor();
  expect(await link(page, 'Logs').getAttribute('href')).toMatch(/^#\/applications\/pods\/shop\/worker-/);
  await page.setViewportSize({ width: 360, height: 800 });
  await page.emulateMedia({ colorScheme: 'dark' });
  await expectAccessible(page, 'pod-narrow');
  await related.getByRole('listitem').filter({ hasText: /^Node/ }).getByRole('link').click();
  await page.getByRole('region', { name: 'Capacity' }).waitFor();
  await expectLayout(page, 'node');
  expect(pageErrors).toEqual([]);
});

test('the values of a Secret are not fetched for its table, and are hidden until they are asked for', async () => {
  const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': '{"stringData":{"password":"swordfish"}}' };
  await create(`${shop}/secrets`, { metadata: { name: 'login', annotations }, stringData: { password: 'swordfish' } });
  await patch(`${shop}/secrets/login`, { stringData: { password: 'marlin' } });
  const values = new RegExp(['swordfish', 'marlin'].flatMap((text) => [text, btoa(text)]).join('|'));
  const { page } = await dashboard().open('#/resources', { as: 'edit' });
  await link(page, 'Secrets').waitFor();
  expect(await link(page, /^(?:Nodes|ClusterRoles)$/).count()).toBe(0);
  const listed = page.waitForResponse(/\/secrets\?.*limit=/);
  await link(page, 'Secrets').click();
  expect(await (await listed).text()).not.toMatch(values);
  await link(page, 'login').click();
  await button(page, 'Show password').waitFor();
  expect(await page.content()).not.toMatch(values);
  await button(page, 'Show password').click();
  await page.getByText('marlin', { exact: true }).waitFor();
  for (const tab of ['YAML', 'History']) {
    await link(page, tab).click();
    await page.getByRole('region', { name: tab }).getByText('password: (hidden').first().waitFor();
    expect(await page.content()).not.toMatch(values);
    await page.getByLabel('Show Secret values').check();
    await page.getByText(`password: ${tab === 'YAML' ? btoa('marlin') : 'marlin'}`).waitFor();
    await expectLayout(page, `secret-${tab}`);
  }
});

test('an edit user restores an earlier version and a deleted object, and overwrites no unseen change', async () => {
  const path = `${shop}/configmaps/settings`;
  await create(`${shop}/configmaps`, { metadata: { name: 'settings' }, data: { mode: 'safe' } });
  await patch(path, { data: { mode: 'fast' } });
  const { page } = await dashboard().open('#/resources/configmaps/shop/settings/history', { as: 'edit' });
  await page.getByRole('figure').getByText('+   mode: fast').waitFor();
  await button(page, 'Restore this version').click();
  const dialog = page.getByRole('dialog', { name: 'Restore ConfigMap settings' });
  await dialog.getByText('+   mode: safe').waitFor();
  await patch(path, { data: { mode: 'unseen' } });
  await button(page, 'Restore').click();
  await dialog.getByText('-   mode: unseen').waitFor();
  expect(await read(path)).toMatchObject({ data: { mode: 'unseen' } });
  await expectAccessible(page, 'restore');
  await button(page, 'Restore').click();
  await page.getByText('ConfigMap settings was restored.').waitFor();
  expect(await read(path)).toMatchObject({ data: { mode: 'safe' } });

  await dashboard().send({ method: 'DELETE', path });
  await page.getByText('This ConfigMap does not exist.').waitFor();
  const deletion = page.getByRole('listitem').filter({ hasText: 'deleted ConfigMap' });
  await deletion.getByRole('button', { name: 'Restore this version' }).click();
  await button(page, 'Restore').click();
  await page.getByText('ConfigMap settings was created again.').waitFor();
  expect(await read(path)).toMatchObject({ data: { mode: 'safe' } });
});

test('an edit user restores a Deployment during its rollout', async () => {
  const path = '/apis/apps/v1/namespaces/shop/deployments/api';
  const annotations = { 'kubernetes.io/change-cause': 'Try a shorter grace period' };
  const { spec } = (await read(path)) as { readonly spec: { readonly template: object } };
  await patch(path, { metadata: { annotations }, spec: { template: { spec: { terminationGracePeriodSeconds: 7 } } } });
  const { page } = await dashboard().open('#/resources/deployments.apps/shop/api/history', { as: 'edit' });
  await page.getByText('Reason: Try a shorter grace period').waitFor();
  await page
    .getByText(/^\d+ status changes?$/)
    .first()
    .waitFor();
  await expectAccessible(page, 'history');
  await button(page, 'Restore this version').first().click();
  await button(page, 'Restore').waitFor();
  await dashboard().advance('10s');
  await button(page, 'Restore').click();
  await page.getByText('Deployment api was restored.').waitFor();
  expect(await read(path)).toMatchObject({ spec: { template: spec.template } });
});

test('a view user sees an earlier state, but no Secrets and no way to restore', async () => {
  const path = `${shop}/configmaps/past`;
  await create(`${shop}/configmaps`, { metadata: { name: 'past' }, data: { mode: 'earlier' } });
  await dashboard().advance('2s');
  const at = new Date(dashboard().fork.world.clock.wallMs() - 1_000).toISOString();
  await dashboard().send({ method: 'DELETE', path });
  const { page } = await dashboard().open(`#/resources/configmaps?namespace=shop&at=${at}`, { as: 'view' });
  await link(page, 'past').click();
  await page.getByText('earlier', { exact: true }).waitFor();
  await link(page, 'History').click();
  await button(page, 'Show diff').waitFor();
  expect(await button(page, 'Restore this version').count()).toBe(0);
  await page.goto(`${dashboard().url}/dashboard/#/resources/secrets?namespace=shop`);
  await page.getByRole('heading', { name: 'You may not see Secrets' }).waitFor();
  await expectAccessible(page, 'denied');
});
