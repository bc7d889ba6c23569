// Requires: chromium

import type { NetworkStatus } from '@berth/api/overlay';
import { realWorld } from '@berth/world';
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { createCertificateAuthority } from '../../packages/control-plane/src/pki/certificate-authority.ts';
import { generateKeyPair } from '../../packages/control-plane/src/pki/x509.ts';
import { includeDatabaseInBackups } from './support/demo-backup.ts';
import { expectLayout } from './support/layout.ts';
import { expectAccessible, simulatedDashboard } from './support/simulated-dashboard.ts';

const dashboard = simulatedDashboard();

const post = (path: string, body: object) => dashboard().send({ method: 'POST', path, body });
const simulate = (body: object) => post('/berth/v1/simulation', body);
const rowOf = (page: Page, table: string, text: string | RegExp) =>
  page.getByRole('table', { name: table, exact: true }).getByRole('row').filter({ hasText: text });

async function zoneOfDatabase(): Promise<string> {
  const { send } = dashboard();
  const { spec } = await send<{ spec: { nodeName: string } }>({ path: '/api/v1/namespaces/shop/pods/db-0' });
  return dashboard().fork.model.nodes.get(spec.nodeName)?.zone ?? '';
}

async function createRoutes(): Promise<void> {
  const [ca, keys] = await Promise.all([createCertificateAuthority(realWorld), generateKeyPair()]);
  const stringData = {
    'tls.crt': await ca.issue({ kind: 'server', name: 'web' }, keys.publicKey, ['shop.example.com']),
    'tls.key': keys.privateKey,
  };
  for (const namespace of ['shop', 'default']) {
    const host = `${namespace}.example.com`;
    const backend = { service: { name: 'web', port: { number: 80 } } };
    const rules = [{ host, http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }];
    await post(`/api/v1/namespaces/${namespace}/secrets`, {
      metadata: { name: 'tls' },
      type: 'kubernetes.io/tls',
      stringData,
    });
    await post(`/apis/networking.k8s.io/v1/namespaces/${namespace}/ingresses`, {
      metadata: { name: 'web' },
      spec: { rules, tls: [{ hosts: [host], secretName: 'tls' }] },
    });
  }
  const backendRefs = [
    { name: 'web', port: 80, weight: 9 },
    { name: 'canary', port: 80 },
  ];
  const gateways = '/apis/gateway.networking.k8s.io/v1/namespaces/shop';
  const listeners = [{ name: 'https', port: 8443, protocol: 'HTTPS', tls: { certificateRefs: [{ name: 'absent' }] } }];
  const apiVersion = 'gateway.networking.k8s.io/v1';
  await post(`${gateways}/gateways`, {
    apiVersion,
    kind: 'Gateway',
    metadata: { name: 'edge' },
    spec: { gatewayClassName: 'berth', listeners },
  });
  await post(`${gateways}/httproutes`, {
    ...{ apiVersion, kind: 'HTTPRoute', metadata: { name: 'beta' } },
    spec: { parentRefs: [{ name: 'edge' }], hostnames: ['beta.example.com'], rules: [{ backendRefs }] },
  });
}

test("a namespace's user sees its routes and certificates, and which policy decides a connection", async () => {
  await createRoutes();
  await post('/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies', {
    metadata: { name: 'only-api' },
    spec: {
      podSelector: { matchLabels: { app: 'db' } },
      ingress: [{ from: [{ podSelector: { matchLabels: { app: 'api' } } }] }],
    },
  });
  const { page, pageErrors } = await dashboard().open('#/network', { as: 'edit' });
  await rowOf(page, 'Routes', /shop\.example\.com.*web:80.*Expires in \d+/).waitFor();
  await rowOf(page, 'Routes', /web:80 \(90%\).*canary:80 \(10%\).*Missing or invalid/).waitFor();
  const visible = await page.evaluate(`fetch('/berth/v1/network/certificates').then((response) => response.json())`);
  expect(visible).toEqual({
    items: [{ namespace: 'shop', secret: 'tls', notAfter: expect.any(String), issuer: expect.any(String) }],
  });
  const { items } = await dashboard().send<{ items: { metadata: { name: string } }[] }>({
    path: '/api/v1/namespaces/shop/pods',
  });
  for (const [app, verdict] of [
    ['api', 'allowed by only-api'],
    ['web', 'isolated by only-api'],
  ] as const) {
    const source = items.find(({ metadata }) => metadata.name.startsWith(app))?.metadata.name ?? '';
    await page.getByLabel('From', { exact: true }).fill(source);
    await page.getByLabel('To', { exact: true }).fill('db');
    await page.keyboard.press('Enter');
    await rowOf(page, 'Verdicts', verdict).waitFor();
  }
  for (const [from, to, verdict] of [
    ['deployment/api', 'db-0', 'allowed by only-api'],
    ['deployment/web', 'db.shop', 'isolated by only-api'],
  ] as const) {
    await page.getByLabel('From', { exact: true }).fill(from);
    await page.getByLabel('To', { exact: true }).fill(to);
    await page.keyboard.press('Enter');
    await rowOf(page, 'Verdicts', verdict).waitFor();
  }
  expect(await page.getByRole('heading', { name: 'Cluster settings' }).count()).toBe(0);
  await expectAccessible(page, 'network-edit');
  await page.getByRole('link', { name: 'beta', exact: true }).click();
  await page
    .getByRole('dialog', { name: 'HTTPRoute beta' })
    .getByText(/canary/)
    .first()
    .waitFor();
  await expectLayout(page, 'route');
  expect(pageErrors.filter((error) => !/40[34]/.test(error))).toEqual([]);
});

