// Requires: root, ip, nft, conntrack

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { parseCidr, sealAnnotation } from '@berth/api';
import { type PolicyMode, PolicyResolver } from '@berth/api/network-policy';
import { temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { stopTemporaryDnsServer } from '../../src/dns/temporary-server.ts';
import { silentLog } from '../../src/logging/log.ts';
import { sealTableName, vethName } from '../../src/network/interface-names.ts';
import { NftTool } from '../../src/network/nft-tool.ts';
import { macOf } from '../../src/network/node-bridge.ts';
import type { ObservedContainer } from '../../src/pod-model/observed-container.ts';
import { SealEnforcer } from '../../src/seal/seal-enforcer.ts';
import { aPolicy, LabCluster } from '../policy/policy-clusters.ts';
import { gatewayOfNode, labPods, outsideAddresses, PolicyLab, serviceOf } from '../policy/policy-lab.ts';
import type { PlaceOperations } from './place-program.ts';

// The namespace x is sealed. It has a and b on n1, and d on n2.
const [a, b, c, d, e] = labPods;
const [mock] = outsideAddresses;
const gateway = gatewayOfNode('n1');
const [greeting, refused] = ['220 ready', 'ECONNREFUSED'];
const peers = new Map([['x-uid', [a.address, b.address, d.address]]]);

const stack = new AsyncDisposableStack();
const places = new Map<string, ChildProcess>();
let lab: PolicyLab;
let directory: string;
let n1: SealEnforcer;
let n2: SealEnforcer;
let sandboxes = labPods.map((pod) => ({ ...pod, id: String(pod.uid), service: `service-${pod.uid}` }));
let hasNamespace = true;

async function at<Name extends keyof PlaceOperations>(
  place: string,
  name: Name,
  ...args: Parameters<PlaceOperations[Name]>
): Promise<string> {
  const command = [lab.enter(place), process.execPath, join(import.meta.dirname, 'place-program.ts')];
  const child = places.get(place) ?? spawn('nsenter', command, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  places.set(place, child);
  child.send([name, ...args]);
  return String(await once(child, 'message').then(([answer]) => answer));
}

async function startAgent(nodeName: string): Promise<SealEnforcer> {
  const enforcer = new SealEnforcer({
    ...{ commands: lab.commands, nft: new NftTool(lab.commands, join(directory, nodeName)) },
    ...{ scope: { clusterId: 'lab', nodeName }, runtimeDir: join(directory, nodeName) },
    ...{ clusterCidr: '10.244.0.0/16', serviceCidr: '10.96.0.0/16', world: realWorld, log: silentLog },
    containers: () =>
      sandboxes
        .filter((pod) => pod.nodeName === nodeName)
        .map(({ address, id, namespace }) => {
          const identity = { role: 'sandbox', uid: id, pod: id, namespace, podIp: address };
          return { id, identity, state: { kind: 'running' } } as ObservedContainer;
        }),
    namespaceOf: (name) =>
      name === 'x' && hasNamespace
        ? { metadata: { uid: 'x-uid', annotations: { [sealAnnotation]: 'true' } } }
        : undefined,
    podOf: (uid) => ({
      metadata: { labels: { 'berth.dev/service': sandboxes.find(({ id }) => id === uid)?.service ?? '' } },
    }),
  });
  await enforcer.open(parseCidr(gatewayOfNode(nodeName).replace(/1$/, '0/24')));
  return stack.use(enforcer);
}

const report = async (enforcer = n1) =>
  (await enforcer.refusedFlows('x-uid')).map((flow) => `${flow.sourceName} ${flow.destinationName}:${flow.port}`);

beforeAll(async () => {
  directory = stack.use(await temporaryDirectory('seal')).path;
  lab = stack.use(new PolicyLab());
  stack.defer(() => {
    stopTemporaryDnsServer(join(directory, 'n1'));
    for (const child of places.values()) child.kill();
  });
  await lab.open();
  // Otherwise the kernel refuses only one UDP packet per second, and drops the others.
  lab.sysctl('host', 'ipv4/icmp_ratelimit', 0);
  for (const { address, uid } of labPods) await at(uid, 'listen', address, 80);
  for (const port of [25, 53]) await at('outside', 'listen', mock, port);
  await at('host', 'listen', gateway, 6443);
  await at('host', 'listen', '192.0.2.1', 53);
  [n1, n2] = [await startAgent('n1'), await startAgent('n2')];
  await Promise.all([n1.update(peers), n2.update(peers)]);
  await at('host', 'serveDns', join(directory, 'n1'), gateway, mock);
});
afterAll(() => stack.disposeAsync());

/** Tries every way out and in, and checks with an ordinary pod that the mocks work. */
async function expectSealed(): Promise<void> {
  const counts = async () => [await at('outside', 'received'), await at('host', 'received'), await at('c', 'received')];
  const before = await counts();
  for (const [address, port] of [
    [mock, 25],
    [mock, 53],
    [gateway, 6443],
    ['192.0.2.1', 53],
    [c.address, 80],
    [serviceOf(c.address), 8000],
  ] as const)
    expect(await at('a', 'tcp', address, port), `${address}:${port}`).toBe(refused);
  for (const server of [mock, '192.0.2.1']) expect(await at('a', 'resolve', server, 'mail.example')).toBe(refused);
  expect(await counts()).toEqual(before);
  for (const place of ['c', 'outside']) expect(await at(place, 'tcp', a.address, 80)).toBe(refused);
  expect(await at('c', 'tcp', serviceOf(a.address), 8000)).toBe(refused);
  expect(await at('c', 'tcp', mock, 25)).toBe(greeting);
}

test('the resolver asks its upstream for an ordinary pod, and gives a sealed pod a placeholder', async () => {
  const placeholder = await at('a', 'resolve', gateway, 'smtp.example');
  expect(placeholder).toBe(n1.dnsClientAt(a.address)?.placeholderFor('smtp.example'));
  expect(await at('outside', 'received')).toBe('0');
  expect(await at('c', 'resolve', gateway, 'smtp.example')).toBe('ENOTFOUND');
  expect(await at('outside', 'received')).not.toBe('0');
  expect(await at('a', 'tcp', placeholder, 587)).toBe('ENETUNREACH');
  lab.ip('host', [`route add default via ${mock}`]);
  expect(await at('b', 'tcp', placeholder, 465)).toBe(refused);
  expect(await report()).toEqual(['service-a smtp.example:587', 'service-b smtp.example:465']);
});

test('pods of the namespace reach each other, their node reaches them, and none of that is reported', async () => {
  const before = await report();
  for (const { address } of [b, d]) {
    expect(await at('a', 'tcp', address, 80)).toBe(greeting);
    expect(await at('a', 'tcp', serviceOf(address), 8000)).toBe(greeting);
    expect(await at('a', 'resolve', `${address}:80`, 'peer.example')).toBe('ENOTFOUND');
  }
  expect(await at('d', 'tcp', a.address, 80)).toBe(greeting);
  expect(await at('host', 'tcp', a.address, 80)).toBe(greeting);
  expect(await report()).toEqual(before);
});

test('a peer that the nodes do not know yet is not refused at its first packet', async () => {
  await n1.update(new Map());
  expect(await at('a', 'tcp', d.address, 80, 500)).toBe('ABORT_ERR');
  expect(await at('d', 'tcp', a.address, 80, 500)).toBe('ABORT_ERR');
  expect(await report()).not.toContain(`service-a ${d.address}:80`);
  await n1.update(peers);
  expect(await at('a', 'tcp', e.address, 80)).toBe(refused);
  expect(await at('e', 'tcp', a.address, 80, 500)).toBe('ABORT_ERR');
  expect(await report()).toContain(`service-a ${e.address}:80`);
});

test('nothing leaves or enters in a cluster without policies', expectSealed);

test.each<PolicyMode>(['enforce', 'audit'])(
  'a policy that allows everything opens nothing in the mode %s',
  async (mode) => {
    const cluster = new LabCluster();
    cluster.policyMode = mode;
    const everything = { podSelector: {}, policyTypes: ['Ingress', 'Egress'], ingress: [{}], egress: [{}] };
    cluster.allPolicies = [aPolicy('x', 'all', everything)];
    await using policies = await lab.enforcer('n1');
    await policies.update(new PolicyResolver(cluster).sectionOf('n1'));
    await expectSealed();
    await policies.update(new Map());
  },
);

test('a forged address and a frame past the node cross the seal in neither direction', async () => {
  const packet = (from: string, source: string, destination: string) => ({
    from,
    source,
    destination,
    protocol: 'UDP',
    port: 80,
  });
  const forged = [packet('a', c.address, mock), packet('c', b.address, a.address), packet('c', d.address, a.address)];
  const ids = [...(await lab.send([...forged, packet('outside', b.address, a.address)]))];
  lab.sysctl('host', 'bridge/bridge-nf-call-iptables', 0);
  for (const [from, to] of [
    [b, c],
    [c, b],
  ] as const) {
    lab.ip(from.uid, [
      `route add ${to.address} dev eth0`,
      `neigh replace ${to.address} lladdr ${macOf(to.address)} dev eth0`,
    ]);
    ids.push(...(await lab.send([packet(from.uid, from.address, to.address)])));
  }
  const [control = 0] = await lab.send([packet('a', a.address, b.address)]);
  await expect.poll(() => lab.arrived().has(control)).toBe(true);
  expect(lab.arrived().intersection(new Set(ids))).toEqual(new Set());
});

test('tables that another program has deleted are restored', async () => {
  await lab.nft.deleteTable(sealTableName({ clusterId: 'lab', nodeName: 'n1' }));
  n1.verify(await lab.nft.tables());
  await n1.admit('a', { metadata: a });
  await expectSealed();
});

test('a pod stays sealed between two agents, also if its namespace was deleted meanwhile', async () => {
  await n1[Symbol.asyncDispose]();
  await expectSealed();
  expect(await at('a', 'tcp', mock, 2525)).toBe(refused);
  hasNamespace = false;
  n1 = await startAgent('n1');
  expect(n1.dnsClientAt(a.address)?.namespace).toBe('x');
  expect(await report()).toEqual(expect.arrayContaining(['service-a smtp.example:587', `service-a ${mock}:2525`]));
  expect(await at('a', 'tcp', d.address, 80)).toBe(greeting);
  await n1.update(new Map());
  await expectSealed();
  hasNamespace = true;
});

test('the report names the service of an ended pod whose address has passed on, and the last pod takes the tables along', async () => {
  expect(await at('d', 'tcp', mock, 5432)).toBe(refused);
  sandboxes = sandboxes.map((each) => (each.id === 'd' ? { ...each, id: 'successor', service: 'web' } : each));
  const [before, after] = [vethName('d'), vethName('successor')];
  lab.ip('host', [`link set ${before} down`, `link set ${before} name ${after}`, `link set ${after} up`]);
  await n2.admit('successor', { metadata: d });
  expect(await at('d', 'tcp', mock, 443)).toBe(refused);
  sandboxes = [];
  for (const enforcer of [n1, n2]) await enforcer.update(new Map());
  expect(await report(n2)).toEqual([`service-d ${mock}:5432`, `web ${mock}:443`]);
  expect(n2.heldAddresses()).toContain(d.address);
  expect(await lab.commands.run('nft', ['list', 'tables'])).not.toContain('berth-seal');
});
