// Requires: chromium

import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { afterFailure } from '../after-failure.ts';
import { type HollowFleet, openHollowFleet } from '../system/support/hollow-fleet.ts';
import {
  accessibilityViolations,
  closePages,
  keepPages,
  openBrowser,
  openPage,
  visit,
} from './support/dashboard-page.ts';
import { expectLayout } from './support/layout.ts';

const strategic = { 'content-type': 'application/strategic-merge-patch+json' };
const merge = { 'content-type': 'application/merge-patch+json' };

let fleet: HollowFleet;
let browser: Browser;
beforeAll(async () => {
  fleet = await openHollowFleet({ zones: 2, racksPerZone: 1, nodesPerRack: 2 });
  browser = await openBrowser();
  await fleet.deploy('web', { image: 'example/web:1', replicas: 3, cpu: '500m', memory: '1Gi' });
  await fleet.deploy('mailer', { image: 'example/broken:1', replicas: 1, cpu: '500m', memory: '1Gi' });
  await fleet.deploy('huge', { image: 'example/huge:1', replicas: 1, cpu: '20', memory: '1Gi' });
});
afterEach(() => closePages(browser));
afterAll(async () => {
  await browser?.close();
  await fleet?.[Symbol.asyncDispose]();
});
afterFailure(() => keepPages(browser));

async function open(page: Page, view: string): Promise<void> {
  await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: view }).click();
}

const setImage = (name: string, image: string): Promise<object> =>
  fleet.send({
    method: 'PATCH',
    path: `/apis/apps/v1/namespaces/default/deployments/${name}`,
    headers: strategic,
    body: { spec: { template: { spec: { containers: [{ name: 'main', image }] } } } },
  });

test('the node overview groups nodes by location and updates live', async () => {
  const { pageErrors, page } = await visit(browser, fleet);
  await page.getByRole('heading', { name: '4 nodes ready, 3 pods running, 2 unhealthy' }).waitFor();
  expect(await page.getByRole('region', { name: 'dc-1' }).getByRole('link').count()).toBe(2);
  await fleet.send({
    method: 'PATCH',
    path: '/api/v1/nodes/node-3',
    headers: merge,
    body: { spec: { unschedulable: true } },
  });
  await page.getByRole('link', { name: /^node-3 .*Cordoned/ }).click();
  const detail = page.getByRole('complementary', { name: 'Node node-3' });
  await detail.getByText('of 16').waitFor();
  await expectLayout(page, 'fleet-node');
  await page.keyboard.press('Escape');
  await detail.waitFor({ state: 'detached' });
  expect(pageErrors).toEqual([]);
});

test('an application shows its replicas and can be scaled', async () => {
  const { pageErrors, page } = await visit(browser, fleet);
  await open(page, 'Applications');
  await page.getByRole('link', { name: /^web Deployment .*3 of 3 ready/ }).click();
  await page.getByRole('button', { name: 'Scale' }).click();
  await page.getByRole('spinbutton', { name: 'Replicas' }).fill('5');
  await page.getByRole('dialog').getByRole('button', { name: 'Scale' }).click();
  await page.getByText('Deployment in default, 5 of 5 ready').waitFor();
  expect(await page.getByRole('row').filter({ hasText: 'Running' }).count()).toBe(5);
  // Pods on hollow nodes have no logs, and the page reports that.
  await page.getByText(/^The logs of \d replicas cannot be read\.$/).waitFor();
  expect(pageErrors.filter((each) => !each.includes('/log?'))).toEqual([]);
});

