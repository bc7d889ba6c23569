// Requires: root, ip, nft

import type { agentV1 } from '@berth/wire';
import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { isBerthBridge } from '../../src/network/interface-names.ts';
import { nodeRuleset } from '../../src/network/node-ruleset.ts';
import { rulesetReplacement } from '../../src/network/ruleset.ts';
import { serviceRuleset } from '../../src/network/service-ruleset.ts';
import { answersAt } from '../support/connection-targets.ts';

const machine = '192.0.2.100';
const first = { name: 'first', nodeIp: '192.0.2.1', podCidr: '10.244.1.0/24', podIp: '10.244.1.2' };
const second = { name: 'second', nodeIp: '192.0.2.2', podCidr: '10.245.1.0/24', podIp: '10.245.1.2' };

function tableOf({ name, nodeIp, podCidr }: typeof first, ports: agentV1.ServicePort[]): readonly string[] {
  const ruleset = serviceRuleset({
    services: [service(ports)],
    podCidrs: [podCidr],
    localNodes: [{ nodeName: 'n1', nodeIp, podCidr, zone: '' }],
    createdAddresses: [nodeIp],
    serviceCidr: undefined,
    isTaken: () => false,
  });
  return rulesetReplacement(name, ruleset);
}

test("a node's address does not serve the node ports of another cluster", () => {
  const nodePorts = [30_080, 30_081, 30_082, 30_083, 30_084];
  const serving = ({ podIp }: typeof first, more: Partial<agentV1.ServicePort>) => port([endpoint(podIp)], more);
  const hostPort = { protocol: 'tcp', hostPort: 30_083, containerPort: 8080, hostIp: '', podIp: second.podIp } as const;
  const tables = [
    ...tableOf(
      first,
      nodePorts.map((nodePort) => serving(first, { name: `p${nodePort}`, port: nodePort, nodePort })),
    ),
    ...tableOf(second, [
      serving(second, { name: 'served', port: 80, nodePort: 30_080 }),
      port([], { name: 'without-pods', port: 81, nodePort: 30_081 }),
      serving(second, { name: 'balanced', port: 30_084, balancerIps: [second.nodeIp] }),
    ]),
    ...rulesetReplacement('node', nodeRuleset({ bridge: 'br-1', openedPorts: [hostPort], nodeIps: [second.nodeIp] })),
  ];
  const wanted = {
    [`${first.nodeIp}:30080`]: first.podIp,
    [`${second.nodeIp}:30080`]: second.podIp,
    [`${second.nodeIp}:30081`]: 'ECONNREFUSED',
    [`${second.nodeIp}:30082`]: 'ECONNREFUSED',
    [`${second.nodeIp}:30083`]: second.podIp,
    [`${second.nodeIp}:30084`]: second.podIp,
    [`${machine}:30081`]: first.podIp,
  };
  const addresses = [machine, ...[first, second].flatMap(({ nodeIp, podIp }) => [nodeIp, podIp])];
  expect(answersAt(addresses, tables, Object.keys(wanted))).toEqual(wanted);
});

test('only addresses on the bridges of local clusters and nodes count as created by Berth', () => {
  const names = ['berth0', 'berth12', 'br-0a1b2c3d', 'br-0a1b2c3d4e5f', 'berth-mgmt0', 'br0', 'eth0'];
  expect(names.filter(isBerthBridge)).toEqual(['berth0', 'berth12', 'br-0a1b2c3d']);
});
