import type { Pod, PodStatus } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { describe, expect, test } from 'vitest';
import { ClusterZone } from '../../src/dns/cluster-zone.ts';
import { changesChoice, chooseEndpoints, type Reach, unknownReach } from '../../src/network/endpoint-choice.ts';
import { NodeReach } from '../../src/network/node-reach.ts';
import { rulesetChange } from '../../src/network/ruleset.ts';
import { serviceRuleset } from '../../src/network/service-ruleset.ts';
import { endpoint, port, service, withInlineEndpoints } from '../support/network-table.ts';

// A node's name begins with its zone. The client is on a1.
const nodes = ['a1', 'a2', 'b1', 'c1', 'd1'];
const plain = nodes.map((nodeName, at) => endpoint(`10.244.${at}.5`, { nodeName, zone: nodeName.slice(0, 1) }));
const zonal = plain.map((each) => ({ ...each, forZones: [each.zone] }));
const nodal = zonal.map((each) => ({ ...each, forNodes: [each.nodeName] }));
const here: Reach = { ...unknownReach, nodeName: 'a1', zone: 'a' };
const without = (...names: string[]): Reach => ({ ...here, unreachableNodes: new Set(names) });
const ranked = (times: object, reach = here): Reach => ({ ...reach, zoneRoundTripsMs: new Map(Object.entries(times)) });
const withPod = (state: 'running' | 'stopped'): Reach => ({ ...here, unreadyPods: new Map([['10.244.0.5', state]]) });
const regional: Reach = { ...here, regions: new Map(Object.entries({ a: 'eu', b: 'us', c: 'eu' })) };

function chosen(endpoints: readonly agentV1.Endpoint[], reach: Reach, publishNotReadyAddresses = false): string {
  const { preferred, fallback } = chooseEndpoints({ endpoints, publishNotReadyAddresses }, reach);
  return [preferred, fallback].map((list) => list.map(({ nodeName }) => nodeName).join(' ')).join('|');
}

test.each<[string, readonly agentV1.Endpoint[], Reach, string]>([
  ['nothing is known', plain, here, 'a1 a2 b1 c1 d1|'],
  ['nodes are unreachable', plain, without('a2', 'c1'), 'a1 b1 d1|'],
  ['all nodes are unreachable', plain.slice(3), without('c1', 'd1'), 'c1 d1|'],
  ['the local pod is not ready', plain, withPod('running'), 'a2 b1 c1 d1|'],
  ['the Service has no preference', plain.slice(2), ranked({ b: 5, c: 50, d: 90 }), 'b1 c1 d1|'],
  ['the own zone is preferred', zonal, without('d1'), 'a1 a2|b1 c1'],
  ['the own node is preferred', nodal, here, 'a1|a2 b1 c1 d1'],
  ['the pod on the preferred node has crashed', nodal, withPod('stopped'), 'a2|b1 c1 d1'],
  ['two zones are within 10 ms', zonal.slice(2), ranked({ b: 31, c: 20, d: 30 }), 'c1 d1|b1'],
  ['the near zones are unreachable', zonal.slice(1), ranked({ b: 5, c: 90, d: 50 }, without('a2', 'b1')), 'd1|c1'],
  ['a zone is not measured', zonal.slice(2), ranked({ b: 5 }, regional), 'c1|b1 d1'],
  ['there are neither round trips nor regions', zonal.slice(2), here, 'b1 c1 d1|'],
  ['an endpoint has no hint', [...zonal.slice(0, 2), ...plain.slice(4)], here, 'a1 a2 d1|'],
  ['the hints name other zones', plain.slice(3).map((each) => ({ ...each, forZones: ['b'] })), regional, 'c1 d1|'],
])('the choice when %s', (_, endpoints, reach, expected) => {
  expect(chosen(endpoints, reach)).toBe(expected);
});

test('an endpoint without a node stays when its zone is unreachable', () => {
  const endpoints = [...plain.slice(0, 1), endpoint('192.0.2.9', { nodeName: '', zone: 'b' })];
  expect(chooseEndpoints({ endpoints }, { ...without('b1'), unreachableZones: new Set(['b']) }).preferred).toEqual(
    endpoints,
  );
});

test('a Service that publishes unready pods loses only stopped ones, and prefers only ready ones', () => {
  expect(chosen(plain, withPod('running'), true)).toBe('a1 a2 b1 c1 d1|');
  expect(chosen(plain, withPod('stopped'), true)).toBe('a2 b1 c1 d1|');
  const starting = zonal.map((each) => ({ ...each, serving: each.nodeName !== 'a2' }));
  expect(chosen(starting, withPod('running'), true)).toBe('b1 c1 d1|a1 a2');
});

test('a change concerns only the Services whose choice it changes', () => {
  const concerned = (after: Reach) =>
    [plain.slice(2), zonal.slice(2), zonal.slice(0, 3)].map((endpoints) => changesChoice({ endpoints }, here, after));
  expect(concerned(without('d1'))).toEqual([true, true, false]);
  expect(concerned(ranked({ b: 5, c: 50, d: 50 }))).toEqual([false, true, false]);
});

