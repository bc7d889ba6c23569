// Requires: root, ip, nft, conntrack, wg, wireguard-go, arping

import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { PoolAddress } from '@berth/api';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { PodCalls } from './lab-pod.ts';
import { NamespaceLab } from './namespace-lab.ts';
import { serviceOf } from './three-sites.ts';

const address = '10.201.1.240';

describe('a pool address on a link with three nodes, without the overlay', () => {
  const lab = new NamespaceLab();
  let client: PodCalls;
  const serve = (names: readonly string[], more: Partial<PoolAddress> = {}) => {
    const candidates = names.map((name) => ({ name, address: lab.node(name).address }));
    const entry: PoolAddress = { family: 'IPv4', pool: 'office', candidates, ...more };
    return lab.serve([serviceOf(lab.node('n3'), [address])], new Map(names.length === 0 ? [] : [[address, entry]]));
  };
  const holders = async (): Promise<readonly string[]> => {
    const names = [...lab.nodes.keys()];
    const listings = await Promise.all(names.map((name) => lab.shell(name, 'ip -br address')));
    return names.filter((_name, index) => listings[index]?.includes(address));
  };
  const macOf = async (name: string) => (await lab.shell(name, 'cat /sys/class/net/eth0/address')).trim();

  beforeAll(async () => {
    lab.settings = { ...lab.settings, overlay: 'off' };
    await lab.open({ n1: 1, n2: 1, n3: 1 });
    client = await lab.addClient('client', 1, 200);
    await Promise.all([...lab.nodes.keys()].map((name) => lab.startAgent(name)));
  });
  afterAll(() => lab[Symbol.asyncDispose]());

  test("one candidate holds it and serves the Service's port, but not the ports of its own programs", async () => {
    await lab.startProgram('n1');
    await serve(['n1']);
    await expect.poll(() => client.sourceSeenBy(address, 80)).toBe(lab.node('n1').address);
    await serve(['n1', 'n2']);
    expect(await holders()).toEqual(['n1']);
    expect(await client.sourceSeenBy(lab.node('n1').address, 8080)).toBe('10.201.1.200');
    expect(await client.sourceSeenBy(address, 8080)).toBe('ECONNREFUSED');
  });

  test("it moves when its node is cut off, and the new holder announces it by ARP and runs the pool's command", async () => {
    const { dataDir } = lab.node('n2');
    await serve(['n1', 'n2'], { command: 'move' });
    await lab.shell('router', 'ip link set to-n1 nomaster');
    await expect.poll(holders).toEqual(['n1', 'n2']);
    // The client has sent nothing since the move.
    await expect.poll(() => lab.shell('client', `ip neighbor show ${address}`)).toContain(await macOf('n2'));
    expect(await client.sourceSeenBy(address, 80)).toBe(lab.node('n2').address);
    const problems = async () => (await lab.node('n2').agent?.calls.status())?.problems;
    await expect.poll(problems).toEqual([expect.stringContaining(`cannot announce ${address} with the command move`)]);
    await writeFile(join(dataDir, 'move'), '#!/bin/sh\necho "$@" >"$0.out"\n', { mode: 0o755 });
    await expect.poll(() => readFile(join(dataDir, 'move.out'), 'utf8')).toBe(`${address} n2\n`);
    await expect.poll(problems).toEqual([]);
  });

  test('when the first holder returns, one of the two gives the address up, and clients follow', async () => {
    await lab.shell('router', 'ip link set to-n1 master site1');
    await expect.poll(holders).toEqual(['n1']);
    await expect.poll(() => lab.shell('client', `ip neighbor show ${address}`)).toContain(await macOf('n1'));
  });

  test('the kernel removes the address of a killed agent, and a removed Service leaves none', async () => {
    await lab.killAgent('n1');
    await expect.poll(holders).toEqual(['n2']);
    await serve([]);
    await expect.poll(holders).toEqual([]);
  });

  test('a node that runs from its disk holds an address only while no other machine has it, and runs no command', async () => {
    const calls = lab.node('n2').agent?.calls;
    const problems = async () => (await calls?.status())?.problems;
    const offer = (more: Partial<PoolAddress> = {}) => {
      const candidates = [{ name: 'n2', address: lab.node('n2').address }];
      return calls?.serve([], new Map([[address, { family: 'IPv4', pool: 'office', candidates, ...more }]]));
    };
    await lab.shell('n3', `ip address add ${address}/32 dev eth0`);
    await calls?.setOffline(true);
    await offer();
    await expect.poll(problems).toEqual([expect.stringContaining('another machine on the link has it')]);
    expect(await holders()).toEqual(['n3']);
    await lab.shell('n3', `ip address delete ${address}/32 dev eth0`);
    await expect.poll(holders).toEqual(['n2']);
    await lab.shell('n3', `ip address add ${address}/32 dev eth0`);
    await expect.poll(holders).toEqual(['n3']);
    await offer({ command: 'move' });
    await expect.poll(problems).toEqual([expect.stringContaining("the pool's command would take it")]);
  });
});
