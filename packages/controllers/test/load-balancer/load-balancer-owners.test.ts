import type { Service, Stored } from '@berth/api';
import { gatewayResources } from '@berth/api/ingress';
import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { claimRecord } from '../../src/claim-record.ts';
import { loadBalancerController } from '../../src/load-balancer/load-balancer-controller.ts';
import { clusterAddresses } from '../../src/proxy/cluster-addresses.ts';
import { proxyServiceLabels } from '../../src/proxy/proxy-services.ts';

const nodeIp = '192.0.2.1';
const pool = 'berth.dev/address-pool';
const ungranted = { 'berth.dev/needs-port-grant': 'true' };
const ingress = 'kube-system/berth-ingress';
const pools = 'kube-system/berth-address-pools';
let cluster: FakeCluster;
let loops: Loops;

beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [loadBalancerController]);
  const facts = JSON.stringify({ isBehindNat: false, sharesNetwork: false, subnets: ['192.0.2.0/24'] });
  add('nodes', 'Node', 'n1', { spec: {} }, { 'berth.dev/network-facts': facts });
  add(gatewayResources.gatewayClasses, 'GatewayClass', 'berth', { spec: { controllerName: 'berth.dev/ingress' } });
  add('configmaps', 'ConfigMap', pools, { data: {} });
  setPools();
  setReady('True');
});

function add(resource: string, kind: string, key: string, content: object, annotations = {}): void {
  const [name, namespace] = key.split('/').reverse();
  cluster.advance(1_000);
  cluster.create(resource, { apiVersion: 'v1', kind, metadata: { name, namespace, annotations }, ...content });
}

function setPools(
  data: object = {
    lan: 'addresses: [192.0.2.10-192.0.2.11]',
    system: 'addresses: [192.0.2.20/31]\nnamespaces: [kube-system]',
  },
): void {
  cluster.edit('configmaps', pools, () => ({ data }));
}

function setReady(status: string): void {
  cluster.editStatus('nodes', 'n1', {
    conditions: [{ type: 'Ready', status }],
    addresses: [{ type: 'InternalIP', address: nodeIp }],
  });
}

const specOf = (port: number) => ({ type: 'LoadBalancer', ports: [{ port, protocol: 'TCP' }] });
const balancer = (key: string, port: number, annotations = {}) =>
  add('services', 'Service', key, { spec: specOf(port) }, annotations);
const annotate = (key: string, annotations: object) =>
  cluster.edit('services', key, ({ metadata }) => ({ metadata: { ...metadata, annotations } }));
const gatewayService = (namespace: string, port: number) =>
  balancer(`kube-system/${namespace}`, port, { 'berth.dev/gateway': `${namespace}/edge` });

/** Its Service is `kube-system/NAMESPACE`. */
function gateway(namespace: string, port: number, more = {}, annotations = {}): void {
  const spec = { gatewayClassName: 'berth', listeners: [{ name: 'web', port, protocol: 'HTTP' }], ...more };
  add(gatewayResources.gateways, 'Gateway', `${namespace}/edge`, { spec }, annotations);
  gatewayService(namespace, port);
}

/** The status that a release without the record has written. */
function servedEarlier(key: string, ip: string, port: number): void {
  cluster.editStatus('services', key, { loadBalancer: { ingress: [{ ip, ports: specOf(port).ports }] } });
}

/** Runs the controller, and returns the addresses and the reasons of the conditions of each Service. */
function outcomes(...keys: readonly string[]): readonly string[] {
  loops.settle();
  return keys.map((key) => {
    const { loadBalancer, conditions = [] } = cluster.get<Stored<Service>>('services', key)?.status ?? {};
    return [...(loadBalancer?.ingress ?? []).map(({ ip }) => ip), ...conditions.map(({ reason }) => reason)].join(' ');
  });
}

test.each([
  [ingress, 80],
  ['a/db', 5432],
])('%s keeps port %i against an older Service while no node serves it', (holder, port) => {
  balancer('b/old', 1);
  balancer(holder, port);
  outcomes();
  setReady('Unknown');
  outcomes();
  cluster.edit('services', 'b/old', () => ({ spec: specOf(port) }));
  outcomes();
  setReady('True');
  expect(outcomes(holder, 'b/old')).toEqual([nodeIp, 'PortInUse']);
});

