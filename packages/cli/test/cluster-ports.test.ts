import { expect, test } from 'vitest';
import { openPorts, type Peer } from '../src/remote/cluster-ports.ts';
import type { Firewall } from '../src/remote/machine-inspection.ts';

const ports = [6443, 6444, 6445];
const pods = '10.244.0.0/16';
const ufw = (source: string, allowed: string) =>
  `ufw prepend allow proto tcp from ${source} to any port ${allowed} comment berth`;

function machine(address: string, own: readonly number[], firewall: Firewall = { kind: 'ufw' }) {
  const commands: string[] = [];
  const host = {
    run: async (script: string) => String(commands.push(...script.split('\n'))),
    values: async () => new Map(),
  };
  return { name: address, address, ports: own, login: { host, firewall }, commands };
}

test('servers admit each other, nodes do not reach Raft, and pods reach only the API', async () => {
  const [added, server, node] = [machine('10.0.0.1', ports), machine('10.0.0.2', ports), machine('10.0.0.3', [])];
  await openPorts(added, [server, node], pods);
  expect(added.commands).toEqual([ufw('10.0.0.2', '6443,6444,6445'), ufw('10.0.0.3', '6443,6444'), ufw(pods, '6443')]);
  expect(server.commands).toEqual([ufw('10.0.0.1', '6443,6444,6445'), ufw(pods, '6443')]);
  expect(node.commands).toEqual([]);
});

test('what a machine reports instead of an address opens nothing', async () => {
  const added = machine('10.0.0.1', ports);
  const others = ['any', '0.0.0.0/0', '10.0.0.2; true'].map((address): Peer => ({ name: 'node', address, ports: [] }));
  await openPorts(added, others, 'any');
  expect(added.commands).toEqual([]);
});

test('firewalld gets each rule now and permanently, and a machine without a firewall gets none', async () => {
  const [added, open] = [
    machine('10.0.0.1', [6443], { kind: 'firewalld', zone: 'work' }),
    machine('10.0.0.2', ports, { kind: 'none' }),
  ];
  await openPorts(added, [open], '');
  const rule =
    "--zone=work --add-rich-rule='rule family=ipv4 source address=10.0.0.2 port port=6443 protocol=tcp accept'";
  expect(added.commands).toEqual([`firewall-cmd ${rule}`, `firewall-cmd --permanent ${rule}`]);
  expect(open.commands).toEqual([]);
});

test('a machine that connects from another address is admitted at both', async () => {
  const added = machine('10.0.0.1', [6443]);
  await openPorts(added, [{ name: 'node', address: '10.0.0.2', source: '192.0.2.2', ports: [] }], '');
  expect(added.commands).toEqual([ufw('10.0.0.2', '6443'), ufw('192.0.2.2', '6443')]);
});
