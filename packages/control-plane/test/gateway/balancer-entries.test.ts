import type { EndpointSlice, Node, Service } from '@berth/api';
import { withBalancerIps } from '@berth/wire';
import { expect, test } from 'vitest';
import { nodeRoute, serviceEntry } from '../../src/gateway/network-table.ts';

const [shared, ofNameServer] = ['203.0.113.1', '203.0.113.2'];
const behind = (address: string) => ({ annotations: { 'berth.dev/public-address': address } });
const ip = (at: number): string => `10.0.0.${at}`;
const routes = [
  {},
  behind(shared),
  behind(shared),
  { ...behind(shared), labels: { 'node.kubernetes.io/exclude-from-external-load-balancers': '' } },
  { ...behind(ofNameServer), labels: { 'berth.dev/public-dns': 'true' } },
  behind(ofNameServer),
].flatMap((metadata, at) =>
  nodeRoute({
    ...{ apiVersion: 'v1', kind: 'Node', metadata: { name: `n${at}`, ...metadata } },
    spec: { podCIDR: `10.244.${at}.0/24` },
    status: { addresses: [{ type: 'InternalIP', address: ip(at) }] },
  } as Node),
);
const slice: EndpointSlice = {
  apiVersion: 'discovery.k8s.io/v1',
  kind: 'EndpointSlice',
  metadata: {},
  addressType: 'IPv4',
  ports: [{ port: 8080 }],
  endpoints: [0, 1, 2].map((at) => ({
    addresses: [`10.244.${at}.2`],
    nodeName: `n${at}`,
    conditions: { ready: at < 2 },
  })),
};

function entryOf(listed: readonly string[], change: Partial<Service['spec']> = {}) {
  const spec = { type: 'LoadBalancer', ports: [{ port: 80 }], ...change };
  const ports = spec.ports.map(({ port }) => ({ port, protocol: 'TCP' }));
  const status = { loadBalancer: { ingress: listed.map((address) => ({ ip: address, ports })) } };
  return serviceEntry({ apiVersion: 'v1', kind: 'Service', metadata: {}, spec, status } as Service, [slice], routes);
}

const privateIps = [0, 1, 2, 4, 5].map(ip);
const all = [...privateIps, shared, ofNameServer];
const dns = { ports: [{ port: 80 }, { port: 53 }] };

test.each<[string, string[], Partial<Service['spec']>, string[]]>([
  ['all nodes but the excluded ones, also if the status omits them', [ip(0), shared], {}, all],
  ['no node while the status is empty', [], {}, []],
  ['its pool address alone', ['10.0.0.200'], {}, ['10.0.0.200']],
  ['nodes with a ready endpoint if it is Local', [ip(0)], { externalTrafficPolicy: 'Local' }, [ip(0), ip(1), shared]],
  ['the requested private address', [ip(1)], { loadBalancerIP: ip(1) }, [ip(1)]],
  ['the earlier address until the status has the requested one', [ip(1)], { loadBalancerIP: ip(2) }, [ip(1)]],
  ['private addresses while the requested one is down', [ip(0), ip(2)], { loadBalancerIP: ip(1) }, privateIps],
  ['the nodes behind the requested public address', [shared], { loadBalancerIP: shared }, [ip(1), ip(2), shared]],
  ['no address of a name server if it has port 53', [ip(0)], dns, [ip(0), ip(1), ip(2), shared]],
  ['a name server that the status lists', [ofNameServer], dns, all],
])('a load balancer is served at %s', (_, listed, spec, expected) => {
  expect(withBalancerIps(entryOf(listed, spec), routes).ports[0]?.balancerIps.toSorted()).toEqual(expected);
});

test('the entry does not change with the nodes in the status', () => {
  for (const listed of [[shared], [ip(0), shared], [ip(98), ip(99)]]) expect(entryOf(listed)).toEqual(entryOf([ip(0)]));
});

test('a port that the Service did not get stays closed beside an open one, and other entries keep their identity', () => {
  const [open, closed] = [entryOf([ip(0)]), entryOf([])];
  const { ports } = withBalancerIps({ ...open, ports: [...open.ports, ...closed.ports] }, routes);
  expect(ports.map(({ balancerIps }) => balancerIps.toSorted())).toEqual([all, []]);
  expect(withBalancerIps(closed, routes)).toBe(closed);
});
