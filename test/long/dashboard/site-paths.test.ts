// Requires: root, chromium, ip, nft, conntrack, wg, wireguard-go

import { networkSettingsKey } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NamespaceLab } from '../../../packages/node-agent/test/overlay/namespace-lab.ts';
import { cut } from '../../../packages/node-agent/test/overlay/three-sites.ts';
import { DashboardCluster } from './dashboard-cluster.ts';

// Each node's overlay runs in a network namespace, and probes the others through WireGuard and a router. A hollow
// node of the same name passes the server's questions on to it.

const sites = { east: 1, hub: 2, west: 3 };
const lab = new NamespaceLab();
afterAll(() => lab[Symbol.asyncDispose]());
const cluster = new DashboardCluster(['s1']);

beforeAll(async () => {
  lab.settings = { ...lab.settings, relays: ['hub'] };
  await lab.open(sites);
  await Promise.all(Object.keys(sites).map((name) => lab.startAgent(name)));
  for (const name of Object.keys(sites))
    await cluster.addNode(name, {
      pages: (_, response) =>
        void lab
          .node(name)
          .agent?.calls.status()
          .then((status) => response.end(JSON.stringify(status))),
    });
  const [namespace, name] = networkSettingsKey.split('/');
  await cluster.admin.json({
    method: 'PATCH',
    path: `/api/v1/namespaces/${namespace}/configmaps/${name}`,
    contentType: 'application/merge-patch+json',
    body: { data: { overlay: 'on' } },
  });
});

test('the map shows the measured paths as direct, relayed or down while links fail and heal', async () => {
  const page = await cluster.open('#/map');
  const paths = page.getByRole('table', { name: 'Paths', exact: true });
  const path = (name: RegExp) => paths.getByRole('row', { name }).waitFor();
  const untilAllDirect = async (): Promise<void> => {
    for (const pair of ['east and hub', 'east and west', 'hub and west'])
      await path(new RegExp(`^${pair} Direct [\\d.]+ ms \\d+% yes`));
  };
  await untilAllDirect();
  expect(await page.getByText(/simulated/).count()).toBe(0);

  await lab.setRouterRules({ forward: [cut(sites.east, sites.west)] });
  await path(/^east and west Relayed [\d.]+ ms .*through hub/);
  await path(/^hub and west Direct/);

  await lab.setRouterRules({ forward: [cut(sites.east, sites.west), cut(sites.hub, sites.west)] });
  await path(/^east and west Down(?!.*\d ms)/);
  await path(/^hub and west Down(?!.*\d ms)/);
  await path(/^east and hub Direct/);
  await page.getByRole('heading', { name: /, [23] paths down or impaired$/ }).waitFor();

  await lab.setRouterRules({});
  await untilAllDirect();
});