test('without a target, the backups view says how to set one and marks the claim', async () => {
  await includeDatabaseInBackups(dashboard());
  const { page } = await dashboard().open('#/backups', { width: 360, colorScheme: 'dark' });
  await page.getByText('berth backup target set').waitFor();
  await rowOf(page, 'Claims', /shop\/data-db-0.*No backup/).waitFor();
  await rowOf(page, 'Cluster snapshots', 'server-3').waitFor();
  expect(await page.getByRole('button', { name: /Back up|Restore/ }).count()).toBe(0);
  await expectAccessible(page, 'backups-no-target');
});

// A server runs plans at a low priority, so they take long on a busy machine.
test('the map simulates the loss of the selected zone, and a check of every zone can be cancelled', async () => {
  const zone = await zoneOfDatabase();
  const { page } = await dashboard().open('#/map');
  await page.getByRole('heading', { name: '3 sites healthy' }).waitFor();
  // The second plan gets no response, so the check cannot finish before it is cancelled.
  let plans = 0;
  await page.route('**/berth/v1/plan', (route) => (++plans === 2 ? undefined : route.continue()));
  await page.getByRole('button', { name: 'Check every zone' }).click();
  await expect.poll(() => plans, { timeout: 120_000 }).toBe(2);
  await page.getByText('Simulating the loss of dc-2 (2 of 3)').waitFor();
  await rowOf(page, 'Loss of each zone', /^dc-1.*4 nodes.*1 server/).waitFor();
  await page.getByRole('button', { name: 'Cancel' }).click();
  await page.getByText(/^1 of 3 zones checked\..* The result for 2 zones is unknown\.$/).waitFor();
  const sites = page.getByRole('list', { name: 'Sites' });
  await sites.getByRole('link', { name: /^dc-1.*Leader/ }).focus();
  await page.keyboard.press('ArrowRight');
  expect(await page.evaluate('document.activeElement.title')).toBe('dc-2');
  await sites.getByRole('link', { name: zone }).press('Enter');
  await expectLayout(page, 'map-site');
  await page.getByRole('button', { name: `Simulate the loss of ${zone}` }).click();
  const report = page.getByRole('dialog', { name: `If zone ${zone} is lost` });
  await report.getByRole('row', { name: /statefulset\/shop\/db.*never/ }).waitFor();
  await report.getByText('The servers keep their quorum').waitFor();
  expect(await report.evaluate((dialog: { scrollTop: number }) => dialog.scrollTop)).toBe(0);
  await expectAccessible(page, 'map-loss');
});

test('the map shows a cut link as relayed, and a lost site as down', async () => {
  const { page, pageErrors } = await dashboard().open('#/map');
  await rowOf(page, 'Paths', /dc-1 and dc-3.*Direct.*\d ms/).waitFor();
  await page.getByText('This cluster is simulated, and so are its round trips.').waitFor();
  await simulate({ link: { zones: ['dc-1', 'dc-3'], cut: true } });
  await rowOf(page, 'Paths', /dc-1 and dc-3.*Relayed.*through node-5/).waitFor();
  const { nodes, simulated } = await dashboard().send<NetworkStatus>({ path: '/berth/v1/network?node=node-1' });
  expect([simulated, nodes[0]?.peers.at(-1)]).toMatchObject([true, { node: 'node-12', path: 'relay' }]);
  await expectAccessible(page, 'map-relayed');
  await simulate({ link: { zones: ['dc-1', 'dc-3'], cut: false } });
  await simulate({ power: { name: 'dc-3', state: 'off' } });
  await dashboard().advance('30s');
  await rowOf(page, 'Sites', /dc-3.*Down.*0 of 4.*server-3 \(not ready\)/).waitFor();
  await page.getByRole('heading', { name: '2 of 3 sites healthy, 2 paths down or impaired' }).waitFor();
  expect(pageErrors).toEqual([]);
});

test('with one of three servers down, the loss of another stops the quorum, and the fleet shows both', async () => {
  await simulate({ power: { name: 'dc-3', state: 'off' } });
  await dashboard().advance('30s');
  const { page } = await dashboard().open('#/map/zone/dc-1');
  await page.getByRole('button', { name: 'Simulate the loss of dc-1' }).click();
  await page.getByText('The servers lose their quorum').waitFor();
  await page.evaluate('location.hash = "#/fleet"');
  await page.getByLabel('Size by').selectOption('Memory in use');
  await page.getByRole('link', { name: /^node-1 \d+% in use/ }).waitFor();
  await page.getByRole('link', { name: /^node-12 Load unknown ?, Unknown/ }).waitFor();
  await simulate({ power: { name: 'dc-2', state: 'off' } });
  await page.getByRole('alert').getByText('The servers have no quorum').waitFor();
  await expectAccessible(page, 'fleet-no-quorum');
});
