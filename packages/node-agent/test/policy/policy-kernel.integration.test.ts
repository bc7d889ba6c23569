// Requires: root, ip, nft, conntrack

import type { NetworkPolicy } from '@berth/api';
import {
  type ConnectionEnd,
  type PolicyConnection,
  PolicyResolver,
  policyDirections,
  policyVerdict,
} from '@berth/api/network-policy';
import { dice, FakeWorld, until } from '@berth/testing';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { policyTableName } from '../../src/network/interface-names.ts';
import { macOf } from '../../src/network/node-bridge.ts';
import { addressHoldMs } from '../../src/policy/address-holds.ts';
import type { PolicyEnforcer } from '../../src/policy/policy-enforcer.ts';
import { aPolicy, blocks, LabCluster, RandomObjects } from './policy-clusters.ts';
import {
  gatewayOfNode,
  type LabPacket,
  labNodes,
  labPods,
  outsideAddresses,
  PolicyLab,
  serviceOf,
} from './policy-lab.ts';

const [a, b, c, d] = labPods;
const seed = Number(process.env['PROPERTY_SEED'] ?? 1);

let lab: PolicyLab;
let cluster: LabCluster;
let n1: PolicyEnforcer;
let n2: PolicyEnforcer;

async function publish(resolver = new PolicyResolver(cluster)): Promise<void> {
  await Promise.all([n1.update(resolver.sectionOf('n1')), n2.update(resolver.sectionOf('n2'))]);
}

function apply(...policies: readonly NetworkPolicy[]): Promise<void> {
  cluster.allPolicies = policies;
  return publish();
}

function packet(
  from: { uid: string; address: string },
  to: { address: string },
  more: Partial<LabPacket> = {},
): LabPacket {
  return { from: from.uid, source: from.address, destination: to.address, protocol: 'UDP', port: 80, ...more };
}

/** A denied packet never arrives, so only an expected arrival is waited for. */
async function expectArrival(sent: LabPacket, place: string, arrives: boolean): Promise<void> {
  const [id = 0] = await lab.send([sent]);
  await expect.poll(() => lab.arrived([place]).has(id), { timeout: 20_000 }).toBe(arrives);
}

const only = (target: string, ...clients: readonly string[]): NetworkPolicy =>
  aPolicy('x', `to-${target}`, {
    podSelector: { matchLabels: { name: target } },
    ingress: clients.map((name) => ({ from: [{ podSelector: { matchLabels: { name } } }] })),
  });

/** A random packet, and the connection that it opens after address translation. */
function randomConnection(random: RandomObjects): { sent: LabPacket; connection: PolicyConnection } {
  const podEnd = (pod = random.oneOf(cluster.pods)) =>
    ({ kind: 'pod', address: pod.address, pod, namespaceLabels: cluster.namespaceLabels(pod.namespace) }) as const;
  const own = podEnd();
  const { nodeName } = own.pod;
  const other = random.oneOf<ConnectionEnd>([
    ...cluster.pods.map((pod) => podEnd(pod)),
    { kind: 'node', address: gatewayOfNode(nodeName), nodeName },
    { kind: 'address', address: random.oneOf(outsideAddresses) },
  ]);
  const [source, destination] = random.oneOf<readonly [ConnectionEnd, ConnectionEnd]>([
    [own, other],
    [other, own],
  ]);
  const isSelf = source.address === destination.address;
  const usesService =
    destination.kind === 'pod' && source.kind !== 'node' && (isSelf || random.oneOf([true, false, false]));
  const protocol = random.oneOf(['TCP', 'TCP', 'UDP', 'SCTP', ...(usesService ? [] : ['ICMP'])]);
  const port = usesService ? 80 : protocol === 'ICMP' ? 0 : random.oneOf([53, 79, 80, 81, 82, 90, 300, 301]);
  const from = source.kind === 'pod' ? source.pod.uid : source.kind === 'node' ? 'host' : 'outside';
  const target = usesService
    ? { destination: serviceOf(destination.address), port: 8000 }
    : { destination: destination.address, port };
  return {
    sent: { from, source: source.address, protocol, ...target },
    connection: { source, destination, protocol, port },
  };
}

