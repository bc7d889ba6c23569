import type { Service, Stored } from '@berth/api';
import { cordonHoldersAnnotation, drainingSinceAnnotation } from '@berth/api/maintenance';
import { beforeEach, describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { node } from '../../../../test/support/controllers/fixtures.ts';
import { Loops, runTwice } from '../../../../test/support/controllers/loops.ts';
import { loadBalancerController } from '../../src/load-balancer/load-balancer-controller.ts';

const slicesResource = 'endpointslices.discovery.k8s.io';
let cluster: FakeCluster;
let loops: Loops;

beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [loadBalancerController]);
  for (const [name, address] of [
    ['n1', '192.0.2.1'],
    ['n2', '192.0.2.2'],
  ] as const) {
    cluster.create('nodes', node(name));
    setReady(name, 'True');
    cluster.editStatus('nodes', name, { addresses: [{ type: 'InternalIP', address }] });
  }
});

function setReady(name: string, status: string): void {
  cluster.editStatus('nodes', name, { conditions: [{ type: 'Ready', status }] });
}

function balance(name: string, spec: Partial<Service['spec']> = {}): void {
  const all = { type: 'LoadBalancer', ports: [{ port: 80, protocol: 'TCP' }], ...spec };
  cluster.create('services', {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, namespace: 'default' },
    spec: all,
  });
  loops.settle();
}

function statusOf(name: string): Service['status'] {
  return cluster.get<Stored<Service>>('services', `default/${name}`)?.status;
}

function addressesOf(name: string): readonly (string | undefined)[] {
  return (statusOf(name)?.loadBalancer?.ingress ?? []).map(({ ip }) => ip);
}

function endpointsOn(nodeName: string, ready: boolean): object {
  return { addresses: ['10.244.0.2'], nodeName, conditions: { ready } };
}

test('a Service gets the addresses of all ready nodes, with one event', () => {
  balance('web');
  expect(statusOf('web')?.loadBalancer?.ingress).toEqual(
    ['192.0.2.1', '192.0.2.2'].map((ip) => ({ ip, ipMode: 'VIP', ports: [{ port: 80, protocol: 'TCP' }] })),
  );
  runTwice(cluster, loadBalancerController, '*load-balancers');
  expect(cluster.events.map(({ reason, message }) => [reason, message])).toEqual([
    ['EnsuredLoadBalancer', 'Load balancer is available at 192.0.2.1, 192.0.2.2'],
  ]);
});

test('a node that is lost, deleted or excluded by its label is not used', () => {
  balance('web');
  setReady('n1', 'Unknown');
  loops.settle();
  expect(addressesOf('web')).toEqual(['192.0.2.2']);
  const labels = { 'node.kubernetes.io/exclude-from-external-load-balancers': '' };
  cluster.edit('nodes', 'n2', ({ metadata }) => ({ metadata: { ...metadata, labels } }));
  loops.settle();
  expect(addressesOf('web')).toEqual([]);
  setReady('n1', 'True');
  loops.settle();
  expect(addressesOf('web')).toEqual(['192.0.2.1']);
});