test('an older Service that leaves its pool does not bring its port to the nodes', () => {
  balancer('b/old', 80, { [pool]: 'lan' });
  balancer('a/web', 80);
  outcomes();
  annotate('b/old', { [pool]: 'none' });
  expect(outcomes('a/web', 'b/old')).toEqual([nodeIp, 'PortInUse']);
});

test('a new default pool does not move a Service whose nodes are down', () => {
  balancer('a/web', 80);
  setReady('Unknown');
  outcomes();
  setPools({ lan: 'addresses: [192.0.2.10]\ndefault: true' });
  setReady('True');
  expect(outcomes('a/web')).toEqual([nodeIp]);
});

test.each([
  ['its annotation is misspelled', () => annotate('a/web', { [pool]: 'lna' })],
  ['the pool is missing', () => setPools({})],
])('a Service keeps its pool address while %s', (_when, disturb) => {
  balancer('b/old', 1);
  balancer('a/web', 80, { [pool]: 'lan' });
  outcomes();
  annotate('b/old', { 'metallb.io/loadBalancerIPs': '192.0.2.10' });
  disturb();
  expect(outcomes('a/web')).toEqual(['PoolNotFound']);
  setPools();
  annotate('a/web', { [pool]: 'lan' });
  expect(outcomes('a/web', 'b/old')).toEqual(['192.0.2.10', 'AddressInUse']);
});

test.each([
  [{}, nodeIp, 'PortInUse'],
  [{ 'lbipam.cilium.io/ips': '192.0.2.11' }, '192.0.2.11', 'AddressInUse'],
])(
  'a Gateway with %j keeps its place while it has no Service, until it is deleted',
  (annotations, address, refusal) => {
    gateway('a', 8443, { infrastructure: { annotations } });
    outcomes();
    cluster.delete('services', 'kube-system/a');
    balancer('b/web', 8443, annotations);
    expect(outcomes('b/web')).toEqual([refusal]);
    gatewayService('a', 8443);
    expect(outcomes('kube-system/a')).toEqual([address]);
    cluster.delete('services', 'kube-system/a');
    cluster.delete(gatewayResources.gateways, 'a/edge');
    expect(outcomes('b/web')).toEqual([address]);
  },
);

test.each([80, 443])('the first Gateway of a cluster needs a grant for port %i, and blocks no Ingress', (port) => {
  gateway('a', port, {}, ungranted);
  expect(outcomes('kube-system/a')).toEqual(['PortNotGranted']);
  balancer(ingress, port);
  expect(outcomes(ingress)).toEqual([nodeIp]);
});

test('a Gateway that an earlier release stored keeps port 80, also after a change by its team', () => {
  gateway('a', 80);
  expect(outcomes('kube-system/a')).toEqual([nodeIp]);
  cluster.edit(gatewayResources.gateways, 'a/edge', ({ metadata }) => ({
    metadata: { ...metadata, annotations: ungranted },
  }));
  expect(outcomes('kube-system/a')).toEqual([nodeIp]);
});

test('the ports of an Entrance are reserved for it and its Gateways', () => {
  add('entrances.berth.dev', 'Entrance', 'internal', {
    spec: { ports: { http: 8080, https: 8443 }, namespaces: ['a'] },
  });
  balancer('b/web', 8443);
  expect(outcomes('b/web')).toEqual(['PortNotGranted']);
  const parametersRef = { group: 'berth.dev', kind: 'Entrance', name: 'internal' };
  add(gatewayResources.gatewayClasses, 'GatewayClass', 'lan', {
    spec: { controllerName: 'berth.dev/ingress', parametersRef },
  });
  gateway('a', 8080, { gatewayClassName: 'lan' });
  expect(outcomes('kube-system/a')).toEqual([nodeIp]);
});

test.each([
  [{ addresses: [{ value: '192.0.2.11' }] }, '192.0.2.11'],
  [{ infrastructure: { annotations: { 'lbipam.cilium.io/ips': '192.0.2.99' } } }, 'AddressNotUsable'],
  [{ infrastructure: { annotations: { 'networking.gke.io/load-balancer-type': 'Internal' } } }, 'AddressNotUsable'],
  [{ addresses: [{ value: '192.0.2.20' }] }, 'PoolNotAllowed'],
  [{ infrastructure: { annotations: { [pool]: 'system' } } }, 'PoolNotAllowed'],
])("the pools of the Gateway's namespace apply to %j", (spec, expected) => {
  gateway('b', 80, spec);
  expect(outcomes('kube-system/b')).toEqual([expected]);
});

