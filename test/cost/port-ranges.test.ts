import { expect, test } from 'vitest';
import { type EndpointSlice, resources, type Service } from '../../packages/api/src/index.ts';
import { NetworkProvider } from '../../packages/control-plane/src/gateway/network-provider.ts';
import { serviceEntry } from '../../packages/control-plane/src/gateway/network-table.ts';
import { modelContext } from '../../packages/fork/src/fork/machines.ts';
import { openSimulatedCluster } from '../../packages/fork/src/serve/simulated-cluster.ts';
import { ClusterZone } from '../../packages/node-agent/src/dns/cluster-zone.ts';
import type { HostCommands } from '../../packages/node-agent/src/host/host-commands.ts';
import { dropFlows } from '../../packages/node-agent/src/network/connection-tracking.ts';
import { staleFlows } from '../../packages/node-agent/src/network/service-flows.ts';
import { serviceRuleset } from '../../packages/node-agent/src/network/service-ruleset.ts';
import type { agentV1 } from '../../packages/wire/src/index.ts';
import { convert } from '../support/compose/converted.ts';

const metadata = { name: 'media', namespace: 'default', labels: { app: 'media' } };
const range = (length: number) =>
  Array.from({ length }, (_, at) => ({ name: `udp-${10_000 + at}`, protocol: 'UDP', port: 10_000 + at }));
const pods = ['10.244.0.2', '10.244.0.3'];

/** Port 10005 leads to another number, and the last port is a TCP port. */
function entryOf({ ips = pods, count = 100, shares = true, clusterIP = '10.96.0.9' }): agentV1.ServiceEntry {
  const ports = [...range(count), { name: 'web', protocol: 'TCP', port: 10_001 }];
  const targets = ports.map((each) => (each.port === 10_005 ? { ...each, port: 5060 } : each));
  const slice = { metadata, addressType: 'IPv4', ports: targets, endpoints: ips.map((ip) => ({ addresses: [ip] })) };
  const service = { metadata, spec: { clusterIP, ports } } as unknown as Service;
  const entryWith = (some: typeof ports) =>
    serviceEntry(
      { ...service, spec: { ...service.spec, ports: some } } as Service,
      [slice as unknown as EndpointSlice],
      [],
    );
  // A single port shares nothing.
  return { ...entryWith(ports), ...(!shares && { ports: ports.flatMap((port) => entryWith([port]).ports) }) };
}

test('the ports of a range share one chain, and a port with another target keeps its own', () => {
  const host = { podCidrs: ['10.244.0.0/16'], serviceCidr: '10.96.0.0/16', localNodes: [], createdAddresses: [] };
  const { chains, sets } = serviceRuleset({
    ...host,
    services: [entryOf({ ips: ['10.244.0.2'] })],
    isTaken: () => false,
  });
  const chainAt = (place: string) =>
    chains.get(sets.get('addresses')?.elements?.get(`10.96.0.9 . ${place}`)?.replace('goto ', '') ?? '');
  expect(chainAt('udp . 10099')).toBe(chainAt('udp . 10001'));
  expect(chainAt('udp . 10099')?.rules).toEqual(['meta l4proto udp dnat ip to 10.244.0.2']);
  expect(chainAt('udp . 10005')?.rules).toEqual(['meta l4proto udp dnat ip to 10.244.0.2:5060']);
  expect(chainAt('tcp . 10001')?.rules).toEqual(['meta l4proto tcp dnat ip to 10.244.0.2:10001']);
});

test.each([
  ['a pod', { ips: pods.slice(1) }, 101],
  ['a port', { count: 99 }, 2],
])('when %s is removed from a range, only its flows are deleted', (_, change, count) => {
  const flows = (shares: boolean) => staleFlows([entryOf({ shares })], [entryOf({ ...change, shares })]);
  expect(flows(true)).toHaveLength(count);
  expect(flows(true)).toEqual(flows(false));
});

