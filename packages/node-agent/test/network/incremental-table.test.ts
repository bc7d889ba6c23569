import { parseCidr } from '@berth/api';
import { type Dice, dice } from '@berth/testing';
import { type agentV1, entryKey } from '@berth/wire';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { ClusterZone } from '../../src/dns/cluster-zone.ts';
import { clusterNameServers } from '../../src/dns/upstream-servers.ts';
import { avoidedFlows, staleFlows } from '../../src/network/connection-tracking.ts';
import { type Reach, unknownReach } from '../../src/network/endpoint-choice.ts';
import { checkedNetworkTable } from '../../src/network/network-table-check.ts';
import { rulesetChange, rulesetReplacement } from '../../src/network/ruleset.ts';
import { serviceRuleset } from '../../src/network/service-ruleset.ts';
import { servedUdpPorts } from '../../src/network/untranslated-flows.ts';
import { completeTable } from '../../src/session/network-difference.ts';

const podCidr = parseCidr('10.244.0.0/16');
const zones = ['a', 'b', 'c'];
const nodes = [0, 1, 2, 3, 4, 5].map((at) => ({
  nodeName: `n${at}`,
  nodeIp: `192.0.2.${at + 1}`,
  podCidr: `10.244.${at}.0/24`,
  zone: zones[at % 3] ?? '',
}));
const serviceNames = ['s0', 's1', 's2', 's3', 's4', 's5'];
const podIps = nodes.flatMap((_, at) => [`10.244.${at}.1`, `10.244.${at}.2`]);
const poolIp = '198.51.100.1';
const dnsNames = [
  ...['', 'svc.', 'default.svc.', 'other.svc.'],
  ...[...serviceNames, 'alias'].flatMap((name) =>
    ['', 'h0.', 'h1.', '_tcp.', '_http._tcp.', '_http._udp.', '10-244-1-2.'].map((own) => `${own}${name}.default.svc.`),
  ),
].map((name) => `${name}cluster.local.`);

interface State {
  readonly table: agentV1.NetworkTable;
  readonly reach: Reach;
  readonly localNodes: readonly agentV1.NodeRoute[];
  readonly poolAddresses: ReadonlySet<string>;
}

const oneOf = <T>(roll: Dice, choices: readonly T[]): T => choices[roll(choices.length)] as T;
const someOf = <T>(roll: Dice, choices: readonly T[]): T[] => choices.filter(() => roll(4) === 0);

function randomEndpoint(roll: Dice, hasHints: boolean): agentV1.Endpoint {
  const at = roll(podIps.length);
  const { nodeName = '', zone = '' } = nodes[at >> 1] ?? {};
  return endpoint(roll(10) === 0 ? oneOf(roll, ['127.0.0.1', '203.0.113.1']) : (podIps[at] as string), {
    ...{ nodeName, zone, port: oneOf(roll, [53, 8080, 8080, 8080]), ready: roll(5) > 0, terminating: roll(8) === 0 },
    hostname: roll(10) === 0 ? oneOf(roll, ['h0', 'h1']) : '',
    ...(hasHints && { forZones: [zone] }),
    ...(roll(5) === 0 && { group: 'web', share: oneOf(roll, [0, 20, undefined]) }),
  });
}

function randomService(roll: Dice): agentV1.ServiceEntry {
  const at = roll(serviceNames.length);
  const ports = oneOf(roll, [['TCP'], ['UDP'], ['TCP', 'UDP']]).map((protocol) => {
    const endpoints = Array.from({ length: roll(5) }, () => randomEndpoint(roll, at % 2 === 0));
    return port(endpoints, { protocol, balancerIps: someOf(roll, [poolIp, '192.0.2.1']) });
  });
  return service(ports, {
    name: serviceNames[at] as string,
    clusterIp: roll(3) === 0 ? '' : `10.96.0.${at + 1}`,
    affinitySeconds: roll(5) === 0 ? 60 : 0,
    internalTrafficPolicy: roll(5) === 0 ? 'Local' : 'Cluster',
    publishNotReadyAddresses: roll(4) === 0,
    ...(roll(5) === 0 && { aliases: oneOf(roll, ['alias', 'alias,h0.s1', 's2']) }),
  });
}

