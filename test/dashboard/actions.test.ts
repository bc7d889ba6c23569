// Requires: chromium

import type { Deployment, Job, Node, ObjectList } from '@berth/api';
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { expectLayout } from './support/layout.ts';
import { expectAccessible, simulatedDashboard } from './support/simulated-dashboard.ts';

const dashboard = simulatedDashboard();
const deployments = '/apis/apps/v1/namespaces/shop/deployments';

const get = <T>(path: string): Promise<T> => dashboard().send<T>({ path });
const create = (path: string, body: object): Promise<unknown> => dashboard().send({ method: 'POST', path, body });
const press = (page: Page, name: string): Promise<void> =>
  page.getByRole('button', { name, exact: true }).last().click();
const shows = (page: Page, text: string | RegExp): Promise<void> => page.getByText(text).first().waitFor();
const goTo = (page: Page, route: string): Promise<unknown> => page.evaluate(`location.hash = ${JSON.stringify(route)}`);

test('deleting a definition or a namespace lists its objects and needs the name', async () => {
  const schema = { openAPIV3Schema: { type: 'object' } };
  await create('/api/v1/namespaces', { metadata: { name: 'lab' } });
  await create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { kind: 'Widget', plural: 'widgets' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
  await dashboard().advance('10s');
  await create('/apis/example.com/v1/namespaces/lab/widgets', {
    apiVersion: 'example.com/v1',
    kind: 'Widget',
    metadata: { name: 'one' },
  });
  const { page } = await dashboard().open('#/applications');
  await goTo(page, '#/resources/customresourcedefinitions.apiextensions.k8s.io/-/widgets.example.com');
  await press(page, 'Delete');
  await shows(page, 'Deletes 1 Widget object.');
  await goTo(page, '#/resources/namespaces/-/lab');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await page.getByRole('heading', { name: /^lab/ }).waitFor();
  await press(page, 'Delete');
  await shows(page, 'Deletes 1 Widget object.');
  expect(await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).isDisabled()).toBe(true);
  await page.getByRole('textbox', { name: 'Type lab to confirm' }).fill('lab');
  await page.keyboard.press('Enter');
  await page.waitForURL(/resources\/namespaces$/);
  await dashboard().advance('1m');
  await expect(get('/api/v1/namespaces/lab')).rejects.toThrow('404');
});

test('a drain waits for a disruption budget and can be stopped, and deleting a claim names its data', async () => {
  const pods = '/api/v1/namespaces/shop/pods';
  const spec = {
    nodeName: 'node-2',
    containers: [{ name: 'a', image: 'a:1' }],
    volumes: [{ name: 'scratch', emptyDir: {} }],
  };
  await create(pods, { metadata: { name: 'solo', labels: { app: 'solo' } }, spec });
  const budgets = '/apis/policy/v1/namespaces/shop/poddisruptionbudgets';
  await create(budgets, {
    metadata: { name: 'solo' },
    spec: { minAvailable: 1, selector: { matchLabels: { app: 'solo' } } },
  });
  await dashboard().advance('30s');
  const { page } = await dashboard().open('#/resources/nodes/-/node-2');
  await press(page, 'Drain');
  await shows(page, 'shop/solo (scratch)');
  await shows(page, 'No controller will recreate 1 pod.');
  await page.getByRole('textbox', { name: 'Type node-2 to confirm' }).fill('node-2');
  await expectAccessible(page, 'drain');
  await press(page, 'Drain');
  await shows(page, /shop\/solo: .*disruption budget/);
  await expectLayout(page, 'draining');
  await page.keyboard.press('Escape');
  await goTo(page, '#/fleet/node/node-2?namespace=default');
  await page
    .getByRole('region', { name: 'Drain' })
    .getByRole('list')
    .getByText(/shop\/solo: .*disruption budget/)
    .waitFor();
  // The chosen namespace does not hide the load of the others.
  await page.getByRole('link', { name: 'solo shop' }).waitFor();
  await expectLayout(page, 'fleet-draining');
  await press(page, 'Drain');
  await press(page, 'Stop draining');
  await press(page, 'Done');
  await get(`${pods}/solo`);
  await press(page, 'Uncordon');
  await page.getByRole('button', { name: 'Cordon', exact: true }).waitFor();
  expect((await get<Node>('/api/v1/nodes/node-2')).spec.unschedulable).toBeFalsy();

  await create('/api/v1/nodes', { metadata: { name: 'spare' } });
  await create('/apis/snapshot.storage.k8s.io/v1/volumesnapshotcontents', {
    apiVersion: 'snapshot.storage.k8s.io/v1',
    kind: 'VolumeSnapshotContent',
    metadata: { name: 'kept' },
    spec: {
      driver: 'folder.berth.dev',
      deletionPolicy: 'Retain',
      source: { snapshotHandle: 'spare/.snapshot-1' },
      volumeSnapshotRef: { namespace: 'shop', name: 'before' },
    },
  });
  const image = 'berth.local/shop/report:1';
  const { uid: namespaceUid } = (await get<Pick<Node, 'metadata'>>('/api/v1/namespaces/shop')).metadata;
  await create('/api/v1/namespaces/shop/replicationcontrollers', {
    metadata: { name: 'report' },
    spec: {
      replicas: 0,
      template: { metadata: { labels: { app: 'report' } }, spec: { containers: [{ name: 'report', image }] } },
    },
  });
  await create('/apis/berth.dev/v1/namespaces/shop/loadedimages', {
    metadata: { name: 'report' },
    // No other node has this architecture, so the drain cannot copy the image.
    spec: { image, architecture: 'riscv64', contentId: '0', namespaceUid },
    copies: { nodes: ['spare'] },
  });
  await goTo(page, '#/resources/nodes/-/spare');
  await page.getByRole('heading', { name: /^spare/ }).waitFor();
  await press(page, 'Drain');
  await shows(page, /Cordons the node and evicts 0 pods/);
  await press(page, 'Drain');
  await shows(page, 'snapshot shop/before (content kept)');
  await press(page, 'Done');
  await press(page, 'Delete');
  await shows(page, 'Only this node has the data of 1 snapshot.');
  await shows(page, 'Only this node has 1 image in use.');
  await page.getByRole('textbox', { name: 'Type spare to confirm' }).fill('spare');
  const left = Promise.withResolvers<void>();
  await page.route('**/api/v1/nodes/spare', (route) => left.promise.then(() => route.continue()));
  await press(page, 'Delete');

  // The end of the deletion must not take the user away from the next page.
  await goTo(page, '#/resources/persistentvolumeclaims/shop/data-db-0');
  await page.getByRole('heading', { name: /^data-db-0/ }).waitFor();
  const deleted = page.waitForEvent('requestfinished', (request) => request.method() === 'DELETE');
  left.resolve();
  await deleted;
  await expect(get('/api/v1/nodes/spare')).rejects.toThrow('404');
  await press(page, 'Delete');
  await shows(page, /Deletes the data of the claim data-db-0 .*reclaim policy of its volume is Delete/);
  await shows(page, 'Used by 1 pod.');
  await expectAccessible(page, 'delete');
});