test('a rollout shows old and new replicas and what it waits for, and can be rolled back', async () => {
  const { page } = await visit(browser, fleet);
  await setImage('web', 'example/missing:2');
  await open(page, 'Rollouts');
  await page.getByRole('link', { name: /^web default in progress/ }).click();
  await page.getByRole('region', { name: 'Old replicas of web' }).getByText('example/web:1').waitFor();
  await page.getByRole('region', { name: 'New replicas of web' }).getByText('example/missing:2').waitFor();
  // Replicas with different messages each get a line.
  await page
    .getByRole('region', { name: 'Waiting for' })
    .getByText(/new replicas? not ready: ImagePullBackOff/)
    .first()
    .waitFor();
  await expectLayout(page, 'rollout');
  await page.getByRole('button', { name: 'Roll back', exact: true }).click();
  await page
    .getByRole('group', { name: 'Roll back to revision 1 (example/web:1, stable)?' })
    .getByRole('button', { name: 'Roll back' })
    .click();
  await page.getByText('Deployment in default, done').waitFor();
  const web = JSON.stringify(await fleet.send({ path: '/apis/apps/v1/namespaces/default/deployments/web' }));
  expect(web).toContain('"manager":"berth-dashboard"');
  expect(web).not.toContain('Mozilla');
});

test('an unschedulable pod is explained rule by rule, with suggestions', async () => {
  const { pageErrors, page } = await visit(browser, fleet);
  await open(page, 'Why');
  await page.getByRole('link', { name: /^PodUnschedulable deployment \S+\/huge / }).click();
  const reasons = page.getByRole('article', { name: /^Pod huge-/ });
  await reasons.getByRole('heading', { name: '0 of 4 nodes can run this pod' }).waitFor();
  await reasons
    .getByText(/^It would fit on node-\d if it requested at most \S+ cpu\.$/)
    .first()
    .waitFor();
  await reasons.getByRole('cell', { name: 'Insufficient cpu' }).first().waitFor();
  await page.getByText(/^server-1 is the leader\. You are connected to server-1, at revision/).waitFor();
  await expectLayout(page, 'why-pod');
  expect(pageErrors).toEqual([]);
});

test('the timeline shows who changed what, and all views can show a past point in time', async () => {
  const { pageErrors, page } = await visit(browser, fleet);
  await fleet.deploy('brief', { image: 'example/brief:1', replicas: 2, cpu: '100m', memory: '64Mi' });
  await fleet.send({ method: 'DELETE', path: '/apis/apps/v1/namespaces/default/deployments/brief' });
  const status = { images: [{ names: ['example/cached:1'], sizeBytes: 1 }] };
  await fleet.send({ method: 'PATCH', path: '/api/v1/nodes/node-1/status', headers: merge, body: { status } });
  await open(page, 'Timeline');
  await page.getByText('status.images', { exact: true }).waitFor();
  expect(await page.getByText('example/cached').count()).toBe(0);
  const made = page.getByRole('listitem').filter({ hasText: /created Deployment brief/ });
  await made.getByText(/\d+ changes followed/).waitFor();
  await page
    .getByRole('listitem')
    .filter({ hasText: /deleted Deployment brief/ })
    .waitFor();
  await made.getByRole('link', { name: /show the cluster as it was then$/ }).click();
  // Links to other views include the point in time only once this button is shown.
  await page.getByRole('button', { name: 'Back to now' }).waitFor();
  await open(page, 'Applications');
  await page.getByRole('link', { name: /^brief / }).waitFor();
  await page.getByRole('button', { name: 'Back to now' }).click();
  await page.getByRole('link', { name: /^brief / }).waitFor({ state: 'detached' });
  expect(pageErrors).toEqual([]);
});

test('user-supplied names and messages are rendered as text, not HTML', async () => {
  const { pageErrors, page } = await visit(browser, fleet);
  const text = '<img src=x onerror=alert(1)>';
  const status = { conditions: [{ type: 'Ready', status: 'False', reason: 'Odd', message: text }] };
  await fleet.send({ method: 'PATCH', path: '/api/v1/nodes/node-4/status', headers: strategic, body: { status } });
  await open(page, 'Why');
  await page.getByText(text).waitFor();
  expect(pageErrors).toEqual([]);
  const healthy = { conditions: [{ type: 'Ready', status: 'True', reason: 'AgentReady', message: 'hollow' }] };
  await fleet.send({
    method: 'PATCH',
    path: '/api/v1/nodes/node-4/status',
    headers: strategic,
    body: { status: healthy },
  });
});