test.each([
  ['metallb.universe.tf/loadBalancerIPs', '192.0.2.11', '192.0.2.11'],
  ['kube-vip.io/loadbalancerIPs', '2001:db8::1, 192.0.2.11', '192.0.2.11 SettingIgnored'],
  ['io.cilium/lb-ipam-ips', '192.0.2.99', `${nodeIp} SettingIgnored`],
  ['metallb.io/address-pool', 'lan', '192.0.2.10'],
  ['metallb.io/address-pool', 'system', 'PoolNotAllowed'],
  ['metallb.io/address-pool', 'other', `${nodeIp} SettingIgnored`],
  ['metallb.io/allow-shared-ip', 'dns', `${nodeIp} SettingIgnored`],
  ['networking.gke.io/load-balancer-type', 'Internal', `${nodeIp} SettingIgnored`],
  ['service.beta.kubernetes.io/azure-load-balancer-internal', 'true', `${nodeIp} SettingIgnored`],
  ['service.beta.kubernetes.io/azure-load-balancer-internal', 'false', nodeIp],
  ['service.beta.kubernetes.io/aws-load-balancer-scheme', 'internet-facing', nodeIp],
  ['service.beta.kubernetes.io/load-balancer-source-ranges', '10.0.0.0/8', `${nodeIp} SettingIgnored`],
])('%s=%s gives %s', (key, value, expected) => {
  balancer('a/web', 80, { [key]: value });
  expect(outcomes('a/web')).toEqual([expected]);
});

test('at the upgrade, holders keep what they have, and a condition names those that would not get it today', () => {
  setPools({
    system: 'addresses: [192.0.2.20/31]\nnamespaces: [kube-system]\ndefault: true',
    lan: 'addresses: [192.0.2.10/31]',
  });
  balancer(ingress, 80, { [pool]: 'none' });
  balancer('a/web', 80, { 'metallb.io/address-pool': 'lan' });
  servedEarlier('a/web', nodeIp, 80);
  gateway('b', 81);
  servedEarlier('kube-system/b', '192.0.2.20', 81);
  gateway('c', 82);
  servedEarlier('kube-system/c', nodeIp, 82);
  add('resourcequotas', 'ResourceQuota', 'c/quota', { spec: { hard: { 'services.loadbalancers': '0' } } });
  gateway('new', 83);
  expect(outcomes(ingress, 'a/web', 'kube-system/b', 'kube-system/c', 'kube-system/new')).toEqual([
    'PortInUse',
    `${nodeIp} SettingIgnored`,
    '192.0.2.20 PoolNotAllowed',
    `${nodeIp} QuotaExceeded`,
    nodeIp,
  ]);
  annotate('a/web', { 'metallb.io/loadBalancerIPs': '192.0.2.11' });
  expect(outcomes(ingress, 'a/web')).toEqual([nodeIp, '192.0.2.11']);
});

test("one namespace's claims cannot fill a record", () => {
  const many = Array.from({ length: 10_000 }, (_, at) => [`${at}.${'x'.repeat(200)}`, 'b'] as const);
  const record = claimRecord([...many, ['shop.test', 'a']]);
  expect(record['shop.test']).toBe('a');
  expect(JSON.stringify(record).length).toBeLessThan(1024 * 1024);
});

test("a resolved destination may use only those of the cluster's addresses and ports that the proxy holds", () => {
  cluster.edit('nodes', 'n1', () => ({ spec: { podCIDR: '10.244.1.0/24' } }));
  add('servicecidrs.networking.k8s.io', 'ServiceCIDR', 'kubernetes', { spec: { cidrs: ['10.96.0.0/16'] } });
  balancer('a/pooled', 80, { [pool]: 'lan' });
  balancer('a/secure', 443);
  outcomes();
  add('services', 'Service', ingress, { spec: { type: 'LoadBalancer', ports: [{ port: 80 }, { port: 443 }] } });
  cluster.edit('services', ingress, ({ metadata }) => ({ metadata: { ...metadata, labels: proxyServiceLabels } }));
  outcomes();
  expect(clusterAddresses(cluster)).toMatchObject({
    ranges: ['10.244.1.0/24', '10.96.0.0/16', nodeIp, '192.0.2.10'],
    entrances: [{ addresses: [nodeIp], ports: [80] }],
  });
});