test('with externalTrafficPolicy Local only nodes with a ready endpoint count', () => {
  balance('web', { externalTrafficPolicy: 'Local' });
  expect(addressesOf('web')).toEqual([]);
  const metadata = { name: 'web-1', namespace: 'default', labels: { 'kubernetes.io/service-name': 'web' } };
  const slice = { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', metadata, addressType: 'IPv4' };
  cluster.create(slicesResource, { ...slice, endpoints: [endpointsOn('n1', false), endpointsOn('n2', true)] });
  loops.settle();
  expect(addressesOf('web')).toEqual(['192.0.2.2']);
});

test('loadBalancerIP is used if a node has that address', () => {
  balance('web', { loadBalancerIP: '192.0.2.2' });
  balance('dns', { loadBalancerIP: '203.0.113.1', ports: [{ port: 53 }] });
  expect(addressesOf('web')).toEqual(['192.0.2.2']);
  expect(addressesOf('dns')).toEqual(['192.0.2.1', '192.0.2.2']);
});

describe('two services that want one port', () => {
  test('the first keeps it, and the other gets a warning and then the port when it is free', () => {
    balance('first');
    balance('second');
    expect(addressesOf('second')).toEqual([]);
    const condition = { type: 'LoadBalancerPortsError', status: 'True', reason: 'PortInUse' };
    expect(statusOf('second')?.conditions).toEqual([expect.objectContaining(condition)]);
    expect(cluster.events.at(-1)).toMatchObject({
      about: { metadata: { name: 'second' } },
      type: 'Warning',
      message: 'node port 80/TCP is already used by service default/first',
    });
    cluster.delete('services', 'default/first');
    loops.settle();
    expect(addressesOf('second')).toHaveLength(2);
    expect(statusOf('second')?.conditions).toBeUndefined();
  });

  test('TCP and UDP are not one port', () => {
    balance('tcp', { ports: [{ port: 53, protocol: 'TCP' }] });
    balance('udp', { ports: [{ port: 53, protocol: 'UDP' }] });
    expect([addressesOf('tcp'), addressesOf('udp')].map(({ length }) => length)).toEqual([2, 2]);
  });

  test('an older Service that requests it later does not take it over, and keeps its other port', () => {
    balance('old');
    cluster.advance(1000);
    balance('young', { ports: [{ port: 443, protocol: 'TCP' }] });
    const ports = [80, 443].map((port) => ({ name: `p${port}`, port, protocol: 'TCP' }));
    cluster.edit('services', 'default/old', ({ spec }) => ({ spec: { ...spec, ports } }));
    loops.settle();
    expect(statusOf('young')?.loadBalancer?.ingress?.[0]?.ports).toEqual([{ port: 443, protocol: 'TCP' }]);
    expect(statusOf('old')?.loadBalancer?.ingress?.[0]?.ports).toEqual([
      { port: 80, protocol: 'TCP' },
      { port: 443, protocol: 'TCP', error: 'berth.dev/PortInUse' },
    ]);
  });
});

test('a service of another type gives its addresses back', () => {
  balance('web');
  cluster.edit('services', 'default/web', ({ spec }) => ({ spec: { ...spec, type: 'ClusterIP' } }));
  loops.settle();
  expect(statusOf('web')?.loadBalancer).toEqual({});
});

test('a Service of another load balancer is left alone', () => {
  balance('theirs', { loadBalancerClass: 'example.com/lb' });
  expect(statusOf('theirs')).toBeUndefined();
  balance('web');
  cluster.editStatus('services', 'default/web', { loadBalancer: { ingress: [{ ip: '203.0.113.9' }] } });
  loops.settle();
  expect(addressesOf('web')).toEqual(['203.0.113.9']);
});

test.each([
  ['load balancer', { type: 'LoadBalancer', ports: [{ port: 30_080, protocol: 'TCP' }] }],
  ['node port', { type: 'NodePort', ports: [{ port: 80, protocol: 'TCP', nodePort: 30_080 }] }],
])('a port that belongs to a %s of another namespace is reported as in use, without a name', (_what, spec) => {
  cluster.create('services', {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'hidden', namespace: 'other' },
    spec,
  });
  loops.settle();
  balance('web', { ports: [{ port: 30_080, protocol: 'TCP' }] });
  expect(addressesOf('web')).toEqual([]);
  expect(statusOf('web')?.conditions).toMatchObject([
    { reason: 'PortInUse', message: 'node port 30080/TCP is already used by a service in another namespace' },
  ]);
});

describe('with more than 16 nodes', () => {
  function join(zone: number, at: number): void {
    const name = `10.0.${zone}.${at}`;
    const labels = { 'topology.kubernetes.io/zone': `z${zone}` };
    cluster.create('nodes', { ...node(name), metadata: { name, labels } });
    setReady(name, 'True');
    cluster.editStatus('nodes', name, { addresses: [{ type: 'InternalIP', address: name }] });
  }

  const settled = () => {
    loops.settle();
    return addressesOf('web');
  };
  const perZone = () => [1, 2, 3].map((zone) => settled().filter((ip) => ip?.startsWith(`10.0.${zone}.`)).length);

  beforeEach(() => {
    for (let at = 20; at < 40; at++) for (const zone of [1, 2]) join(zone, at);
    balance('web');
  });

  test('the status lists 16: the public addresses, and equally many of each zone', () => {
    expect(settled().slice(14)).toEqual(['192.0.2.1', '192.0.2.2']);
    expect(perZone()).toEqual([7, 7, 0]);
    for (let at = 1; at < 9; at++) join(3, at);
    expect(perZone()).toEqual([5, 5, 4]);
  });

  test('only a lost node is replaced, and neither its return nor a new node changes the status', () => {
    const [lost = '', ...others] = settled();
    setReady(lost, 'Unknown');
    const after = settled();
    expect(after).toEqual([...others, '10.0.1.27'].sort());
    setReady(lost, 'True');
    join(1, 1);
    expect(settled()).toEqual(after);
  });

  test('a drained node is replaced', () => {
    const annotations = { [cordonHoldersAnnotation]: 'x', [drainingSinceAnnotation]: '2026-01-01T00:00:00Z' };
    cluster.edit('nodes', '10.0.1.20', ({ metadata }) => ({ metadata: { ...metadata, annotations } }));
    expect(settled()).not.toContain('10.0.1.20');
  });
});