test('the UDP flows of a range are deleted in one pass over the conntrack table', async () => {
  const flows = range(200).map(({ port }) => ({ protocol: 'udp', ip: '10.244.0.2', port }) as const);
  const listing = flows.map(({ ip, port }) => `udp 17 29 src=192.0.2.1 src=${ip} dst=192.0.2.1 sport=${port} \n`);
  const calls: string[] = [];
  const run = async (_program: string, args: readonly string[]): Promise<string> => {
    calls.push(args.join(' '));
    return listing.join('');
  };
  await dropFlows({ run } as HostCommands, flows);
  expect(calls.slice(1)).toEqual(['-D --proto udp --reply-src 10.244.0.2 --dst-nat']);
});

test('each port of a headless range has its SRV records', () => {
  const zone = new ClusterZone('cluster.local', { services: [entryOf({ clusterIP: 'None' })] });
  expect(zone.find('_udp-10005._udp.media.default.svc.cluster.local.')?.services).toMatchObject([
    { port: 5060 },
    { port: 5060 },
  ]);
});

test('all nodes serve 10,001 ports', async () => {
  await using fork = await openSimulatedCluster(
    { dataCenters: 1, nodesPerDataCenter: 4, servers: 1, demo: false },
    Date.UTC(2026, 0, 1),
  );
  const [{ cache, registry }, { world }] = [fork.core, fork];
  const provider = new NetworkProvider(cache);
  using _following = cache.onChange((change) => provider.concerns(change));
  const lastPort = () => (provider.build()().get('default/media') as agentV1.ServiceEntry).ports.at(-1);
  const spec = {
    type: 'LoadBalancer',
    allocateLoadBalancerNodePorts: false,
    selector: metadata.labels,
    ports: range(10_001),
  };
  const containers = [{ name: 'media', image: 'media:1' }];
  await world.run(registry.create(resources.pods, 'default', { metadata, spec: { containers } }, modelContext));
  await world.run(registry.create(resources.services, 'default', { metadata, spec }, modelContext));
  await world.runFor(20_000);
  expect(lastPort()).toMatchObject({ onNodes: 'all', endpoints: [], endpointsOf: 10_000, targetPort: 20_000 });
});

const stackWith = (ports: string) => convert(`services: {media: {image: media, ports: ["5060:5060/udp", "${ports}"]}}`);

test('a stack publishes a long range with objects that fit into their last-applied annotation', () => {
  const { errors, stack } = stackWith('10000-20000:10000-20000/udp');
  const objects = [...stack.shared, ...stack.services.map(({ workload }) => workload)];
  const published = (objects as Service[]).flatMap(({ spec }) => (spec?.type === 'LoadBalancer' && spec.ports) || []);
  expect(errors).toEqual([]);
  expect(published.map(({ port }) => port)).toEqual([5060, ...range(10_001).map(({ port }) => port)]);
  expect(Math.max(...objects.map((each) => JSON.stringify(each).length))).toBeLessThan(250_000);
});

test.each(['127.0.0.1:10000-20000:10000-20000', '10000-20000'])('the long range %s is rejected once', (ports) => {
  expect(stackWith(ports).errors).toEqual([expect.stringContaining('the range has 10001 ports')]);
});

test('a long range needs no declaration in expose', () => {
  const service = (fields: string) => convert(`services: {media: {image: media, ${fields}}}`);
  const exposed = service('expose: ["10000-20000/udp"]');
  expect([exposed.errors, JSON.stringify(exposed.stack.shared).includes('15000')]).toEqual([[], false]);
});

test('a port stays in its Service when its range grows or shrinks', () => {
  const holders = ['10000-20000', '9000-20000', '14000-16000'].map((ports) =>
    (stackWith(`${ports}:${ports}/udp`).stack.shared as Service[]).find(({ spec }) =>
      spec?.ports?.some(({ port }) => port === 15_500),
    ),
  );
  expect(holders.map((each) => each?.metadata.name)).toEqual(Array(3).fill('media-published-udp-15000'));
});
