import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import { type ProxyLookup, type ProxyTarget, proxyTarget } from '../../src/streams/proxy/proxy-target.ts';

function portOf(name: string, ports: readonly (readonly number[])[]): number {
  const containers = ports.map((numbers) => ({ ports: numbers.map((containerPort) => ({ containerPort })) }));
  const pod = { metadata: { name: 'box', uid: 'u' }, spec: { nodeName: 'n', containers } } as unknown as Pod;
  const server = { cache: { of: () => ({ get: () => pod }) } } as unknown as ProxyLookup['server'];
  const path = { plural: 'pods', namespace: 'default', name } as ProxyLookup['path'];
  return proxyTarget({ path, server }).port;
}

test.each([
  { name: 'box', ports: [[], [8080, 9090]], wanted: 8080 },
  { name: 'https:box:', ports: [[8443]], wanted: 8443 },
  { name: 'box:81', ports: [[8080]], wanted: 81 },
  { name: 'box', ports: [[]], wanted: 80 },
  { name: 'https:box:', ports: [[]], wanted: 443 },
])('$name with the ports $ports means port $wanted', ({ name, ports, wanted }) => {
  expect(portOf(name, ports)).toBe(wanted);
});

/** The target for a Service with two ports and one endpoint that is not a pod. */
function serviceTarget(name: string, address: string): ProxyTarget {
  const named = (http: number, metrics: number) =>
    Object.entries({ http, metrics }).map(([portName, port]) => ({ name: portName, port }));
  const service = { spec: { ports: named(80, 9090) } };
  const slice = { ports: named(8080, 9999), endpoints: [{ addresses: [address] }] };
  const cache = { of: () => ({ get: () => service, labelled: () => [slice] }) };
  const server = { cache, world: { random: { integer: () => 0 } } } as unknown as ProxyLookup['server'];
  const path = { plural: 'services', namespace: 'default', name } as ProxyLookup['path'];
  return proxyTarget({ path, server });
}

test.each([
  ['web:metrics', 9999],
  ['web:9090', 9999],
  ['web:80', 8080],
])('of a service with two ports %s means port %i of its endpoint', (name, wanted) => {
  expect(serviceTarget(name, '192.0.2.7').port).toBe(wanted);
});

test.each(['0.0.0.0', '127.0.0.2', '169.254.1.1', '224.0.0.1', '::1'])(
  'an endpoint at %s is not allowed',
  (address) => {
    expect(() => serviceTarget('web:80', address)).toThrow(`address not allowed: ${address}`);
  },
);

/** The route for a Service in `a` whose only endpoint, 10.244.0.7, refers to a pod. */
function referredWay(namespace: string, podIP: string): ProxyTarget['route'] {
  const endpoints = [{ addresses: ['10.244.0.7'], targetRef: { kind: 'Pod', namespace, name: 'web' } }];
  const objects: Readonly<Record<string, object>> = {
    'a/front': { spec: { ports: [{ port: 9000 }] } },
    [`${namespace}/web`]: { metadata: { uid: 'u' }, spec: { nodeName: 'n' }, status: { podIP } },
  };
  const cache = {
    of: () => ({ get: (key: string) => objects[key], labelled: () => [{ ports: [{ port: 9000 }], endpoints }] }),
  };
  const server = { cache, world: { random: { integer: () => 0 } } } as unknown as ProxyLookup['server'];
  return proxyTarget({
    path: { plural: 'services', namespace: 'a', name: 'front:9000' } as ProxyLookup['path'],
    server,
  }).route;
}

test('a targetRef leads into a pod only if that is in the namespace of the service and has the address', () => {
  expect(referredWay('a', '10.244.0.7')).toEqual({ kind: 'node', nodeName: 'n', podUid: 'u' });
  expect(referredWay('b', '10.244.0.7')).toEqual({ kind: 'address', address: '10.244.0.7' });
  expect(() => referredWay('a', '10.244.0.8')).toThrow('no endpoints available');
});

test.each([
  ['n1', 'http', 0],
  ['https:n1:10250', 'http', 0],
  ['https:n1:9100', 'https', 9100],
])('of a node with a kubelet port, %s means %s on port %i, where 0 is its agent', (name, scheme, port) => {
  const node = { status: { daemonEndpoints: { kubeletEndpoint: { Port: 10_250 } } } };
  const server = { cache: { of: () => ({ get: () => node }) } } as unknown as ProxyLookup['server'];
  expect(proxyTarget({ path: { plural: 'nodes', name } as ProxyLookup['path'], server })).toMatchObject({
    scheme,
    port,
  });
});
