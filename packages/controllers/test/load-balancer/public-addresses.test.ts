import { resources } from '@berth/api';
import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { networkTable } from '../../../control-plane/src/gateway/network-table.ts';
import { withBalancerIps } from '../../../wire/src/index.ts';
import { loadBalancerController } from '../../src/load-balancer/load-balancer-controller.ts';
import { nodeMaintenanceController } from '../../src/maintenance/maintenance-controller.ts';
import { drainPlan } from '../../src/maintenance/node-drain.ts';
import { proxyAddresses } from '../../src/proxy/proxy-addresses.ts';
import { proxyServiceLabels } from '../../src/proxy/proxy-services.ts';
import { publicZone } from '../../src/public-zone.ts';

const shared = '203.0.113.1';
let cluster: FakeCluster;
let loops: Loops;

beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [loadBalancerController, nodeMaintenanceController]);
  addConfigMap('berth-network', { publicAddresses: 'on' });
  for (const number of [1, 2, 3]) addNode(number);
});

function addConfigMap(name: string, data = {}): void {
  cluster.create('configmaps', { metadata: { namespace: 'kube-system', name }, data });
}

function setNetwork(data: Record<string, string>): void {
  cluster.edit('configmaps', 'kube-system/berth-network', () => ({ data }));
}

/** Nodes 1 and 2 share a public address, and node 1 is a name server with IPv6. */
function addNode(number: number, zone = 'a'): void {
  const annotations = {
    'berth.dev/ingress-proxy': JSON.stringify({ state: 'ready', ports: [10_000], challenges: [] }),
    ...(number !== 3 && { 'berth.dev/public-address': shared }),
  };
  const labels = { 'berth.dev/public-dns': `${number === 1}`, 'topology.kubernetes.io/zone': zone };
  const spec = { podCIDR: `10.${128 + (number >> 8)}.${number % 256}.0/24` };
  cluster.create('nodes', { metadata: { name: `n${number}`, annotations, labels }, spec });
  const addresses = [`10.0.${number >> 8}.${number % 256}`, ...(number === 1 ? ['2001:db8::1'] : [])];
  cluster.editStatus('nodes', `n${number}`, {
    conditions: [{ type: 'Ready', status: 'True' }],
    addresses: addresses.map((address) => ({ type: 'InternalIP', address })),
  });
}

/** Returns the addresses in its status. */
function addBalancer(spec = {}): unknown {
  cluster.create('services', {
    metadata: { namespace: 'kube-system', name: 'berth-ingress', labels: proxyServiceLabels },
    spec: { type: 'LoadBalancer', ports: [{ port: 80, targetPort: 10_000 }], ...spec },
  });
  loops.settle();
  return cluster
    .of(resources.services)
    .list()[0]
    ?.status?.loadBalancer?.ingress?.map(({ ip }) => ip);
}

test('statuses have the public addresses, routes also IPv6, and nodes get their private ones', () => {
  expect(addBalancer()).toEqual(['10.0.0.3', shared]);
  expect(proxyAddresses(cluster, undefined).addresses).toEqual(['10.0.0.3', shared, '2001:db8::1']);
  const state = {
    nodes: cluster.of(resources.nodes).list(),
    services: cluster.of(resources.services).list(),
    slices: [],
  };
  const { routes, services } = networkTable(state);
  const served = services.flatMap((entry) => withBalancerIps(entry, routes).ports[0]?.balancerIps);
  expect(served).toEqual([shared, '10.0.0.1', '10.0.0.2', '10.0.0.3']);
});

test.each([
  ['10.0.0.2', ['10.0.0.2'], {}],
  ['10.0.0.9', ['10.0.0.1', '10.0.0.2', '10.0.0.3'], {}],
  ['10.9.0.1', ['10.9.0.1'], {}],
  [shared, [shared], { ingress: { address: shared } }],
  ['192.0.2.1', ['192.0.2.1'], { ingress: { address: '192.0.2.1' } }],
])('loadBalancerIP %s gives the status %j, and the public zone %j', (loadBalancerIP, status, targets) => {
  addConfigMap('berth-address-pools', { lan: 'addresses: [10.9.0.1, 192.0.2.1]' });
  expect(addBalancer({ loadBalancerIP })).toEqual(status);
  expect(publicZone(cluster, 'apps.test').targets).toEqual(targets);
});

test('a Service does not get port 53 of a name server', () => {
  setNetwork({ publicAddresses: 'on', dnsZone: 'apps.test' });
  expect(addBalancer({ ports: [{ port: 53, protocol: 'UDP' }] })).toEqual(['10.0.0.3']);
});

test('a public zone has no private proxy, and a limited number from every site', () => {
  addBalancer();
  const proxies = [{ addresses: [shared, '2001:db8::1'] }, { addresses: [shared] }];
  expect(publicZone(cluster, 'apps.test')).toMatchObject({ targets: { ingress: 'proxies' }, ports: [80], proxies });
  for (let number = 10; number < 500; number += 1) addNode(number, `z${Math.floor(number / 10)}`);
  const sites = publicZone(cluster, 'apps.test').proxies.map(({ site }) => site);
  expect([sites.length, new Set(sites).size]).toEqual([256, 50]);
});

test('an upgraded cluster publishes no public address until the setting is on', () => {
  setNetwork({ overlay: 'on', policies: 'enforce', ingress: 'on' });
  expect(addBalancer()).toEqual(['10.0.0.1', '10.0.0.2', '10.0.0.3']);
  expect(JSON.stringify(publicZone(cluster, 'apps.test'))).not.toContain(shared);
  setNetwork({ publicAddresses: 'on' });
  loops.settle();
  expect(proxyAddresses(cluster, undefined).addresses).toContain(shared);
});

function maintain(nodeName: string, action = 'Drain') {
  cluster.create(resources.nodeMaintenances.resource, {
    metadata: { name: nodeName },
    spec: { nodeName, action, requester: 'User' },
  });
  loops.settle();
  return cluster.of(resources.nodeMaintenances).get(nodeName) ?? expect.unreachable();
}

const offered = () => [
  publicZone(cluster, 'apps.test')
    .proxies.map(({ node }) => node)
    .join(),
  proxyAddresses(cluster, undefined).addresses.join(),
];

test('a drained node leaves DNS and the routes until it is uncordoned, and the drain outlasts the TTL', () => {
  setNetwork({ publicAddresses: 'on', dnsZone: 'apps.test' });
  addBalancer();
  const before = offered();
  maintain('n2', 'Cordon');
  const maintenance = maintain('n1');
  expect([maintenance.status?.phase, ...offered()]).toEqual(['Draining', 'n2', `10.0.0.3,${shared}`]);
  const after = (ms: number) =>
    drainPlan(maintenance, cluster, { ...cluster.now, wallMs: cluster.now.wallMs + ms }).writes;
  expect([after(24_000), after(25_000)]).toMatchObject([[], [{ object: { status: { phase: 'Drained' } } }]]);
  cluster.edit('nodes', 'n1', () => ({ spec: {} }));
  loops.settle();
  expect(offered()).toEqual(before);
});

test('the last public proxies stay published, so their drain does not wait', () => {
  setNetwork({ publicAddresses: 'on', dnsZone: 'apps.test' });
  addBalancer();
  const before = offered();
  maintain('n1');
  expect([maintain('n2').status?.phase, ...offered()]).toEqual(['Drained', ...before]);
});
