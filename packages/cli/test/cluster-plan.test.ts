import { networkInterfaces } from 'node:os';
import { expect, test } from 'vitest';
import {
  defaultTopology,
  expectTopology,
  type HostPlan,
  hostNamed,
  hostsNamed,
  planCluster,
  topologyOf,
} from '../src/dev/cluster-plan.ts';
import { devDirectory, emptyState } from '../src/dev/cluster-state.ts';
import { nextSteps } from '../src/dev/dev-status.ts';
import { blocksInUse, freeNetworks, parseBlock, routedBlocks } from '../src/dev/free-networks.ts';
import { processArguments } from '../src/dev/process-arguments.ts';

const networks = { hosts: '10.89', podCidr: '10.244.0.0/16', serviceCidr: '10.96.0.0/16' };

test('the default cluster: three servers in three data centers, and four nodes in two of them', () => {
  const { hosts } = planCluster(defaultTopology, networks);
  expect(hosts.map(({ address, dataCenter, name }) => `${name} dc-${dataCenter} ${address}`)).toEqual([
    'server-1 dc-1 10.89.1.11',
    'server-2 dc-2 10.89.2.12',
    'server-3 dc-3 10.89.3.13',
    'node-1 dc-1 10.89.1.101',
    'node-2 dc-1 10.89.1.102',
    'node-3 dc-2 10.89.2.101',
    'node-4 dc-2 10.89.2.102',
  ]);
});

test.each([
  [{ servers: 3, dataCenters: 3 }, [1, 2, 3]],
  [{ servers: 5, dataCenters: 3 }, [1, 2, 3, 1, 2]],
  [{ servers: 1, dataCenters: 2 }, [1]],
  [{ servers: 3, dataCenters: 1 }, [1, 1, 1]],
  [{ servers: 4, dataCenters: 2 }, [1, 2, 1, 2]],
  [{ servers: 5, dataCenters: 2 }, [1, 2, 1, 2, 3]],
  [{ serverDataCenters: [1, 2, 1] }, [1, 2, 1]],
])('%j: the servers are in the data centers %j', (topology, dataCenters) => {
  const { hosts } = planCluster({ ...defaultTopology, ...topology }, networks);
  expect(hosts.filter(({ role }) => role === 'server').map(({ dataCenter }) => dataCenter)).toEqual(dataCenters);
});

test('no two hosts share an address in the largest cluster', () => {
  const largest = { isolated: true, dataCenters: 24, nodesPerDataCenter: 100, servers: 7 };
  const addresses = planCluster(largest, networks).hosts.map(({ address }) => address);
  expect(new Set(addresses).size).toBe(addresses.length);
});

test.each([
  [{ dataCenters: 0 }, '--dcs must be a whole number from 1 to 24, got 0'],
  [{ nodesPerDataCenter: 101 }, '--nodes must be a whole number from 1 to 100, got 101'],
  [{ servers: 8 }, '--servers must be a whole number from 1 to 7, got 8'],
])('%j is rejected', (topology, message) => {
  expect(() => planCluster({ ...defaultTopology, ...topology }, networks)).toThrow(message);
});

test('a plan reports its topology and rejects a different one', () => {
  const plan = planCluster(defaultTopology, networks);
  expect(topologyOf(plan)).toEqual(defaultTopology);
  expect(() => expectTopology(plan, {})).not.toThrow();
  expect(() => expectTopology(plan, { servers: 3, dataCenters: 2 })).not.toThrow();
  expect(() => expectTopology(plan, { dataCenters: 3 })).toThrow('was created with --dcs 2, not 3');
  expect(() => expectTopology(plan, { isolated: true })).toThrow('has no isolated hosts');
});

test('the scheduler profiles are passed to every server, also after a restart, and to no agent', () => {
  const topology = { ...defaultTopology, schedulerConfig: '/etc/profiles.yaml' };
  const plan = planCluster(topology, networks);
  expect(topologyOf(plan)).toEqual(topology);
  const files = { dataDir: '/data', engineSocket: '/run/docker.sock' };
  const flagged = plan.hosts.filter((host) => {
    const argv = processArguments(plan, host, files, undefined);
    return argv[argv.indexOf('--scheduler-config') + 1] === '/etc/profiles.yaml';
  });
  expect(flagged.map(({ name }) => name)).toEqual(['server-1', 'server-2', 'server-3']);
  expect(
    processArguments(planCluster(defaultTopology, networks), plan.hosts[0] as HostPlan, files, undefined),
  ).not.toContain('--scheduler-config');
  expect(() => expectTopology(plan, { schedulerConfig: '/etc/other.yaml' })).toThrow(
    'with a different --scheduler-config',
  );
});

