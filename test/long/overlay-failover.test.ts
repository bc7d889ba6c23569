import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { PoolAddress } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NamespaceLab } from '../../packages/node-agent/test/overlay/namespace-lab.ts';
import {
  cut,
  natRules,
  openThreeSites,
  rotateKeys,
  serviceOf,
  streamDuring,
  untilPaths,
} from '../../packages/node-agent/test/overlay/three-sites.ts';
import { aligned } from '../system/support/measured-times.ts';
import { elapsed } from '../system/support/waiting.ts';

// Checks that connections survive each event, and prints the figures of docs/reference/overlay.md.
const lab = new NamespaceLab();
const gaps: string[][] = [['event', 'longest gap, UDP', 'TCP']];
const costs: string[][] = [];
let natAddress = '10.201.3.1';
const setFaults = (forward: readonly string[] = [], bridge: readonly string[] = []) =>
  lab.setRouterRules({ nat: natRules(natAddress).nat, forward: [...forward, ...natRules().forward], bridge });

async function measure(event: string, from: string, to: string, cause: () => Promise<unknown>): Promise<void> {
  const { udpGapMs, tcpGapMs } = await streamDuring(lab, from, to, cause);
  gaps.push([event, `${udpGapMs} ms`, `${tcpGapMs} ms`]);
}

/** The CPU time of processes and their finished children. Kernel work for a packet counts for the process that it interrupts. */
function cpuSeconds(pids: readonly unknown[]): number {
  const ticks = pids.flatMap(
    (pid) => readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ').slice(11, 15) ?? [],
  );
  return ticks.reduce((sum, each) => sum + Number(each), 0) / 100;
}

async function pidsOn(...places: readonly string[]): Promise<readonly string[]> {
  const listings = await Promise.all(places.map((place) => lab.shell(place, 'ip netns pids $(ip netns identify)')));
  const alive = new Set(readdirSync('/proc'));
  const isLasting = (pid: string) => /^(?:wireguard|node|MainThread)/.test(readFileSync(`/proc/${pid}/comm`, 'utf8'));
  return listings.flatMap((listing) => listing.split('\n')).filter((pid) => alive.has(pid) && isLasting(pid));
}

async function measureUpload(path: string, to: string, megabytes: number): Promise<void> {
  const pids = await pidsOn('a1', 'a1-pod', to, `${to}-pod`);
  const before = cpuSeconds(pids);
  await lab.node('a1').pod.upload(lab.node(to).podIp, megabytes);
  costs.push([`CPU per GB, ${path}`, `${(((cpuSeconds(pids) - before) * 1000) / megabytes).toFixed(2)} s`]);
}

beforeAll(() => openThreeSites(lab));
afterAll(async () => {
  await lab[Symbol.asyncDispose]();
  process.stdout.write(
    `\n${aligned(gaps)}\n\n${aligned(costs)}\nload average: ${readFileSync('/proc/loadavg', 'utf8')}`,
  );
});

test('idle cost', async () => {
  // Probes to idle peers are thinned out before the measurement begins.
  const [untilIdleMs, measuredMs] = [11_000, 20_000];
  await sleep(untilIdleMs);
  const pids = await pidsOn('a2');
  const before = cpuSeconds(pids);
  await sleep(measuredMs);
  costs.push(['idle node with three peers', `${((cpuSeconds(pids) - before) * 5).toFixed(2)}% of a core`]);
});

test('cost per byte', async () => {
  await measureUpload('plain route', 'a2', 2000);
  await setFaults([], ['ip saddr 10.244.0.0/16 drop']);
  await untilPaths(lab, 'a1', 'a2', 'vxlan');
  await measureUpload('VXLAN', 'a2', 2000);
  await setFaults();
  await measureUpload('wireguard-go', 'b1', 50);
  await untilPaths(lab, 'a1', 'a2', 'plain');
});

test('a pool address moves', async () => {
  const address = '10.201.1.240';
  const client = await lab.addClient('client', 1, 200);
  const candidates = ['a1', 'a2'].map((name) => ({ name, address: lab.node(name).address }));
  const serve = (entry: PoolAddress) => lab.serve([serviceOf(lab.node('b1'), [address])], new Map([[address, entry]]));
  await serve({ family: 'IPv4', pool: 'lab', candidates });
  await expect.poll(() => client.sourceSeenBy(address, 80)).toBe(lab.node('a1').gateway);
  await lab.shell('router', 'ip link set to-a1 nomaster');
  const pingUntilAnswered = `until busybox timeout 0.1 busybox ping -c 1 ${address}; do :; done >/dev/null 2>&1`;
  costs.push([
    'holder of a pool address is cut off',
    `${Math.round(await elapsed(() => lab.shell('client', pingUntilAnswered)))} ms`,
  ]);
  await expect.poll(() => client.sourceSeenBy(address, 80)).toBe(lab.node('a2').gateway);
  await lab.shell('router', 'ip link set to-a1 master site1');
  await lab.serve([]);
  await untilPaths(lab, 'a1', 'c1', 'wireguard');
});

test('all keys of a node are replaced', async () => {
  await measure('keys are rotated', 'a2', 'c1', () => rotateKeys(lab, 'c1', 'now'));
});

test('the agent restarts', async () => {
  await measure('agent is killed and started', 'a2', 'c1', async () => {
    await lab.killAgent('a2');
    await lab.startAgent('a2');
    await untilPaths(lab, 'a2', 'c1', 'wireguard');
  });
});

test('a tunnel restarts, and the NAT address changes', async () => {
  const restart = () => lab.shell('b1', `ip link delete dev ${lab.node('b1').names.devices.mesh}`);
  await measure('tunnel of a public node is deleted', 'b1', 'c1', restart);
  await untilPaths(lab, 'b1', 'c1', 'wireguard');
  await measure('site behind NAT gets a new address', 'a2', 'c1', async () => {
    natAddress = '10.201.3.99';
    await setFaults();
    await lab.shell('router', 'conntrack --flush');
  });
  await untilPaths(lab, 'a2', 'c1', 'wireguard');
});

test('paths are cut while no server is reachable', async () => {
  lab.stopServers();
  const a2 = lab.node('a2').address;
  const directCut = [`ip saddr ${a2} oifname "site3" drop`, `ip daddr ${a2} iifname "site3" drop`];
  await measure('direct path is cut', 'a2', 'c1', async () => {
    await setFaults(directCut);
    await untilPaths(lab, 'a2', 'c1', 'relay a1');
  });
  await measure('relay in use fails', 'a2', 'c1', async () => {
    await lab.shell('router', 'ip link set to-a1 nomaster');
    await untilPaths(lab, 'a2', 'c1', 'relay b1');
  });
  await lab.shell('router', 'ip link set to-a1 master site1');
  await setFaults();
  await untilPaths(lab, 'a2', 'c1', 'wireguard');
  await measure('direct path is cut one way', 'a2', 'c1', async () => {
    await setFaults([cut(1, 3)]);
    await untilPaths(lab, 'a2', 'c1', 'relay b1');
  });
});
