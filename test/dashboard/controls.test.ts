// Requires: chromium

import type { ConfigMap, Deployment, Job, ObjectList } from '@berth/api';
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { expectAccessible, simulatedDashboard } from './support/simulated-dashboard.ts';
import { replaceInYaml, reviewAndApply } from './support/yaml-editor.ts';

const dashboard = simulatedDashboard({ dataCenters: 1, nodesPerDataCenter: 4, servers: 1 });
const worker = '/apis/apps/v1/namespaces/shop/deployments/worker';

const get = <T>(path: string): Promise<T> => dashboard().send<T>({ path });
const create = <T>(path: string, body: object = {}): Promise<T> => dashboard().send<T>({ method: 'POST', path, body });
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last();
const shows = (page: Page, text: string | RegExp): Promise<void> => page.getByText(text).first().waitFor();
const setImage = (image: string): Promise<unknown> =>
  dashboard().send({
    method: 'PATCH',
    path: worker,
    headers: { 'content-type': 'application/json-patch+json' },
    body: [{ op: 'replace', path: '/spec/template/spec/containers/0/image', value: image }],
  });

/** The server gets each write, and the page gets no reply. */
async function loseReplies(page: Page, pattern: RegExp): Promise<void> {
  await page.route(pattern, async (route) => {
    if (route.request().method() === 'GET' || route.request().url().includes('dryRun')) return route.continue();
    await route.fetch({ headers: { ...(await route.request().allHeaders()), 'sec-fetch-site': 'same-origin' } });
    await route.abort();
  });
}

test('an edit whose reply is lost is looked up, and a write that may not have arrived has an unknown result', async () => {
  const path = '/api/v1/namespaces/shop/configmaps';
  await create(path, { metadata: { name: 'lost' }, data: { mode: 'old' } });
  const { page } = await dashboard().open('#/editor/configmaps/shop/lost');
  await loseReplies(page, /configmaps\/lost/);
  await replaceInYaml(page, 'mode: old', 'mode: new');
  await reviewAndApply(page);
  expect((await get<ConfigMap>(`${path}/lost`)).data).toEqual({ mode: 'new' });

  await page.evaluate('location.hash = "#/resources/nodes/-/node-1"');
  const refusal = { reason: 'ServiceUnavailable', message: 'no quorum; nothing was applied' };
  for (const [response, text] of [
    [{ status: 503, json: refusal }, /^no quorum; nothing was applied$/],
    [{ status: 502, body: 'Bad Gateway' }, /^The result is unknown: .* The change is not stored so far/],
  ] as const) {
    await page.route(/nodes\/node-1\?fieldManager/, (route) => route.fulfill(response));
    await button(page, 'Cordon').click();
    await shows(page, text);
  }
});

test('a double click on Run now starts one Job, and the page finds it without a reply', async () => {
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'a', image: 'a:1' }] } };
  const spec = { schedule: '0 0 29 2 *', jobTemplate: { spec: { template } } };
  await create('/apis/batch/v1/namespaces/default/cronjobs', { metadata: { name: 'digest' }, spec });
  const { page } = await dashboard().open('#/resources/cronjobs.batch/default/digest');
  await loseReplies(page, /\/jobs\?/);
  await button(page, 'Run now').dblclick();
  await shows(page, 'Started the Job');
  await button(page, 'Run now').click({ trial: true });
  const { items } = await get<ObjectList<Job>>('/apis/batch/v1/namespaces/default/jobs');
  expect(items).toHaveLength(1);
  await shows(page, `Started the Job ${items[0]?.metadata.name}`);
});

test('a question keeps its revision and the focus, and does not undo a deploy that came after it', async () => {
  await setImage('worker:2');
  await dashboard().advance('2m');
  const { page } = await dashboard().open('#/rollouts/deployments/shop/worker');
  const question = page.getByRole('group', { name: /^Roll back to revision 1 / });
  await button(page, 'Roll back').click();
  await question.locator('button:focus').waitFor();
  await page.keyboard.press('Escape');
  await question.waitFor({ state: 'detached' });
  await page.locator('button:focus', { hasText: 'Roll back' }).waitFor();
  await page.keyboard.press('Enter');
  await setImage('worker:3');
  await shows(page, 'worker:3');
  await question.getByRole('button', { name: 'Roll back' }).click();
  await shows(page, 'Nothing was changed, because worker has got another template');
  expect((await get<Deployment>(worker)).spec.template.spec?.containers[0]?.image).toBe('worker:3');
});

