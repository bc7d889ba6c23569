import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { agentV1 } from '@berth/wire';
import { expect, onTestFinished, test } from 'vitest';
import { isBerthBridge } from '../src/network/interface-names.ts';
import { nodeRuleset } from '../src/network/node-ruleset.ts';
import { rulesetReplacement } from '../src/network/ruleset.ts';
import { serviceRuleset } from '../src/network/service-ruleset.ts';
import { endpoint, port, service } from './support/network-table.ts';

const machine = '192.0.2.100';
const first = { name: 'first', nodeIp: '192.0.2.1', podCidr: '10.244.1.0/24', podIp: '10.244.1.2' };
const second = { name: 'second', nodeIp: '192.0.2.2', podCidr: '10.245.1.0/24', podIp: '10.245.1.2' };

function tableOf({ name, nodeIp, podCidr }: typeof first, ports: agentV1.ServicePort[]): readonly string[] {
  const ruleset = serviceRuleset({
    services: [service(ports)],
    podCidrs: [podCidr],
    localNodes: [{ nodeName: 'n1', nodeIp, podCidr, zone: '' }],
    madeAddresses: [nodeIp],
    serviceCidr: undefined,
    isTaken: () => false,
  });
  return rulesetReplacement(name, ruleset);
}

/** Stands for all pods, and prints for each of its arguments at whose address a connection to it arrives. */
const caller = `
  const net = require('node:net');
  const pods = net.createServer((socket) => socket.end(socket.localAddress)).listen(8080, '0.0.0.0', async () => {
    const answers = {};
    for (const place of process.argv.slice(1)) {
      const [host, port] = place.split(':');
      answers[place] = await require('node:stream/consumers').text(net.connect(port, host)).catch(({ code }) => code);
    }
    console.log(JSON.stringify(answers));
    pods.close();
  });`;

/** Who answers at these places in a network of its own with these tables. */
function answersAt(tables: readonly string[], places: readonly string[]): unknown {
  const folder = mkdtempSync(join(tmpdir(), 'berth-tables-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, 'tables.nft'), `${tables.join('\n')}\n`);
  const addresses = [machine, ...[first, second].flatMap(({ nodeIp, podIp }) => [nodeIp, podIp])];
  const setUp = ['ip link set lo up', ...addresses.map((ip) => `ip address add ${ip} dev lo`), 'nft -f tables.nft'];
  const script = `${setUp.join(' && ')} && exec "$@"`;
  const command = ['--net', 'sh', '-c', script, 'sh', process.execPath, '--eval', caller, ...places];
  return JSON.parse(execFileSync('unshare', command, { cwd: folder, encoding: 'utf8' }));
}

test("at the address of a node no other cluster's node port answers", () => {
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
  expect(answersAt(tables, Object.keys(wanted))).toEqual(wanted);
});

test("addresses are made for nodes on the bridges of local clusters and of nodes, not on Docker's or the machine's", () => {
  const names = ['berth0', 'berth12', 'br-0a1b2c3d', 'br-0a1b2c3d4e5f', 'berth-mgmt0', 'br0', 'eth0'];
  expect(names.filter(isBerthBridge)).toEqual(['berth0', 'berth12', 'br-0a1b2c3d']);
});
