// Requires: root, ip, nft

import type { agentV1 } from '@berth/wire';
import { describe, expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { formatHostPorts, hostPortsOf, parseHostPorts } from '../../src/network/host-ports.ts';
import { nodeRuleset } from '../../src/network/node-ruleset.ts';
import { rulesetReplacement } from '../../src/network/ruleset.ts';
import { type ServiceRulesetInput, serviceRuleset } from '../../src/network/service-ruleset.ts';
import { answersAt } from '../support/connection-targets.ts';
import { aPod } from '../support/fake-node.ts';

const nodeIp = '192.0.2.1';
const otherNodeIp = '192.0.2.2';
const serverIp = '192.0.2.9';
const outsideIp = '198.51.100.7';
const ownerPod = '10.244.1.2';
const rivalPod = '10.244.1.3';

function table(services: readonly agentV1.ServiceEntry[], more: Partial<ServiceRulesetInput> = {}): readonly string[] {
  const ruleset = serviceRuleset({
    services,
    podCidrs: ['10.244.0.0/16'],
    serviceCidr: '10.96.0.0/16',
    localNodes: [{ nodeName: 'n1', nodeIp, podCidr: '10.244.1.0/24', zone: '' }],
    hostAddresses: [nodeIp, otherNodeIp, serverIp],
    createdAddresses: [],
    isTaken: () => false,
    ...more,
  });
  return rulesetReplacement('t', ruleset);
}

function owner(
  change: Partial<agentV1.ServicePort> = {},
  more: Partial<agentV1.ServiceEntry> = {},
): agentV1.ServiceEntry {
  return service([port([endpoint(ownerPod)], change)], { namespace: 'a', createdAtMs: 1, ...more });
}

function rival(change: Partial<agentV1.ServicePort>, externalIps: string[] = []): agentV1.ServiceEntry {
  const more = { namespace: 'b', clusterIp: '10.96.0.11', createdAtMs: 2, externalIps };
  return service([port([endpoint(rivalPod)], change)], more);
}

/** A connection that is not translated arrives at the address that it was sent to, on port 8080. */
function expectAnswers(tables: readonly string[], wanted: Readonly<Record<string, string>>): void {
  const addresses = [nodeIp, otherNodeIp, serverIp, outsideIp, ownerPod, rivalPod];
  expect(answersAt(addresses, tables, Object.keys(wanted))).toEqual(wanted);
}

describe.each(['first', 'last'])('a stored Service that is listed %s', (order) => {
  const both = (a: agentV1.ServiceEntry, b: agentV1.ServiceEntry) => table(order === 'first' ? [b, a] : [a, b]);

  test.each<[string, agentV1.ServiceEntry, agentV1.ServiceEntry, string[]]>([
    ['a cluster IP', owner(), rival({}, ['10.96.0.10']), ['10.96.0.10:80']],
    [
      'a node port through an external IP',
      owner({ nodePort: 30_080 }),
      rival({ port: 30_080 }, [nodeIp]),
      [`${nodeIp}:30080`],
    ],
    [
      'a node port through a load balancer',
      owner({ nodePort: 30_080 }),
      rival({ port: 30_080, balancerIps: [nodeIp] }),
      [`${nodeIp}:30080`, '127.0.0.1:30080'],
    ],
    ['the port of an older load balancer', owner({ balancerIps: [nodeIp] }), rival({}, [nodeIp]), [`${nodeIp}:80`]],
    ['the port of one that names no nodes', owner({ onNodes: 'all' }), rival({}, [nodeIp]), [`${nodeIp}:80`]],
    [
      'the external IP of an older Service',
      owner({}, { externalIps: [outsideIp] }),
      rival({}, [outsideIp]),
      [`${outsideIp}:80`],
    ],
  ])('does not take %s', (_what, first, second, places) => {
    expectAnswers(both(first, second), Object.fromEntries(places.map((place) => [place, ownerPod])));
  });
});

test('external IPs never capture traffic of pods, servers, other nodes or host processes, and work at other addresses', () => {
  const kept = [ownerPod, serverIp, otherNodeIp, nodeIp];
  const isTaken = (_protocol: string, ip: string, number: number) => ip === nodeIp && number === 8080;
  const services = [rival({ port: 8080 }, [...kept, outsideIp]), owner({ port: 81 }, { externalIps: [nodeIp] })];
  expectAnswers(table(services, { isTaken }), {
    ...Object.fromEntries(kept.map((ip) => [`${ip}:8080`, ip])),
    [`${outsideIp}:8080`]: rivalPod,
    [`${nodeIp}:81`]: ownerPod,
  });
});

test('a Service without endpoints does not make the node reject connections to a server or a host process', () => {
  const empty = service([port([], { port: 8080 })], { externalIps: [serverIp, nodeIp] });
  expectAnswers(table([empty]), { [`${serverIp}:8080`]: serverIp, [`${nodeIp}:8080`]: nodeIp });
});

test('a node port skips the addresses on which a host process listens', () => {
  const services = [rival({ nodePort: 8080 })];
  const onLoopback = table(services, { isTaken: (_protocol, ip) => ip === '127.0.0.1' });
  expectAnswers(onLoopback, { '127.0.0.1:8080': '127.0.0.1', [`${nodeIp}:8080`]: rivalPod });
  expectAnswers(table(services, { isTaken: () => true }), { [`${nodeIp}:8080`]: nodeIp });
});

test('an external IP on the node does not take the host port of a pod', () => {
  const hostPort = { protocol: 'tcp', hostPort: 80, containerPort: 8080, hostIp: '', podIp: ownerPod } as const;
  const node = rulesetReplacement('node', nodeRuleset({ bridge: 'br-1', openedPorts: [hostPort], nodeIps: [] }));
  expectAnswers([...table([rival({}, [nodeIp])]), ...node], { [`${nodeIp}:80`]: ownerPod });
});

test('SCTP ports of Services and host ports get rules that the kernel accepts', () => {
  const pod = aPod({ containers: [{ name: 'web', ports: [{ containerPort: 90, hostPort: 91, protocol: 'SCTP' }] }] });
  const openedPorts = parseHostPorts(formatHostPorts(hostPortsOf(pod))).map((each) => ({ ...each, podIp: ownerPod }));
  const tables = [
    ...table([owner({ protocol: 'SCTP', nodePort: 30_080 })]),
    ...rulesetReplacement('node', nodeRuleset({ bridge: 'br-1', openedPorts, nodeIps: [] })),
  ];
  for (const rule of [
    '10.96.0.10 . sctp . 80',
    'sctp . 30080',
    `l4proto sctp dnat ip to ${ownerPod}:8080`,
    'sctp dport 91 dnat',
  ])
    expect(tables.join('\n')).toContain(rule);
  expectAnswers(tables, { '10.96.0.10:80': 'ECONNREFUSED' });
});
