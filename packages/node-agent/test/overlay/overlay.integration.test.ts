// Requires: root, ip, nft, conntrack, wg, wireguard-go, tcpdump

import { until } from '@berth/testing';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { NamespaceLab } from './namespace-lab.ts';
import { cut, natRules, openThreeSites, serviceOf, streamDuring, untilPaths } from './three-sites.ts';

describe('three sites, one behind NAT, and a router without routes to pods', () => {
  const lab = new NamespaceLab();
  const withFaults = (...forward: string[]) =>
    lab.setRouterRules({ ...natRules(), forward: [...forward, ...natRules().forward] });
  beforeAll(() => openThreeSites(lab));
  afterAll(() => lab[Symbol.asyncDispose]());

  test('every pod reaches every pod, the Service and a private node address, with its own address as the source', async () => {
    const host = await lab.startProgram('c1');
    for (const from of lab.nodes.values()) {
      const targets = [...[...lab.nodes.values()].map(({ podIp }) => podIp), lab.node('c1').address];
      for (const target of targets) await expect.poll(() => from.pod.sourceSeenBy(target)).toBe(from.podIp);
      if (from.name !== 'c1') expect(await from.pod.sourceSeenBy('10.96.0.10', 80)).toBe(from.podIp);
    }
    expect(await host.sourceSeenBy(lab.node('b1').podIp)).toBe(lab.node('c1').gateway);
  });

  test("a node's processes reach a pod in another site by cluster IP and by node port at 127.0.0.1", async () => {
    const host = await lab.startProgram('a2');
    expect(await host.sourceSeenBy('10.96.0.10', 80)).toBe(lab.node('a2').gateway);
    expect(await host.sourceSeenBy('127.0.0.1', 30_080)).toBe(lab.node('a2').gateway);
  });

  test('only the node behind NAT reports that it is', async () => {
    const behindNat = () =>
      [...lab.nodes.values()].filter(({ entry }) => entry.facts?.isBehindNat).map(({ name }) => name);
    await expect.poll(behindNat).toEqual(['c1']);
  });

  test('a node is avoided when it is cut off, but not when its agent is stopped or the observer was stalled', async () => {
    const reports = async (name: string) => (await lab.node(name).agent?.calls.unreachable()) ?? [];
    const untilAvoided = (name: string, expected: readonly string[]) =>
      expect.poll(async () => (await reports(name)).at(-1)).toEqual(expected);
    await Promise.all([untilAvoided('a1', []), untilAvoided('a2', [])]);
    const earlier = (await reports('a2')).length;
    await lab.killAgent('b1');
    const stalled = lab.node('a2').agent?.child;
    stalled?.kill('SIGSTOP');
    try {
      await withFaults(cut(3, 1), cut(3, 2));
      await untilAvoided('a1', ['c1']);
    } finally {
      stalled?.kill('SIGCONT');
    }
    await untilAvoided('a2', ['c1']);
    await lab.startAgent('b1');
    await withFaults();
    await untilAvoided('a2', []);
    expect(new Set((await reports('a2')).slice(earlier).flat())).toEqual(new Set(['c1']));
    for (const name of ['a1', 'a2', 'b1']) await untilPaths(lab, name, 'c1', 'wireguard');
  });

  test('a link that drops pod addresses moves its pair to VXLAN', async () => {
    await streamDuring(lab, 'a1', 'a2', async () => {
      await lab.setRouterRules({ ...natRules(), bridge: ['ip saddr 10.244.0.0/16 drop'] });
      await untilPaths(lab, 'a1', 'a2', 'vxlan');
    });
    expect(await lab.peerStatus('a1', 'a2')).toMatchObject({ encrypted: false, mtu: 1450 });
  });

  test('after a one-way cut, pods and a node port client keep their connections through a relay with a smaller MTU', async () => {
    const client = await lab.addClient('client', 1, 200);
    const stream = await client.startStream(lab.node('a2').address, 30_081);
    await streamDuring(lab, 'a2', 'c1', async () => {
      await withFaults(cut(1, 3), 'oifname "site3" ip length > 1400 drop');
      await untilPaths(lab, 'a2', 'c1', 'relay b1');
    });
    // These two reach that relay over different links, because a1 is itself the other relay.
    await untilPaths(lab, 'a1', 'c1', 'relay b1');
    expect(await client.stopStream(stream)).toMatchObject({ error: undefined });
    await expect.poll(async () => (await lab.peerStatus('a2', 'c1'))?.mtu).toBe(1328);
    await lab.node('a2').pod.upload(lab.node('c1').podIp, 1);
  });

  test('a restarted agent keeps the relayed path, and returns to the direct one after the cut has healed', async () => {
    await streamDuring(lab, 'a2', 'c1', async () => {
      await lab.killAgent('a2');
      await expect.poll(() => lab.peerStatus('c1', 'a2')).toMatchObject({ path: 'relay', reachable: false });
      expect(await lab.node('c1').pod.sourceSeenBy(lab.node('a2').podIp)).toBe(lab.node('c1').podIp);
      await lab.startAgent('a2');
      await untilPaths(lab, 'a2', 'c1', 'relay b1');
      await withFaults();
      await untilPaths(lab, 'a2', 'c1', 'wireguard');
    });
  });

  test('a deleted tunnel is created again, and finds the node behind NAT at its remembered endpoint', async () => {
    await streamDuring(lab, 'b1', 'c1', () =>
      lab.shell('b1', `ip link delete dev ${lab.node('b1').names.devices.mesh}`),
    );
    await untilPaths(lab, 'b1', 'c1', 'wireguard');
  });

  test('without its routing rules, a node drops traffic to other sites instead of sending it in clear text', async () => {
    await lab.killAgent('b1');
    await withFaults('iifname "site2" ip daddr 10.244.0.0/16 counter');
    await lab.shell('router', `ip route add ${lab.node('a2').podCidr} via ${lab.node('a2').address}`);
    await lab.shell('b1', 'ip rule delete priority 4193');
    expect(await lab.node('b1').pod.sourceSeenBy(lab.node('a2').podIp)).toBe('ETIMEDOUT');
    expect(await lab.shell('router', 'nft list table ip lab')).toContain('counter packets 0 ');
    await lab.startAgent('b1');
    await expect.poll(() => lab.node('b1').pod.sourceSeenBy(lab.node('a2').podIp)).toBe(lab.node('b1').podIp);
  });

  test('cleanup leaves no device, route, rule or table', async () => {
    await lab.node('a1').agent?.calls.remove();
    const left = await lab.shell(
      'a1',
      'ip -br link; ip rule; ip route show table all proto 190; nft list tables; iptables -S',
    );
    expect(left).not.toMatch(/^bo[0-9a-f]{8}|^419\d:|table 19\d{8}|berth-overlay/m);
  });
});