test('--offline-start is passed to every agent, and cannot be added to an existing cluster', () => {
  const plan = planCluster({ ...defaultTopology, offlineStart: '1h' }, networks);
  const files = { dataDir: '/data', engineSocket: '/run/docker.sock' };
  const flagged = plan.hosts.filter((host) => processArguments(plan, host, files, undefined).includes('1h'));
  expect(flagged.map(({ name }) => name)).toEqual(['node-1', 'node-2', 'node-3', 'node-4']);
  expect(topologyOf(plan).offlineStart).toBe('1h');
  const plain = planCluster(defaultTopology, networks);
  expect(() => expectTopology(plain, { offlineStart: '1h' })).toThrow('without --offline-start');
});

test('the error for an unknown host lists the existing hosts', () => {
  expect(() => hostNamed(planCluster(defaultTopology, networks), 'node-9')).toThrow(
    'host "node-9" not found; available hosts: server-1,',
  );
});

test('a cluster with two servers in dc-1, as earlier releases planned it, matches the default flags', () => {
  const plan = planCluster({ ...defaultTopology, serverDataCenters: [1, 2, 1] }, networks);
  expect(plan.dataCenters).toBe(2);
  expect(() => expectTopology(plan, defaultTopology)).not.toThrow();
});

test('the name of a data center selects all its hosts', () => {
  const plan = planCluster(defaultTopology, networks);
  const selected = (name: string): string => String(hostsNamed(plan, name).map((host) => host.name));
  expect(['dc-1', 'dc2', '3', 'node-2'].map(selected)).toEqual([
    'server-1,node-1,node-2',
    'server-2,node-3,node-4',
    'server-3',
    'node-2',
  ]);
  expect(() => selected('dc-4')).toThrow('the data center must be a number from 1 to 3, got 4');
});

test.each([
  [{}, 'dc-2'],
  [{ dataCenters: 4 }, 'dc-4'],
  [{ dataCenters: 1 }, undefined],
  [{ servers: 2 }, undefined],
])('for %j, the next steps offer to kill only a data center that the cluster can lose: %s', (topology, zone) => {
  const state = emptyState(planCluster({ ...defaultTopology, ...topology }, networks));
  expect(/dev kill (dc-\d+)/.exec(nextSteps(devDirectory('/dev'), state).join('\n'))?.[1]).toBe(zone);
});

const header = 'Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT';
const routes = (...lines: string[]): string => [header, ...lines.map((line) => `${line}\t0\t0\t0`), ''].join('\n');
const route = (destination: string, mask: string): string => `eth0\t${destination}\t00000000\t0001\t0\t0\t0\t${mask}`;

test('routes are read from the kernel: hexadecimal, least significant byte first, the default route left out', () => {
  const table = routes(route('00000000', '00000000'), route('0000590A', '0000FFFF'), route('000011AC', '0000FFFF'));
  expect(routedBlocks(table)).toEqual([
    { base: 0x0a590000, mask: 0xffff0000 },
    { base: 0xac110000, mask: 0xffff0000 },
  ]);
});

test('the default networks are used unless a route overlaps them', () => {
  expect(freeNetworks([])).toEqual(networks);
  const hosts = routedBlocks(routes(route('0005590A', '00FFFFFF')));
  expect(freeNetworks(hosts).hosts).toBe('10.90');
  const pods = routedBlocks(routes(route('0000F40A', '0000FFFF'), route('0001F50A', '00FFFFFF')));
  expect(freeNetworks(pods).podCidr).toBe('10.246.0.0/16');
  const services = routedBlocks(routes(route('0000600A', '0000FCFF')));
  expect(freeNetworks(services).serviceCidr).toBe('10.100.0.0/16');
});

test('addresses of this machine count as in use even without a route', () => {
  const own = networkInterfaces()['lo']?.find(({ family }) => family === 'IPv4')?.address ?? '';
  expect(blocksInUse()).toContainEqual(parseBlock(`${own}/32`));
  expect(freeNetworks([parseBlock('10.89.1.101/32')]).hosts).toBe('10.90');
});

test('a route into all of 10.0.0.0/8 leaves no network', () => {
  const all = routedBlocks(routes(route('0000000A', '000000FF')));
  expect(() => freeNetworks(all)).toThrow('this machine uses all networks from 10.89.0.0/16 to 10.240.0.0/16');
});
