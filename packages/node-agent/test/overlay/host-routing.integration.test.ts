// Requires: root, ip, nft, socat

import { mkdir, writeFile } from 'node:fs/promises';
import { parseCidr } from '@berth/api';
import type { OverlayNode } from '@berth/api/overlay';
import { temporaryDirectory } from '@berth/testing';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { NftTool } from '../../src/network/nft-tool.ts';
import { addNodeAddress } from '../../src/network/node-bridge.ts';
import { kernelPlan } from '../../src/overlay/kernel-plan.ts';
import { type Inspection, OverlayKernel } from '../../src/overlay/overlay-kernel.ts';
import { overlayNames } from '../../src/overlay/overlay-names.ts';
import { listRouting, routingChange } from '../../src/overlay/overlay-routes.ts';
import { newOverlayState } from '../../src/overlay/overlay-state.ts';
import { overlayTopology } from '../../src/overlay/overlay-topology.ts';
import { PrivateNetwork } from '../support/private-network.ts';
import { startInNamespace } from './lab-calls.ts';
import type { PodCalls } from './lab-pod.ts';

const clusterCidr = '10.244.0.0/16';
const names = overlayNames({ clusterId: 'c', nodeName: 'n1' });
const nodes = [1, 2].map(
  (n): OverlayNode => ({
    name: `n${n}`,
    family: 'IPv4',
    address: `100.64.0.${n}`,
    podCidr: `10.244.${n}.0/24`,
    zone: 'a',
  }),
);
const plan = kernelPlan({
  ...{ names, clusterCidr, bridge: 'to-pod', underlayMtu: 1280, ownsAddress: true, relaySlots: [] },
  topology:
    overlayTopology({ nodeName: 'n1', nodes, relays: [], clusterCidr: parseCidr(clusterCidr) }) ?? expect.unreachable(),
  keys: newOverlayState(0, false).keys,
  plainPeers: new Set(),
  choiceOf: () => ({ path: 'vxlan' }),
  publicEndpointOf: () => undefined,
});
const releasedRules = [
  '4190 from 10.244.1.1 ipproto udp sport 6450 table main',
  `4190 from 10.244.1.1 ipproto udp sport 6451 table ${names.tables.vxlan}`,
  `4191 iif ${names.devices.transit} table ${names.tables.transit}`,
  '4192 fwmark 0x2000/0x2000 table main',
  `4193 to ${clusterCidr} table ${names.tables.pods}`,
  `4194 from 10.244.1.0/24 table ${names.tables.nodes}`,
]
  .map((rule) => `ip rule add priority ${rule} protocol 190`)
  .join('\n');

let stack: AsyncDisposableStack;
let network: PrivateNetwork;
let kernel: OverlayKernel;
let directory: string;
const shell = (script: string) => network.shell('n1', script);
const apply = () => kernel.apply(plan, { nowMs: 0, endpoints: {}, inspects: new Set(['routing']) });
const deviceTo = async (query: string) => / dev (\S+)/.exec(await shell(`ip route get ${query}`))?.[1];
const change = async () =>
  routingChange(names, await listRouting(network.commands('n1'), names), plan, kernel.devices.present);

// The node addresses are on a VPN with its own routing table, as with Tailscale.
beforeEach(async () => {
  stack = new AsyncDisposableStack();
  network = stack.use(new PrivateNetwork());
  directory = stack.use(await temporaryDirectory('routing')).path;
  await network.add('n1', 'n2', 'pod', 'wan');
  await network.link(['n1', '100.64.0.1/32'], ['n2', '100.64.0.2/24']);
  await network.link(['n1', '10.244.1.1/24'], ['pod', '10.244.1.2/24']);
  await network.link(['n1', '192.0.2.1/24'], ['wan']);
  await network.shell('pod', 'ip route add default via 10.244.1.1');
  await shell(`echo 1 >/proc/sys/net/ipv4/ip_forward; ip route add default via 192.0.2.254
    ip route add 100.64.0.2 dev to-n2 table 52; ip route add 10.244.2.0/24 dev to-n2 table 52
    ip rule add priority 5210 fwmark 0x80000/0xff0000 table main; ip rule add priority 5270 table 52
    nft 'add table t; add chain t c { type nat hook postrouting priority 90; }; add rule t c ip daddr != ${clusterCidr} masquerade'`);
  const commands = network.commands('n1');
  kernel = new OverlayKernel({ commands, nft: new NftTool(commands, directory), names });
  await apply();
});
afterEach(() => stack.disposeAsync());

