/**
 * Measures the CPU time that an agent needs for one message of its server, without a kernel. The cluster has as many
 * nodes as Services, and 30 endpoints for each Service. Every tenth Service is headless.
 */

import { parseArgs } from 'node:util';
import { policySection } from '../../../packages/api/src/entry/network-policy.ts';
import { overlaySection } from '../../../packages/api/src/entry/overlay.ts';
import { formatIpv4, parseIpv4 } from '../../../packages/api/src/index.ts';
import { type agentV1, networkEntries, networkSection } from '../../../packages/wire/src/index.ts';
import { endpoint, port, service } from '../../support/node-agent/network-table.ts';
import { BenchedAgent, type Message, sectionMessage } from './benched-agent.ts';

const endpointsPerService = 30;
const peerGroups = 9;
const address = (base: string, offset: number): string => formatIpv4(parseIpv4(base) + offset);
const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const nodeName = (node: number): string => `node-${String(node).padStart(5, '0')}`;
const zoneOf = (node: number): string => `zone-${node % 24}`;
const podIp = (node: number, pod: number): string => address('10.128.0.2', node * 256 + pod);

function routeOf(node: number): agentV1.NodeRoute {
  const podCidr = `${address('10.128.0.0', node * 256)}/24`;
  return { nodeName: nodeName(node), nodeIp: address('172.16.0.1', node), podCidr, zone: zoneOf(node) };
}

function serviceOf(at: number, nodes: number, replacements = 0): agentV1.ServiceEntry {
  const isHeadless = at % 10 === 9;
  const endpoints = numbers(endpointsPerService).map((pod) => {
    const node = (at + pod * 167) % nodes;
    const hostname = isHeadless ? `member-${pod}` : '';
    return endpoint(podIp(node, pod === 1 ? 1 + (replacements % 2) * 100 : pod), {
      nodeName: nodeName(node),
      zone: zoneOf(node),
      hostname,
    });
  });
  const clusterIp = isHeadless ? '' : address('10.96.0.10', at);
  return service([port(endpoints)], { namespace: `team-${at % 100}`, name: `service-${at}`, clusterIp });
}

function overlayNodeOf(node: number): [string, object] {
  const { nodeName: name, nodeIp, podCidr, zone } = routeOf(node);
  const key = (role: string): string => Buffer.from(`${role} ${name}`.padEnd(32)).toString('base64');
  const keys = { mesh: key('mesh'), client: key('client'), relay: key('relay') };
  const facts = { keys, isBehindNat: false, sharesNetwork: false, subnets: ['172.16.0.0/16'] };
  return [`node/${name}`, { name, zone, family: 'IPv4', address: nodeIp, podCidr, facts }];
}

function peersOf(at: number, nodes: number, pod = 0): [string, object] {
  const [node, group] = [Math.floor(at / 2) % nodes, `group-${at % peerGroups}`];
  const addresses = [podIp(node, pod), podIp(node, 100)];
  return [`peers/${nodeName(node)}/${group}`, { kind: 'peers', group, family: 'IPv4', addresses }];
}

function policiesOf(nodes: number): [string, object][] {
  const peers = numbers(peerGroups).map((group) => ({ kind: 'group', group: `group-${group}` }));
  return [
    ['mode', { kind: 'mode', mode: 'enforce' }],
    ['u1', { kind: 'pod', uid: 'u1', address: podIp(0, 0), ingress: ['rules'], egress: [] }],
    ['rules', { kind: 'rules', rules: [{ peers }] }],
    ...numbers(nodes * 1.8).map((at) => peersOf(at, nodes)),
  ];
}

async function cpuMs(work: () => Promise<void>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

function heapMib(): number {
  globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return (heapUsed + arrayBuffers) / 2 ** 20;
}

async function measure(count: number, rounds: number): Promise<Map<string, number>> {
  const rows = new Map<string, number>();
  const emptyMib = heapMib();
  await using agent = await BenchedAgent.open(routeOf(0), podIp(0, 0));
  const once = async (name: string, message: Message): Promise<void> =>
    void rows.set(`${name}, ms`, await cpuMs(() => agent.receive(message)));
  const mean = async (name: string, step: (round: number) => Promise<void>): Promise<void> => {
    heapMib();
    const totalMs = await cpuMs(async () => {
      for (const round of numbers(rounds)) await step(round);
    });
    rows.set(`${name}, ms`, totalMs / rounds);
  };
  const table = (services: agentV1.ServiceEntry[], routes: agentV1.NodeRoute[] = []) =>
    networkEntries({ services, routes });
  const { name: network } = networkSection;

  await agent.receive(sectionMessage(policySection.name, policiesOf(count)));
  await agent.saveOfflineState();
  await once(
    'first table',
    sectionMessage(
      network,
      table(
        numbers(count).map((at) => serviceOf(at, count)),
        numbers(count).map(routeOf),
      ),
    ),
  );
  await mean('one endpoint replaced', (round) => {
    const [before, after] = [0, 1].map((step) =>
      table([serviceOf(round % count, count, Math.floor(round / count) + step)]),
    );
    return agent.receive(sectionMessage(network, after ?? [], before));
  });
  await mean('one route added', (round) => agent.receive(sectionMessage(network, table([], [routeOf(count + round)]))));
  await mean('readiness of a local pod', (round) => agent.podChanged(round % 2 === 0 ? 'False' : 'True'));
  agent.reconnect();
  await once('table of a new session', sectionMessage(network, []));
  rows.set('heap with table and policies, MiB', heapMib() - emptyMib);
  await mean('one policy peer changed', (round) =>
    agent.receive(sectionMessage(policySection.name, [peersOf(round, count, 50)])),
  );
  await agent.receive(sectionMessage(overlaySection.name, numbers(count).map(overlayNodeOf)));
  await mean('one overlay node added', (round) =>
    agent.receive(sectionMessage(overlaySection.name, [overlayNodeOf(count + round)])),
  );
  return rows;
}

const { values } = parseArgs({
  options: { services: { type: 'string', default: '500,5000' }, rounds: { type: 'string', default: '20' } },
});
if (!/^[1-9]\d*$/.test(values.rounds)) throw new Error(`--rounds: got "${values.rounds}"; expected a positive integer`);
const table: Record<string, Record<string, number>> = {};
for (const count of values.services.split(',').map(Number)) {
  if (!(Number.isInteger(count) && count > 0 && count <= 30_000))
    throw new Error(`--services: got "${values.services}"; expected numbers from 1 to 30000, such as 500,5000`);
  for (const [name, value] of await measure(count, Number(values.rounds)))
    table[name] = { ...table[name], [`${count} Services`]: Number(value.toFixed(1)) };
}
console.table(table);