test('a service account signs in with its token and sees its own namespace', async () => {
  const path = '/api/v1/namespaces/default/serviceaccounts';
  await fleet.send({ method: 'POST', path, body: { metadata: { name: 'viewer' } } });
  await fleet.send({
    method: 'POST',
    path: '/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings',
    body: {
      metadata: { name: 'viewer' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'view' },
      subjects: [{ kind: 'ServiceAccount', name: 'viewer', namespace: 'default' }],
    },
  });
  const made = await fleet.send<{ readonly status: { readonly token: string } }>({
    method: 'POST',
    path: `${path}/viewer/token`,
    body: { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec: {} },
  });
  const { page } = await openPage(browser, {});
  await page.goto(`${fleet.url}/dashboard/`);
  await page.getByLabel('Or sign in with a token').fill(made.status.token);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('link', { name: /^mailer / }).click();
  // The logs appear once the user's permissions have loaded.
  await page.getByRole('log').waitFor();
  await page.getByRole('link', { name: 'YAML and history' }).waitFor();
  expect(await page.getByRole('button', { name: /^(Scale|Restart|Delete|Shell)$/ }).count()).toBe(0);
  await page.goto(`${fleet.url}/dashboard/#/fleet?namespace=default`);
  await page.getByRole('heading', { name: 'You may not see the nodes' }).waitFor();
  await page.getByRole('link', { name: 'Berth home' }).click();
  await page.getByRole('link', { name: /^mailer / }).waitFor();
});

test('a user with a role in one namespace starts in that namespace and sees its explanations and timeline', async () => {
  const rbac = '/apis/rbac.authorization.k8s.io/v1';
  await fleet.send({
    method: 'POST',
    path: `${rbac}/namespaces/default/rolebindings`,
    body: {
      metadata: { name: 'visitor' },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'view' },
      subjects: [{ kind: 'ServiceAccount', name: 'visitor', namespace: 'kube-public' }],
    },
  });
  // The account is in another namespace, so the page cannot derive the namespace of the role from the user name.
  const path = '/api/v1/namespaces/kube-public/serviceaccounts';
  await fleet.send({ method: 'POST', path, body: { metadata: { name: 'visitor' } } });
  const made = await fleet.send<{ readonly status: { readonly token: string } }>({
    method: 'POST',
    path: `${path}/visitor/token`,
    body: { spec: {} },
  });
  const { page } = await openPage(browser, {});
  await page.goto(`${fleet.url}/dashboard/`);
  await page.getByLabel('Or sign in with a token').fill(made.status.token);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('link', { name: /^mailer / }).waitFor();
  await open(page, 'Why');
  await page.getByRole('link', { name: /^PodUnschedulable .*huge-/ }).click();
  await page.getByRole('heading', { name: /^0 of \d nodes can run this pod/ }).waitFor();
  await page.getByRole('heading', { name: 'Chain of causes' }).waitFor();
  expect(await page.getByText(/forbidden/).count()).toBe(0);
  await open(page, 'Timeline');
  await page.getByText(/created Deployment huge/).waitFor();
  expect(await page.getByText(/RoleBinding|forbidden/).count()).toBe(0);
});

test('signing out returns to the sign-in form', async () => {
  const { page } = await visit(browser, fleet);
  await page.locator('summary', { hasText: 'berth-admin@server-1' }).click();
  await expectLayout(page, 'user-menu');
  await page.getByRole('button', { name: 'Sign out' }).click();
  await page.getByLabel('Or sign in with a token').fill('nobody');
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByText('the token is not valid: it has expired or belongs to another cluster').waitFor();
  await expectLayout(page, 'sign-in');
});

describe.each(['light', 'dark'] as const)('on a phone, %s', (colorScheme) => {
  test.each([
    ['Fleet', /nodes ready/],
    ['Applications', /applications/],
    ['Rollouts', /rollout/],
    ['Why', /problems?$/],
    ['Timeline', /Change history/],
  ])('%s has no accessibility violations and fits the screen', async (view, heading) => {
    const { page } = await visit(browser, fleet, { colorScheme, width: 360 });
    await open(page, view);
    await page.getByRole('heading', { level: 1, name: heading }).waitFor();
    expect(await accessibilityViolations(page)).toEqual([]);
    await expectLayout(page, view);
  });
});
