import { FieldErrorList, loadBalancerPools, type Service, type Stored } from '@berth/api';
import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { node } from '../../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { loadBalancerController } from '../../src/load-balancer/load-balancer-controller.ts';

let cluster: FakeCluster;
let loops: Loops;

beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [loadBalancerController]);
  const facts = JSON.stringify({ isBehindNat: false, sharesNetwork: false, subnets: ['192.0.2.0/24'] });
  cluster.create('nodes', {
    ...node('n1'),
    metadata: { name: 'n1', annotations: { 'berth.dev/network-facts': facts } },
  });
  const addresses = [{ type: 'InternalIP', address: '192.0.2.1' }];
  cluster.editStatus('nodes', 'n1', { conditions: [{ type: 'Ready', status: 'True' }], addresses });
});

function setPools(data: Record<string, string>): void {
  const metadata = { name: 'berth-address-pools', namespace: 'kube-system' };
  cluster.create('configmaps', { apiVersion: 'v1', kind: 'ConfigMap', metadata, data });
  loops.settle();
}

function balance(
  name: string,
  { pool, ...spec }: { readonly pool?: string; readonly loadBalancerIP?: string } = {},
): void {
  const annotations = pool === undefined ? {} : { 'berth.dev/address-pool': pool };
  cluster.create('services', {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, namespace: 'default', annotations },
    spec: { type: 'LoadBalancer', ports: [{ port: 80, protocol: 'TCP' }], ...spec },
  });
  loops.settle();
}

/** The addresses and the reasons of the conditions. */
function outcome(name: string): string {
  const { loadBalancer, conditions = [] } = cluster.get<Stored<Service>>('services', `default/${name}`)?.status ?? {};
  return [...(loadBalancer?.ingress ?? []).map(({ ip }) => ip), ...conditions.map(({ reason }) => reason)].join(' ');
}

test('Services with the same port get their own addresses, keep them, and wait for a free one', () => {
  setPools({ office: 'addresses: [192.0.2.0-192.0.2.3]\ndefault: true' });
  for (const name of ['c', 'b', 'a']) balance(name);
  expect(['c', 'b', 'a'].map(outcome)).toEqual(['192.0.2.2', '192.0.2.3', 'PoolExhausted']);
  cluster.delete('services', 'default/c');
  loops.settle();
  expect(['b', 'a'].map(outcome)).toEqual(['192.0.2.3', '192.0.2.2']);
});

test('a new default pool serves a Service that waits for a port, and leaves one with node addresses alone', () => {
  for (const name of ['a', 'b']) balance(name);
  expect(['a', 'b'].map(outcome)).toEqual(['192.0.2.1', 'PortInUse']);
  setPools({ office: 'addresses: [192.0.2.240/30]\ndefault: true' });
  expect(['a', 'b'].map(outcome)).toEqual(['192.0.2.1', '192.0.2.240']);
});

test.each([
  [{}, '192.0.2.1'],
  [{ pool: 'none', loadBalancerIP: '192.0.2.242' }, '192.0.2.1'],
  [{ pool: 'office' }, '192.0.2.241'],
  [{ loadBalancerIP: '192.0.2.242' }, '192.0.2.242'],
  [{ loadBalancerIP: '192.0.2.240' }, 'AddressInUse'],
  [{ pool: 'office', loadBalancerIP: '192.0.2.9' }, 'AddressNotInPool'],
  [{ pool: 'missing' }, 'PoolNotFound'],
  [{ pool: 'shop' }, 'PoolNotAllowed'],
  [{ loadBalancerIP: '192.0.2.250' }, 'PoolNotAllowed'],
  [{ pool: 'far' }, '198.51.100.7 NoEligibleNode'],
  [{ pool: 'floating' }, '198.51.100.8'],
])('a Service that requests %j gets %s', (request, expected) => {
  setPools({
    office: 'addresses: [192.0.2.240/30]',
    shop: 'addresses: [192.0.2.250]\nnamespaces: [shop]',
    far: 'addresses: [198.51.100.7]',
    floating: 'addresses: [198.51.100.8]\ncommand: move',
  });
  balance('z-first', { pool: 'office' });
  balance('web', request);
  expect([outcome('z-first'), outcome('web')]).toEqual(['192.0.2.240', expected]);
});

test.each([
  ['192.0.2.9', 'expected YAML such as'],
  ['addresses: []', 'expected 1 to 65536 addresses, got 0'],
  ['addresses: [10.0.0.0/8]', 'got 16777216'],
  ['addresses: [192.0.2.9-192.0.2.8]', 'ends before it begins'],
  ['addresses: [127.0.0.1]', 'outside loopback'],
  ['addresses: [192.0.2.0/24]', 'overlap with those of the pool a'],
  ['addresses: [192.0.2.9]\ncommand: ../../bin/sh', 'command: expected a file name'],
  ['addresses: [192.0.2.9]\ninterface: eth0 up', 'interface: expected the name of a network device'],
  ['addresses: [192.0.2.9]\nauto: true', 'unknown field \\"auto\\"'],
])('the pool %j is rejected, and the other pool stays', (text, message) => {
  const errors = new FieldErrorList();
  const pools = loadBalancerPools({ data: { a: 'addresses: [192.0.2.200]', b: text } }, errors);
  expect(pools.map(({ name }) => name)).toEqual(['a']);
  expect(JSON.stringify(errors.errors)).toContain(message);
});