describe('network policies in the kernel', () => {
  beforeAll(async () => {
    lab = new PolicyLab();
    await lab.open();
  });
  afterAll(() => lab[Symbol.dispose]());
  beforeEach(async () => {
    cluster = new LabCluster();
    [n1, n2] = [await lab.enforcer('n1'), await lab.enforcer('n2')];
    await publish();
  });
  afterEach(async () => {
    for (const enforcer of [n1, n2]) await enforcer[Symbol.asyncDispose]();
  });

  test('10,000 blocks are enforced, and a policy over the limit closes only its own pods', async () => {
    const allowing = (target: string, count: number): NetworkPolicy => {
      const cidrs = Array.from({ length: count }, (_, at) => `11.${at >> 8}.${at % 256}.0/25`);
      const from = [...cidrs, `${c.address}/32`].map((cidr) => ({ ipBlock: { cidr } }));
      return aPolicy('x', target, { podSelector: { matchLabels: { name: target } }, ingress: [{ from }] });
    };
    cluster.pods = cluster.pods.map((pod) => ({ ...pod, namespace: 'x' }));
    await apply(allowing(a.uid, 50_000), allowing(b.uid, 10_000));
    const ids = await lab.send([packet(c, a), packet(d, b)]);
    await expectArrival(packet(c, b), b.uid, true);
    const arrived = lab.arrived([a.uid, b.uid]);
    expect(ids.filter((id) => arrived.has(id))).toEqual([]);
  });

  test(`the kernel agrees with the evaluator on random policies and packets (seed ${seed})`, async () => {
    const random = new RandomObjects(dice(seed));
    let resolver = new PolicyResolver(cluster);
    const cases: { id: number; isAllowed: boolean; describe: () => string }[] = [];
    for (let round = 0; round < 54; round += 1) {
      if (round % 11 === 0) lab.sysctl('host', 'bridge/bridge-nf-call-iptables', round % 2);
      if (round % 3 === 2) {
        // Only the nodes that the resolver names get a new section.
        const before = random.oneOf(cluster.pods);
        const after = random.pod(before);
        cluster.pods = cluster.pods.map((pod) => (pod === before ? after : pod));
        for (const name of resolver.podChanged([before, after]))
          await (name === 'n1' ? n1 : n2).update(resolver.sectionOf(name));
      } else {
        cluster.pods = cluster.pods.map((pod) => random.pod(pod));
        cluster.labelsOfNamespaces = { x: random.labels(), y: random.labels() };
        cluster.allPolicies = Array.from({ length: random.oneOf([1, 3, 4, 6]) }, (_, index) =>
          random.policy(`p${index}`),
        );
        // Among other rules, the exact bounds of a block rarely decide, so each block also gets a round of its own.
        const ipBlock = round % 3 === 0 ? blocks[round / 3] : undefined;
        if (ipBlock !== undefined)
          cluster.allPolicies = [aPolicy('x', 'block', { podSelector: {}, ingress: [{ from: [{ ipBlock }] }] })];
        resolver = new PolicyResolver(cluster);
        await publish(resolver);
      }
      const policies = cluster.allPolicies;
      const drawn = Array.from({ length: 300 }, () => randomConnection(random));
      const ids = await lab.send(drawn.map(({ sent }) => sent));
      for (const [index, { sent, connection }] of drawn.entries()) {
        const isAllowed = policyDirections.every(
          (direction) => policyVerdict(policies, connection, direction).kind !== 'denied',
        );
        cases.push({
          id: ids[index] ?? 0,
          isAllowed,
          describe: () => JSON.stringify({ round, isAllowed, sent, connection, policies }),
        });
      }
    }
    const disagreements = () => {
      const arrived = lab.arrived();
      return cases.filter(({ id, isAllowed }) => arrived.has(id) !== isAllowed);
    };
    await expect
      .poll(
        () =>
          disagreements()
            .slice(0, 2)
            .map((found) => found.describe()),
        { timeout: 10_000, interval: 500 },
      )
      .toEqual([]);
    const allowedShare = cases.filter(({ isAllowed }) => isAllowed).length / cases.length;
    expect(allowedShare).toBeGreaterThan(0.3);
    expect(allowedShare).toBeLessThan(0.9);
  });

  test('replies pass, and a changed policy stops an open stream in both directions', async () => {
    await apply(only('a'), only('d', 'a'));
    const request = packet(a, d, { sourcePort: 500 });
    const reply = packet(d, a, { sourcePort: 80, port: 500 });
    await expectArrival(request, 'd', true);
    await expectArrival(reply, 'a', true);
    await apply(only('d'));
    await expectArrival(reply, 'a', false);
    await expectArrival(request, 'd', false);
  });

  describe.each([0, 1])('with bridge-nf-call-iptables=%i', (setting) => {
    beforeEach(() => lab.sysctl('host', 'bridge/bridge-nf-call-iptables', setting));

    test('a pod cannot use the address of an allowed pod, also on a node without isolated pods', async () => {
      const forged = packet(c, d, { source: a.address });
      await expectArrival(forged, 'd', true);
      await apply(only('d', 'a'));
      await expectArrival(forged, 'd', false);
      await expectArrival(packet(a, d), 'd', true);
      expect((await n1.counters()).spoofedFrames).toBeGreaterThan(0);
    });

    test('an outside machine cannot use the address of an allowed pod of the same node', async () => {
      const forged = packet({ uid: 'outside', address: a.address }, b);
      await expectArrival(forged, 'b', true);
      await apply(only('b', 'a'));
      await expectArrival(forged, 'b', false);
    });

    test('a pod cannot send frames directly to its neighbor', async () => {
      lab.ip('c', [
        `route add ${b.address} dev eth0`,
        `neighbor replace ${b.address} lladdr ${macOf(b.address)} dev eth0`,
      ]);
      using _undo = { [Symbol.dispose]: () => lab.ip('c', [`route delete ${b.address} dev eth0`]) };
      await expectArrival(packet(c, b), 'b', true);
      await apply(only('b', 'a'));
      await expectArrival(packet(c, b), 'b', false);
    });

    test("a pod cannot receive its neighbor's packets by taking its MAC address", async () => {
      await apply(only('b', 'a'));
      const gateway = gatewayOfNode('n1');
      const setMac = (mac: string) =>
        lab.ip('c', [`link set eth0 address ${mac}`, `neighbor replace ${gateway} lladdr ${macOf(gateway)} dev eth0`]);
      await expectArrival(packet(a, b), 'b', true);
      setMac(macOf(b.address));
      using _undo = { [Symbol.dispose]: () => setMac(macOf(c.address)) };
      await expectArrival(packet(c, d), 'd', false);
      await expectArrival(packet(a, b), 'b', true);
    });
  });

  test('a new sandbox is admitted only after the kernel has its rules', async () => {
    await n1[Symbol.asyncDispose]();
    let pods = labPods.filter((pod) => pod !== b);
    n1 = await lab.enforcer('n1', { pods: () => pods });
    const all = cluster.pods;
    cluster.pods = all.filter(({ uid }) => uid !== 'b');
    await apply(only('b', 'a'));
    pods = [...labPods];
    let isAdmitted = false;
    const admitted = n1.admit('b').then(() => {
      isAdmitted = true;
    });
    await publish();
    await expectArrival(packet(a, b), 'b', false);
    expect(isAdmitted).toBe(false);
    cluster.pods = all;
    const published = publish();
    await admitted;
    await expectArrival(packet(a, b), 'b', true);
    await expectArrival(packet(c, b), 'b', false);
    await published;
  });

  test('a restarted agent keeps the rules and admits no sandbox until it knows the policies', async () => {
    await apply(only('b', 'a'));
    await n1[Symbol.asyncDispose]();
    const world = new FakeWorld();
    n1 = await lab.enforcer('n1', { world });
    n1.containersChanged();
    const outcome = n1.admit('b').then(() => 'admitted', String);
    await expectArrival(packet(c, b), 'b', false);
    await expectArrival(packet(a, b), 'b', true);
    await world.advance(20_000);
    expect(await outcome).toContain("the pod's network policies are not applied: no server has sent them");
  });

  test('an agent that finds no rules and has no server admits sandboxes', async () => {
    await n1[Symbol.asyncDispose]();
    n1 = await lab.enforcer('n1');
    await expect(n1.admit('b')).resolves.toBeUndefined();
  });

  test('a pod that is force-deleted stays isolated while it still runs', async () => {
    await apply(only('b', 'a'));
    cluster.pods = cluster.pods.filter(({ uid }) => uid !== 'b' && uid !== 'c');
    await publish();
    await expectArrival(packet(c, b), 'b', false);
    await expectArrival(packet(c, d), 'd', true);
  });

  test("a new pod receives no replies to the connections of its address's former pod", async () => {
    await apply(only('b'));
    const reply = packet(d, b, { sourcePort: 80, port: 501 });
    await expectArrival(packet(b, d, { sourcePort: 501 }), 'd', true);
    await expectArrival(reply, 'b', true);
    await n1.admit('b');
    await expectArrival(reply, 'b', false);
  });

  test('an address is held while the servers list it and for a time after that, also across a restart', async () => {
    await n1[Symbol.asyncDispose]();
    const world = new FakeWorld();
    const options = { world, pods: () => labPods.filter((pod) => pod !== a) };
    n1 = await lab.enforcer('n1', options);
    await apply(only('d', 'a'));
    await world.advance(2 * addressHoldMs);
    expect(n1.heldAddresses()).toContain(a.address);
    cluster.pods = cluster.pods.filter(({ uid }) => uid !== 'a');
    await publish();
    await n1[Symbol.asyncDispose]();
    n1 = await lab.enforcer('n1', options);
    await publish();
    await world.advance(addressHoldMs - 1);
    expect(n1.heldAddresses()).toContain(a.address);
    await world.advance(1);
    expect(n1.heldAddresses()).not.toContain(a.address);
  });

  test.each(['ip', 'bridge'] as const)('a deleted %s table is restored', async (family) => {
    await apply(only('b', 'a'));
    await lab.nft.deleteTable(policyTableName({ clusterId: 'lab', nodeName: 'n1' }), family);
    n1.verify(await lab.nft.tables());
    await until(
      async () =>
        (await lab.commands.run('nft', ['list', 'tables', family])).match(/berth-policy/g)?.length === labNodes.length,
    );
    await expectArrival(packet(c, b), 'b', false);
  });

  test('audit mode drops nothing, and records what it would deny', async () => {
    cluster.policyMode = 'audit';
    await apply(only('b', 'a'));
    await expectArrival(packet(c, b, { protocol: 'TCP', port: 5432 }), 'b', true);
    await expectArrival(packet(c, b, { protocol: 'ICMP' }), 'b', true);
    await expectArrival(packet(a, b), 'b', true);
    await expectArrival(packet(c, d, { source: a.address }), 'd', true);
    const counters = await n1.counters();
    expect(counters.denied).toEqual([{ namespace: 'x', direction: 'ingress', packets: 2 }]);
    expect(counters.spoofedFrames).toBeGreaterThan(0);
    const flow = {
      direction: 'ingress',
      source: c.address,
      destination: b.address,
      packets: 1,
      secondsAgo: expect.any(Number),
    };
    expect((await n1.state()).denied).toEqual({
      x: [
        { ...flow, protocol: 'TCP', port: 5432 },
        { ...flow, protocol: 'ICMP', port: 0 },
      ],
    });
  });

  test('without policies there is no table, and starting a pod runs no program', async () => {
    await apply(only('b'));
    await apply();
    expect(await lab.commands.run('nft', ['list', 'tables'])).not.toContain('berth-policy');
    const tables = await lab.nft.tables();
    lab.commands.programs.length = 0;
    n1.containersChanged();
    await n1.admit('new');
    n1.verify(tables);
    await n1.counters();
    expect(lab.commands.programs).toEqual([]);
    expect(n1.heldAddresses()).toEqual([]);
  });
});