test("masqueraded connections and the probes of the plain path follow the host's rules", async () => {
  expect(await deviceTo('100.64.0.2 mark 0x2000')).toBe('to-n2');
  expect(await deviceTo('10.244.2.1 from 10.244.1.1 ipproto udp sport 6450')).toBe('to-n2');
  const start = async (host: string) =>
    stack.adopt(
      await startInNamespace<PodCalls>(network.namespace(host), new URL('lab-pod.ts', import.meta.url)),
      (each) => each.kill(),
    );
  const [pod] = await Promise.all([start('pod'), start('n2')]);
  await expect.poll(() => pod.calls.sourceSeenBy('100.64.0.2')).toBe('100.64.0.1');
  await pod.calls.upload('100.64.0.2', 1);
});

test('the transport packets of a VPN stay out of the tunnels, with and without a mark', async () => {
  expect(await deviceTo('10.244.2.1 mark 0x80000')).toBe('to-wan');
  const send = (address: string) => shell(`echo x | socat -u - UDP4-SENDTO:${address}`);
  await expect(send('10.244.2.1:9993')).rejects.toThrow('not permitted');
  for (const address of ['10.244.2.1:53', '10.244.2.1:6451', '10.244.2.2:9993']) await send(address);
});

test('every rule has the protocol that systemd-networkd keeps, and a second pass changes nothing', async () => {
  expect((await shell('ip -details rule')).match(/^419\d:.* proto kernel/gm)).toHaveLength(plan.rules.length);
  expect(await change()).toEqual([]);
});

test('the rules of the previous release are replaced without a gap', async () => {
  const wanted = await shell('ip -details rule');
  await shell(`for n in 0 1 2 3 4 5; do while ip rule delete priority 419$n; do :; done; done\n${releasedRules}`);
  for (const line of await change()) {
    await shell(`ip ${line}`);
    expect(await deviceTo('10.244.2.2'), line).toBe(names.devices.vxlan);
    expect(await deviceTo('10.244.2.2 mark 0x2000'), line).not.toBe(names.devices.vxlan);
  }
  expect(await shell('ip -details rule')).toBe(wanted);
});

test("cleanup removes the rules of both releases, and keeps the host's", async () => {
  await shell(`${releasedRules}\nip rule add priority 4192 to 192.0.2.9 table main`);
  await kernel.remove();
  expect((await shell('ip rule')).match(/^419.*/gm)).toEqual([expect.stringContaining('192.0.2.9')]);
});

test('a strict reverse-path filter that udev sets on a tunnel is loosened again', async () => {
  const file = `/proc/sys/net/ipv4/conf/${names.devices.vxlan}/rp_filter`;
  await shell(`echo 1 >${file}`);
  await apply();
  expect(await shell(`cat ${file}`)).toBe('2');
  expect((await listRouting(network.commands('n1'), names)).filteringDevices).toEqual([]);
});

test('a bridge is created with a MAC address, which udev then leaves alone', async () => {
  await addNodeAddress(network.commands('n1'), 'br0', '192.0.2.7');
  expect(await shell('ip link show br0')).toContain('02:be:c0:00:02:07');
});

test("DNS queries go to the host's stub resolver if it listens, and pods never get its address", async () => {
  for (const [path, server] of [
    ['etc', '127.0.0.53'],
    ['run/systemd/resolve', '192.0.2.53'],
  ]) {
    await mkdir(`${directory}/${path}`, { recursive: true });
    await writeFile(`${directory}/${path}/resolv.conf`, `nameserver ${server}\n`);
  }
  const program = `const { hostNameServers, hostResolver } = await import("${import.meta.resolve('../../src/dns/host-resolver.ts')}");
    let nowMs = 0;
    const servers = hostNameServers("${directory}", { monotonicMs: () => nowMs += 6000 });
    const before = await servers();
    await new Promise((resolve) => dgram.createSocket("udp4").unref().bind(53, "127.0.0.53", resolve));
    console.log([before, await servers(), (await hostResolver("${directory}")).nameservers].join(" "))`;
  expect(await shell(`${process.execPath} --input-type=module -e '${program}'`)).toBe(
    '192.0.2.53 127.0.0.53 192.0.2.53',
  );
});

test('an unchanged plan runs no program, and at most wg to read the peers', async () => {
  const programs: string[] = [];
  const inside = network.commands('n1');
  const commands = {
    run(program: string, args: readonly string[], input?: string) {
      programs.push(program);
      return inside.run(program, args, input);
    },
  };
  const counted = new OverlayKernel({ commands, nft: new NftTool(inside, directory), names });
  const pass = async (...inspects: readonly Inspection[]) => {
    programs.length = 0;
    await counted.apply(structuredClone(plan), { nowMs: 0, endpoints: {}, inspects: new Set(inspects) });
    return [...new Set(programs)].filter((program) => program !== 'wg');
  };
  expect(await pass()).toContain('ip');
  expect([await pass(), await pass('peers'), await pass('routing')]).toEqual([[], [], ['ip']]);
});