describe('the rules of nftables', () => {
  const localNodes = [{ nodeName: 'a1', nodeIp: '192.0.2.1', podCidr: '10.244.0.0/24', zone: 'a' }];
  const change = (services: agentV1.ServiceEntry[], reach: Reach): readonly string[] => {
    const input = {
      services,
      localNodes,
      podCidrs: ['10.244.0.0/16'],
      createdAddresses: [],
      serviceCidr: undefined,
      isTaken: () => false,
    };
    const rulesWith = (each: Reach) => withInlineEndpoints(serviceRuleset({ ...input, reach: each }));
    return rulesetChange('t', rulesWith(here), rulesWith(reach));
  };

  test('change in one chain when one Service is affected', () => {
    const other = service([port(plain.slice(2))], { name: 'other', clusterIp: '10.96.0.11' });
    expect(change([service([port(plain.slice(0, 2))]), other], without('a2'))).toEqual([
      expect.stringMatching(/^flush chain/),
      expect.stringMatching(/dnat ip to 10.244.0.5:8080$/),
    ]);
  });

  test('forget the affinity to an unreachable pod, and keep the others', () => {
    const commands = change([service([port(plain)], { affinitySeconds: 60 })], without('b1'));
    expect(commands.filter((command) => command.startsWith('delete set ip t seen-'))).toHaveLength(1);
  });

  test('never leave the node with the traffic policy Local', () => {
    const policies = { internalTrafficPolicy: 'Local', externalTrafficPolicy: 'Local' };
    const translations = (endpoints: agentV1.Endpoint[]) =>
      change([service([port(endpoints)], policies)], withPod('stopped')).flatMap(
        (command) => / (?:int|ext)-.* dnat ip to (.*)/.exec(command)?.[1] ?? [],
      );
    expect(translations(plain)).toEqual([]);
    expect(translations([...plain, endpoint('10.244.0.6', { nodeName: 'a1' })])).toEqual(
      Array(3).fill('10.244.0.6:8080'),
    );
  });
});

describe('a headless name', () => {
  const find = (name: string, endpoints: agentV1.Endpoint[]) => {
    const services = [service([port(endpoints)], { clusterIp: '', aliases: 'shop.test' })];
    return new ClusterZone('local', { services }, undefined, without('a2')).find(`${name}.default.svc.local.`);
  };

  test('has the chosen pods, while every pod keeps its own name', () => {
    for (const name of ['web', 'shop.test']) expect(find(name, zonal)?.addresses).toEqual(['10.244.0.5']);
    expect(find('_http._tcp.web', zonal)?.services).toHaveLength(1);
    expect(find('10-244-1-5.web', zonal)?.addresses).toEqual(['10.244.1.5']);
  });

  test.each([
    { share: 0, found: '10.244.2.5', absent: '10-244-3-5' },
    { share: 100, found: '10.244.3.5', absent: '10-244-2-5' },
  ])('lacks the revision without traffic while a canary has $share%', ({ share, found, absent }) => {
    const endpoints = [
      endpoint('10.244.2.5', { group: 'web', ready: share === 0, serving: true }),
      endpoint('10.244.3.5', { group: 'web', share, ready: share > 0, serving: share > 0 }),
    ];
    expect([find('web', endpoints)?.addresses, find(`${absent}.web`, endpoints)]).toEqual([[found], undefined]);
  });

  test('of a StatefulSet has all members', () => {
    const members = zonal.map((each, at) => ({ ...each, hostname: `db-${at}` }));
    expect(find('web', members)?.addresses).toHaveLength(5);
    expect(find('db-1.web', members)?.addresses).toEqual(['10.244.1.5']);
  });
});

test('the snapshot follows the local pods, also when addresses are reused, and reports only changes', () => {
  const reach = new NodeReach('a1');
  const seen: string[] = [];
  reach.subscribe((_, { unreadyPods }) => seen.push([...unreadyPods].join(' ')));
  const report = (uid: string, status: PodStatus, hostNetwork = false) =>
    reach.podChanged({ metadata: { uid }, spec: { hostNetwork } } as Pod, { podIP: '10.0.0.5', ...status });
  const running = { phase: 'Running', containerStatuses: [{ state: { running: {} } }] } as unknown as PodStatus;
  const ready: PodStatus = { ...running, conditions: [{ type: 'Ready', status: 'True' }] };
  for (const status of [ready, running, running, { phase: 'Running' } as const]) report('old', status);
  report('new', ready);
  report('old', { phase: 'Failed' });
  report('host', { ...running, podIP: '192.0.2.1' }, true);
  report('new', { ...ready, podIP: '10.0.0.6' });
  expect(seen).toEqual(['10.0.0.5,running', '10.0.0.5,stopped', '', '10.0.0.5,stopped']);
});

describe('a canary on d1', () => {
  /** The pods in `others` belong to another workload of the Service. */
  const split = (endpoints: readonly agentV1.Endpoint[], share: number, others = '') =>
    endpoints.map((each) =>
      others.includes(each.nodeName) ? each : { ...each, group: 'web', ...(each.nodeName === 'd1' && { share }) },
    );

  test.each<[string, readonly agentV1.Endpoint[], Reach, string]>([
    ['gets its share', split(plain, 10), here, '90 a1 a2 b1 c1, 10 d1'],
    ['gets its share from a zone with near pods', split(zonal, 10), here, '90 a1 a2, 10 d1'],
    ['keeps its share when stable pods are unreachable', split(plain, 10), without('a2', 'b1'), '90 a1 c1, 10 d1'],
    ["divides only its Deployment's traffic", split(plain, 10, 'a1 a2'), here, '50 a1 a2, 45 b1 c1, 5 d1'],
    ['gets nothing where another workload is nearer', split(zonal, 10, 'a1 a2'), here, '100 a1 a2'],
    ['gets everything if nothing else is reachable', split(plain.slice(3), 10), without('c1'), '100 d1'],
  ])('%s', (_, endpoints, reach, expected) => {
    const { parts = [] } = chooseEndpoints({ endpoints }, reach);
    const texts = parts.map(({ fraction, preferred }) => [
      100 * fraction,
      ...preferred.map(({ nodeName }) => nodeName),
    ]);
    expect(texts.map((words) => words.join(' ')).join(', ')).toBe(expected);
  });
});
