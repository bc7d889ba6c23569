import assert from 'node:assert';
import { parseCidr } from '@berth/api';
import { dice, randomCases } from '@berth/testing';
import type { agentV1 } from '@berth/wire';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ClusterZone } from '../../src/dns/cluster-zone.ts';
import { isClusterNameServer } from '../../src/dns/upstream-servers.ts';
import { serviceTableName } from '../../src/network/interface-names.ts';
import { CheckedTable } from '../../src/network/network-table-check.ts';
import { wholeTable } from '../../src/network/network-update.ts';
import { staleFlows } from '../../src/network/service-flows.ts';
import { serviceRuleset } from '../../src/network/service-ruleset.ts';
import { ChangingTable, endpoint, port, service, withInlineEndpoints } from '../support/network-table.ts';
import { ModelledHost } from './modelled-host.ts';
import { dnsNames, nodes, podIps, RandomChanges } from './random-tables.ts';

function answersOf(zone: ClusterZone, routes: readonly agentV1.NodeRoute[]): unknown {
  const ips = [...podIps, '10.96.0.1', '10.96.0.2'];
  return [
    dnsNames.map((name) => zone.find(name)),
    ips.map((ip) => [zone.nameOf(ip), isClusterNameServer(ip, routes, zone)]),
  ];
}

test('after any changes, the rules, the zone and the served pods equal those of a full computation', async () => {
  await fc.assert(
    fc.property(fc.noShrink(fc.nat()), async (seed) => {
      using host = new ModelledHost();
      const changes = new RandomChanges(dice(seed), host);
      for (let step = 0; step < 40; step++) {
        const before = [...(host.network.current?.services.values() ?? [])];
        await changes.next();
        const fresh = new CheckedTable(parseCidr('10.244.0.0/16'));
        fresh.take(structuredClone({ ...changes.table, version: 1 }));
        const [{ routes, services }, reach] = [wholeTable(fresh), host.reach.current];
        const rules = serviceRuleset({
          ...{ services, reach, podCidrs: ['10.244.0.0/16'], serviceCidr: '10.96.0.0/16', createdAddresses: [] },
          ...{ poolAddresses: changes.poolAddresses, ownAddresses: host.ownAddresses, isTaken: () => false },
          localNodes: routes.filter(({ nodeIp }) => host.ownAddresses.includes(nodeIp)),
          hostAddresses: routes.map(({ nodeIp }) => nodeIp),
          nameServers: routes,
        });
        assert.deepStrictEqual(withInlineEndpoints(host.kernel), withInlineEndpoints(rules));
        host.zone.reach = reach;
        const zone = new ClusterZone('cluster.local', { services }, undefined, reach);
        assert.deepStrictEqual(answersOf(host.zone, routes), answersOf(zone, routes));
        const ready = services
          .flatMap(({ ports }) => ports.flatMap(({ endpoints }) => endpoints))
          .filter((each) => each.nodeName === 'n0' && each.ready && !each.terminating);
        expect(podIps.filter((ip) => host.drain.isServed(ip))).toEqual(
          podIps.filter((ip) => ready.some((each) => each.ip === ip)),
        );
        expect(staleFlows(before, [], (ip) => host.network.current?.withEndpointAt(ip) ?? [])).toEqual(
          staleFlows(before, services),
        );
      }
    }),
    { numRuns: randomCases(15) },
  );
});

const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const podIp = (at: number): string => `10.244.${at >> 8}.${at % 256}`;
const programsOf = ({ started }: ModelledHost) => started.splice(0).map((line) => line.split(' ')[0]);
const web = (...pods: number[]) => service([port(pods.map((at) => endpoint(podIp(at), { nodeName: 'n0' })))]);

/** How many Services had an endpoint read, how many keys were looked up, and what ran. */
async function costOfOneEndpoint(count: number) {
  using host = new ModelledHost();
  const table = Object.assign(new ChangingTable(), { routes: nodes });
  const visited = new Set<number>();
  const watched = <T extends object>(at: number, object: T): T =>
    new Proxy(object, { get: (target, field) => visited.add(at) && Reflect.get(target, field) });
  const entry = (at: number, ...pods: number[]) => {
    const endpoints = pods.map((pod) => watched(at, endpoint(podIp(4 * at + pod))));
    const ports = [port(endpoints, { nodePort: at % 5 === 0 ? 30_000 + at : 0 })];
    const clusterIp = at % 10 === 9 ? '' : `10.96.${at >> 8}.${at % 256}`;
    return watched(at, service(ports, { name: `s${at}`, clusterIp }));
  };
  await host.apply(table.change(...numbers(count).map((at) => entry(at, 0, 1, 2))));
  // The agent reads its machine again when it learns which nodes share it.
  await host.apply(table.change());
  visited.clear();
  host.started.length = 0;
  const lookups = await countingLookups(async () => {
    await host.apply(table.change(entry(0, 0, 2, 3)));
    host.zone.find('s0.default.svc.cluster.local.');
  });
  return { visited: visited.size, lookups, started: host.started };
}