describe('a cluster with plain routes between sites', () => {
  const lab = new NamespaceLab();
  beforeAll(async () => {
    lab.settings = { ...lab.settings, overlay: 'off' };
    await lab.open({ a1: 1, b1: 2, old: 3 });
    for (const { podCidr, address } of lab.nodes.values())
      await lab.shell('router', `ip route add ${podCidr} via ${address}`);
    await Promise.all([...lab.nodes.keys()].map((name) => lab.startAgent(name)));
    await lab.serve([serviceOf(lab.node('b1'))]);
    await until(() => [...lab.nodes.values()].every(({ entry }) => entry.facts !== undefined));
    await lab.killAgent('old');
    const { facts, ...entry } = lab.node('old').entry;
    lab.node('old').entry = { ...entry, facts: { ...facts, sharesNetwork: true } as NonNullable<typeof facts> };
  });
  afterAll(() => lab[Symbol.asyncDispose]());

  test('switching the overlay on keeps the connections to pods, node ports, node addresses and a node outside the overlay', async () => {
    const [a1, b1, old] = [lab.node('a1'), lab.node('b1'), lab.node('old')];
    const client = await lab.addClient('client', 1, 200);
    await lab.startProgram('b1');
    const streams = [
      [a1.pod, await a1.pod.startStream(b1.podIp)],
      [a1.pod, await a1.pod.startStream(b1.address)],
      [a1.pod, await a1.pod.startStream(old.podIp)],
      [client, await client.startStream(a1.address, 30_081)],
    ] as const;
    lab.settings = { ...lab.settings, overlay: 'on' };
    await untilPaths(lab, 'a1', 'b1', 'wireguard');
    await expect.poll(() => a1.pod.sourceSeenBy(b1.address)).toBe(a1.podIp);
    for (const [owner, stream] of streams) expect(await owner.stopStream(stream)).toMatchObject({ error: undefined });
    expect(await lab.peerStatus('a1', 'old')).toMatchObject({
      path: 'plain',
      note: 'old shares its network namespace with other nodes',
    });
  });

  test('an agent without wg says so once, and keeps its plain routes', async () => {
    const old = lab.node('old');
    const { facts: _facts, ...entry } = old.entry;
    old.entry = entry;
    await lab.startAgent('old', { LAB_MISSING_PROGRAM: 'wg' });
    await expect
      .poll(async () => (await old.agent?.calls.status())?.problems)
      .toEqual([
        'the program wg is missing, so pods in other sites cannot be reached: install the package wireguard-tools',
      ]);
    expect(await lab.peerStatus('a1', 'old')).toMatchObject({ path: 'plain', encrypted: false });
    expect(await lab.node('a1').pod.sourceSeenBy(old.podIp)).toBe(lab.node('a1').podIp);
  });

  test('switching the overlay off restores the plain routes', async () => {
    await streamDuring(lab, 'a1', 'b1', async () => {
      lab.settings = { ...lab.settings, overlay: 'off' };
      for (const name of ['a1', 'b1']) await expect.poll(() => lab.shell(name, 'ip -br link')).not.toMatch(/^bo/m);
    });
  });
});