test('the namespace field takes a name that begins with another, and a restored namespace says what it lacks', async () => {
  await create('/api/v1/namespaces', { metadata: { name: 'shop-dev' } });
  const { page } = await dashboard().open('#/timeline');
  await page.locator('option[value="shop-dev"]').waitFor({ state: 'attached' });
  const field = page.getByLabel('Namespace', { exact: true });
  await field.pressSequentially('shop-dev');
  expect(page.url()).not.toContain('namespace=');
  await field.press('Enter');
  await page.waitForURL(/namespace=shop-dev$/);

  await page.evaluate('location.hash = "#/resources/namespaces/-/shop-dev"');
  await button(page, 'Delete').click();
  await page.getByRole('textbox', { name: 'Type shop-dev to confirm' }).fill('shop-dev');
  await button(page, 'Delete').click();
  await shows(page, 'Namespace shop-dev was deleted.');
  await expectAccessible(page, 'deleted');
  await dashboard().advance('1m');
  await page.getByRole('link', { name: 'Open its history' }).click();
  await page.getByRole('button', { name: 'Restore this version' }).first().click();
  await page.getByRole('dialog').getByText('berth restore namespace/shop-dev --content').waitFor();
  await button(page, 'Restore').click();
  await shows(page, /was created again\. This does not restore the objects in the namespace/);
});

test('the timeline leads from a deletion to its restore, and loads earlier changes once', async () => {
  const path = '/api/v1/namespaces/shop/configmaps';
  await create(path, { metadata: { name: 'mistake' } });
  await dashboard().send({ method: 'DELETE', path: `${path}/mistake` });
  const { page } = await dashboard().open('#/fleet');
  await page.route(/history\?limit=300/, (route) =>
    route.continue({ url: route.request().url().replace('limit=300', 'limit=1') }),
  );
  await page.evaluate('location.hash = "#/timeline?namespace=shop"');
  await page.getByLabel('Only changes by users').check();
  await page.getByLabel('Filter by name or kind').fill('configmap mistake');
  await shows(page, 'deleted ConfigMap mistake');
  await button(page, 'Load earlier changes').evaluate((element: { click(): void }) => [
    element.click(),
    element.click(),
  ]);
  await shows(page, 'created ConfigMap mistake');
  await expectAccessible(page, 'timeline');
  expect(await page.getByRole('link', { name: 'mistake' }).count()).toBe(2);
  await page.getByRole('link', { name: 'mistake' }).first().click();
  await button(page, 'Restore this version').waitFor();
});

test('the slider keeps its track during a drag, and a time before the history is not a missing permission', async () => {
  const { page } = await dashboard().open('#/fleet');
  const slider = page.getByRole('slider');
  const track = await slider.boundingBox();
  await slider.press('ArrowLeft');
  await button(page, 'Back to now').waitFor();
  expect(await slider.boundingBox()).toEqual(track);
  for (const view of ['fleet', 'why', 'rollouts', 'resources/pods']) {
    await page.evaluate(`location.hash = "#/${view}?at=2020-01-01T00:00:00Z"`);
    await shows(
      page,
      `The history no longer has ${{ fleet: 'the nodes', why: 'the problems', rollouts: 'the rollouts' }[view] ?? 'Pods'}`,
    );
    expect(await page.getByRole('main').innerText()).not.toMatch(/No problems|may not|namespace, enter/);
  }
});

test('a failed sign-out says so, and links and other tabs change the user at once', async () => {
  const { page } = await dashboard().open('#/applications', { as: 'view' });
  const menu = page.locator('summary', { hasText: 'shop:view' });
  await page.getByRole('heading', { level: 1 }).waitFor();
  await menu.click();
  await page.keyboard.press('Escape');
  await button(page, 'Sign out').waitFor({ state: 'hidden' });
  await page.context().setOffline(true);
  await menu.click();
  await button(page, 'Sign out').click();
  await shows(page, 'You are still signed in, because signing out failed');
  await shows(page, 'No connection: the server is not responding');
  await expectAccessible(page, 'sign-out-failed');
  await page.context().setOffline(false);

  const other = await page.context().newPage();
  await other.goto(page.url());
  await other.locator('summary', { hasText: 'shop:view' }).waitFor();
  const { code } = await create<{ code: string }>('/berth/v1/session/links');
  await other.evaluate(`location.hash = "#enter=${code}"`);
  await other.locator('summary', { hasText: 'admin' }).waitFor();
  expect(other.url()).not.toContain(code);
  await shows(page, /^Another tab has signed this browser in as .*admin/);
  await other.evaluate(`location.hash = "#enter=${code}"`);
  await shows(other, /^You are still signed in as .*already used/);

  await other.locator('summary', { hasText: 'admin' }).click();
  await button(other, 'Sign out').click();
  await shows(page, 'Your session has ended.');
  await page.evaluate(`location.hash = "#enter=${(await create<{ code: string }>('/berth/v1/session/links')).code}"`);
  await page.locator('summary', { hasText: 'admin' }).waitFor();
  await page.getByRole('heading', { name: /nodes ready|applications/ }).waitFor();
});