/** Also notices a pass over all Services that only uses remembered results. */
async function countingLookups(work: () => Promise<void>): Promise<number> {
  const { get } = Map.prototype;
  let count = 0;
  Map.prototype.get = function (key: unknown) {
    if (typeof key === 'string' && /^(?:default\/|svc-)/.test(key)) count += 1;
    return get.call(this, key);
  };
  await work().finally(() => Object.assign(Map.prototype, { get }));
  return count;
}

test('one endpoint costs the same with 500 and 5,000 Services: one Service, one element, and no `ip`', async () => {
  const cost = await costOfOneEndpoint(500);
  expect(await costOfOneEndpoint(5000)).toEqual(cost);
  expect(cost.visited).toBe(1);
  expect(cost.started).toEqual([
    expect.stringMatching(/^nft delete element .* \{ 1 \}\nadd element .* \{ 1 : 10.244.0.3 \}$/),
    expect.stringMatching(/^conntrack -D .* 10.244.0.1 /),
  ]);
});

test('the kernel has as many sets for 1,000 Services as for 100', async () => {
  using host = new ModelledHost();
  const [table, counts] = [new ChangingTable(), [] as number[]];
  for (const count of [100, 1000]) {
    await host.apply(table.change(...numbers(count).map((at) => ({ ...web(1, 2), name: `s${at}` }))));
    counts.push(host.kernel.sets.size);
  }
  expect(counts[1]).toBe(counts[0]);
  expect(host.started.join()).not.toContain('map {');
});

test.each([
  [0, ['nft', 'conntrack']],
  [100, ['nft', 'conntrack', 'conntrack']],
])('the removal of 1,000 endpoints, of which %i have flows, starts %j', async (count, programs) => {
  using host = new ModelledHost();
  const table = new ChangingTable();
  await host.apply(table.change(web(...numbers(1001))));
  host.started.length = 0;
  const request = 'tcp      6 60 ESTABLISHED src=10.244.9.9 dst=10.96.0.10 sport=4000 dport=80';
  host.flows = [...numbers(count), 1000]
    .map((at) => `${request} src=${podIp(at)} dst=10.244.9.9 sport=8080 dport=4000\n`)
    .join('');
  await host.apply(table.change(web(1000)));
  // The next update waits for the cleanup.
  await host.apply(table.change());
  expect(host.started.join().split('-D ')).toHaveLength(count + 1);
  expect(programsOf(host)).toEqual(programs);
});

test('routes that another program has removed are restored, without a change of the rules', async () => {
  using host = new ModelledHost();
  const table = Object.assign(new ChangingTable(), { routes: nodes });
  await host.apply(table.change(web(1)));
  host.started.length = 0;
  const tables = new Set([serviceTableName('c')]);
  await host.network.verify(tables, new Set());
  expect(host.started).toEqual([]);
  await host.network.verify(tables, new Set(['routing']));
  await expect.poll(() => host.started.at(-1)).toContain('route replace 10.244.1.0/24 via 192.0.2.2');
  expect(programsOf(host)).toEqual(['ip', 'ip', 'ip']);
});

test('a failing nft is retried with back-off although changes arrive, and none of them is lost', async () => {
  using host = new ModelledHost();
  const table = new ChangingTable();
  await host.apply(table.change(web(0)));
  host.started.length = 0;
  host.onNft = () => Promise.reject(new Error('nft timed out'));
  for (const second of numbers(120)) {
    host.offer(table.change(web(second + 1)));
    await host.world.advance(1000);
  }
  expect([programsOf(host).filter((name) => name === 'nft').length, host.confirmed]).toEqual([10, 1]);
  host.onNft = () => {
    host.onNft = () => undefined;
    host.offer(table.change(web(200)));
  };
  await host.world.advance(30_000);
  expect([host.confirmed, host.drain.isServed(podIp(200))]).toEqual([122, true]);
  expect(host.started.join().match(/(?<=--reply-src )\S+/g)).toEqual([podIp(0), podIp(120)]);
});

test('a pod counts as served until the kernel has dropped it, although a newer table has', async () => {
  using host = new ModelledHost();
  const table = new ChangingTable();
  host.onNft = () => {
    host.onNft = () => new Promise(() => undefined);
    host.offer(table.change(web(2)));
  };
  await host.apply(table.change(web(1)));
  expect([1, 2].map((at) => host.drain.isServed(podIp(at)))).toEqual([true, false]);
});

test('the changes of a table from a server that is behind apply with its next table', async () => {
  using host = new ModelledHost();
  const table = new ChangingTable();
  await host.apply(table.change(web(1)));
  host.offer({ ...table.change(web(2)), version: 0 });
  await host.apply(table.change());
  expect([1, 2].map((at) => host.drain.isServed(podIp(at)))).toEqual([false, true]);
});

test.each([
  ['0.9.8', false],
  ['1.0.2', false],
  ['1.0.6', true],
  ['1.1.3', true],
])('with nft %s, the use of named maps is %s', async (version, isNamed) => {
  using host = Object.assign(new ModelledHost(), { nftVersion: `nftables v${version} (name)` });
  await host.apply(new ChangingTable().change(web(1, 2)));
  expect(host.kernel.sets.has('endpoints-0')).toBe(isNamed);
});