test('an edit user runs a CronJob, and scales, restarts and rolls back a Deployment; a view user is offered nothing', async () => {
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'a', image: 'a:1' }] } };
  await create('/apis/batch/v1/namespaces/shop/cronjobs', {
    metadata: { name: 'digest' },
    spec: { schedule: '0 0 29 2 *', jobTemplate: { spec: { template } } },
  });
  const { page } = await dashboard().open('#/resources/cronjobs.batch/shop/digest', { as: 'edit' });
  await press(page, 'Run now');
  await shows(page, 'Started the Job');
  const { items } = await get<ObjectList<Job>>('/apis/batch/v1/namespaces/shop/jobs');
  expect(items.map(({ metadata }) => metadata.ownerReferences?.[0]?.name)).toContain('digest');
  await press(page, 'Suspend');
  await page.getByRole('button', { name: 'Resume' }).waitFor();

  await goTo(page, '#/resources/deployments.apps/shop/worker?namespace=shop');
  const confirm = async (action: string, prepare?: () => Promise<void>): Promise<Deployment['spec']> => {
    await press(page, action);
    await prepare?.();
    await page.getByRole('dialog').getByRole('button', { name: action }).click({ trial: true });
    await expectLayout(page, action);
    await page.getByRole('dialog').getByRole('button', { name: action }).click();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    return (await get<Deployment>(`${deployments}/worker`)).spec;
  };
  const scaled = await confirm('Scale', () => page.getByRole('spinbutton', { name: 'Replicas' }).fill('3'));
  expect(scaled.replicas).toBe(3);
  expect((await confirm('Restart')).template).not.toEqual(scaled.template);
  await dashboard().advance('1m');
  expect((await confirm('Roll back')).template).toEqual(scaled.template);

  const viewer = (await dashboard().open('#/resources/deployments.apps/shop/worker', { as: 'view' })).page;
  await viewer.locator('.object-actions').waitFor({ state: 'attached' });
  expect(await viewer.locator('.object-actions > *').count()).toBe(0);
});

test.each([
  ['', '12'],
  ['1', '2'],
])('typing "%s" before the number of replicas has loaded and "%s" afterwards gives 12', async (before, after) => {
  const { page } = await dashboard().open('#/resources/deployments.apps/shop/worker');
  const typing = Promise.withResolvers<void>();
  await page.route('**/scale', (route) => typing.promise.then(() => route.continue()));
  await press(page, 'Scale');
  await page.locator('dialog input:focus').waitFor();
  await page.keyboard.type(before);
  typing.resolve();
  await page.locator('dialog [type=submit]:enabled').waitFor();
  await page.keyboard.type(after);
  expect(await page.getByRole('spinbutton', { name: 'Replicas' }).inputValue()).toBe('12');
});