function nextState(roll: Dice, state: State): State {
  const { table, reach } = state;
  const differ = (change: Partial<agentV1.ItemChanges>, services: agentV1.ServiceEntry[] = [], removed = '') => {
    const items = { routes: [], removedRoutes: [], endpoints: [], ...change };
    const difference = { removedServices: [removed], keepsRoutes: true, items };
    return { table: completeTable(table, { version: table.version + 1, services, routes: [], difference }) };
  };
  const reaching = (change: Partial<Reach>) => ({ reach: { ...reach, ...change } });
  const known = table.services[roll(serviceNames.length)];
  const steps: (() => Partial<State>)[] = [
    () => differ({}, [randomService(roll), randomService(roll)]),
    () => differ({}, [], `default/${oneOf(roll, serviceNames)}`),
    () => {
      const changes = {
        changed: [randomEndpoint(roll, true)],
        removed: someOf(roll, podIps).map((ip) => `${ip}:8080`),
      };
      return differ({ endpoints: known ? [{ service: entryKey(known), portIndex: 0, ...changes }] : [] });
    },
    () => {
      const podCidr = oneOf(roll, ['10.244.0.0/22', '10.244.1.128/25', '10.244.9.0/24', '10.0.0.0/8']);
      const route = { ...oneOf(roll, nodes), ...(roll(2) === 0 && { podCidr }) };
      return differ({ routes: [route], removedRoutes: [oneOf(roll, nodes).nodeName] });
    },
    () => ({ table: completeTable(table, structuredClone(table)) }),
    () => reaching({ unreachableNodes: new Set(someOf(roll, nodes).map(({ nodeName }) => nodeName)) }),
    () => {
      const unreadyPods = new Map(reach.unreadyPods).set(oneOf(roll, podIps), oneOf(roll, ['running', 'stopped']));
      for (const ip of someOf(roll, podIps)) unreadyPods.delete(ip);
      return reaching({ unreadyPods });
    },
    () => reaching({ zoneRoundTripsMs: new Map(zones.map((zone) => [zone, roll(50)])) }),
    () => reaching({ zone: oneOf(roll, zones), regions: new Map(zones.map((zone) => [zone, `r${roll(2)}`])) }),
    () => ({ localNodes: nodes.slice(0, 1 + roll(2)) }),
    () => ({ poolAddresses: new Set(roll(2) === 0 ? [poolIp] : []) }),
  ];
  return { ...state, ...oneOf(roll, steps)() };
}

function rulesOf({ table, ...rest }: State) {
  const { services } = checkedNetworkTable(table, podCidr).table;
  const fixed = { podCidrs: ['10.244.0.0/16'], serviceCidr: undefined, createdAddresses: [], isTaken: () => false };
  return { services, ruleset: serviceRuleset({ ...fixed, ...rest, services }) };
}

function resultsOf(earlier: ReturnType<typeof rulesOf>, state: State) {
  const { services, ruleset } = rulesOf(state);
  const checked = checkedNetworkTable(state.table, podCidr);
  const zone = new ClusterZone('cluster.local', { services }, undefined, state.reach);
  return {
    checked,
    rules: rulesetReplacement('t', ruleset),
    change: rulesetChange('t', earlier.ruleset, ruleset),
    stale: staleFlows(earlier.services, services),
    avoided: [...avoidedFlows(services, state.reach)],
    udpPorts: servedUdpPorts(services, state.localNodes, state.poolAddresses),
    records: dnsNames.map((name) => zone.find(name)),
    reverse: [...podIps, '10.96.0.1'].map((ip) => zone.nameOf(ip)),
    nameServers: [...clusterNameServers(checked.table)],
  };
}

test('after any differences and changes of reach, the rules and the zone equal those of a fresh copy', () => {
  fc.assert(
    fc.property(fc.noShrink(fc.nat()), (seed) => {
      const roll = dice(seed);
      let state: State = {
        table: { version: 1, services: [], routes: nodes },
        reach: { ...unknownReach, nodeName: 'n0', zone: 'a' },
        localNodes: nodes.slice(0, 1),
        poolAddresses: new Set(),
      };
      for (let step = 0; step < 60; step++) {
        const [earlier, earlierCopy] = [rulesOf(state), rulesOf(structuredClone(state))];
        state = nextState(roll, state);
        expect(resultsOf(earlier, state), `step ${step}`).toEqual(resultsOf(earlierCopy, structuredClone(state)));
      }
    }),
    { numRuns: 20 },
  );
});
