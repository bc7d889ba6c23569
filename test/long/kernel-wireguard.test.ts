// Requires: busybox, depmod, dpkg-deb, ip, nft, qemu-system-x86_64, socat, wg

import { parseCidr } from '@berth/api';
import type { OverlayNode } from '@berth/api/overlay';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { rulesetReplacement } from '../../packages/node-agent/src/network/ruleset.ts';
import { serviceRuleset } from '../../packages/node-agent/src/network/service-ruleset.ts';
import { assignRelaySlots, kernelPlan } from '../../packages/node-agent/src/overlay/kernel-plan.ts';
import { reportedKeys } from '../../packages/node-agent/src/overlay/key-rotation.ts';
import { OverlayKernel } from '../../packages/node-agent/src/overlay/overlay-kernel.ts';
import { overlayNames } from '../../packages/node-agent/src/overlay/overlay-names.ts';
import { newOverlayState } from '../../packages/node-agent/src/overlay/overlay-state.ts';
import { overlayTopology, type Topology } from '../../packages/node-agent/src/overlay/overlay-topology.ts';
import type { PathChoice } from '../../packages/node-agent/src/overlay/path-prober.ts';
import { endpoint, port, service } from '../support/node-agent/network-table.ts';
import { bootVirtualMachine, type VirtualMachine } from './overlay/virtual-machine.ts';

// The agent's modules run here, and their commands run in a virtual machine whose kernel has WireGuard.
let machine: VirtualMachine;
const clusterCidr = '10.244.0.0/16';
const quoted = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;
/** By its path, because BusyBox's shell would use its own `ip`. */
const ip = '/usr/bin/ip';
const runIn = (namespace: string, script: string) => machine.shell(`${ip} netns exec ${namespace} ${script}`);

/** Node N is in site N, and its pod has the address 10.244.N.2. */
function guestNode(number: number) {
  const name = `n${number}`;
  const names = overlayNames({ clusterId: 'test', nodeName: name });
  const changes: string[] = [];
  const run = (program: string, args: readonly string[], input = '') => {
    if (!args.includes('-json') && args[0] !== 'show') changes.push(`${program} ${args.join(' ')} ${input}`);
    return machine.shell(
      `printf %s ${quoted(input)} | ${ip} netns exec ${name} ${[program, ...args].map(quoted).join(' ')}`,
    );
  };
  const apply = async (lines: readonly string[]): Promise<void> => {
    if (lines.length > 0) await run('nft', ['-f', '-'], `${lines.join('\n')}\n`);
  };
  const nft = { apply, deleteTable: (table: string) => apply([`delete table ip ${table}`]) };
  const kernel = new OverlayKernel({ commands: { run }, nft, names });
  const [address, podCidr] = [`10.201.${number}.2`, `10.244.${number}.0/24`];
  return { number, name, names, address, podCidr, changes, nft, kernel, keys: newOverlayState(0, false).keys };
}

const [n1, n2, relay] = [guestNode(1), guestNode(2), guestNode(3)];
const nodes = [n1, n2, relay];
const direct: PathChoice = { path: 'wireguard', mtu: 1420 };

async function apply(node: typeof n1, choice: PathChoice): Promise<void> {
  const entries = nodes.map(({ name, address, podCidr, keys }): OverlayNode => {
    const facts = { keys: reportedKeys(keys), isBehindNat: false, sharesNetwork: false, subnets: [] };
    return { name, zone: name, family: 'IPv4', address, podCidr, facts };
  });
  const input = { nodeName: node.name, nodes: entries, relays: [relay.name], clusterCidr: parseCidr(clusterCidr) };
  const topology = overlayTopology(input) as Topology;
  const plan = kernelPlan({
    ...{
      names: node.names,
      keys: node.keys,
      bridge: 'pods',
      clusterCidr,
      topology,
      underlayMtu: 1500,
      ownsAddress: true,
    },
    relaySlots: assignRelaySlots([], topology),
    plainPeers: new Set(),
    choiceOf: (peer) => (peer === relay.name ? direct : choice),
    publicEndpointOf: () => undefined,
  });
  await node.kernel.apply(plan, { nowMs: 0, endpoints: {}, inspects: new Set(['devices']) });
  expect(node.kernel.devices).toMatchObject({ wireGuard: 'kernel', problems: [] });
}

/** The request fills the tunnel's MTU. */
async function expectPing(target: string): Promise<void> {
  await expect.poll(() => runIn('pod1', `busybox ping -c 1 -W 2 -s 1392 ${target}`)).toContain('1 packets received');
}

beforeAll(async () => {
  machine = await bootVirtualMachine();
  const forwarding = 'sh -c "echo 1 >/proc/sys/net/ipv4/ip_forward; echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter"';
  await machine.shell(`${ip} netns add router; ${ip} netns exec router ${forwarding}`);
  for (const { number, name, address } of nodes) {
    const batch = (namespace: string, ...lines: string[]) =>
      `printf '%s\\n' ${lines.map(quoted).join(' ')} | ${ip} -n ${namespace} -batch -`;
    const [pod, gateway] = [`pod${number}`, `10.244.${number}.1`];
    const script = [
      `${ip} netns add ${name}; ${ip} netns add ${pod}; ${ip} netns exec ${name} ${forwarding}`,
      batch(
        'router',
        `link add name to-${name} up type veth peer name eth0 netns ${name}`,
        `address add 10.201.${number}.1/24 dev to-${name}`,
      ),
      batch(
        name,
        'link set lo up',
        'link set eth0 up',
        `address add ${address}/24 dev eth0`,
        `route add default via 10.201.${number}.1`,
      ),
      batch(name, `link add name pods up type veth peer name eth0 netns ${pod}`, `address add ${gateway}/24 dev pods`),
      batch(
        pod,
        'link set lo up',
        'link set eth0 up',
        `address add 10.244.${number}.2/24 dev eth0`,
        `route add default via ${gateway}`,
      ),
    ];
    await machine.shell(script.join('\n'));
  }
});
afterAll(() => machine?.[Symbol.asyncDispose]());

test("pods reach each other and a node's address through the kernel's WireGuard, with a strict reverse-path filter", async () => {
  for (const node of [relay, n2, n1]) await apply(node, direct);
  for (const target of ['10.244.2.2', '10.244.3.2', n2.address]) await expectPing(target);
});

test('applying the same plan again changes nothing', async () => {
  n1.changes.length = 0;
  await apply(n1, direct);
  expect(n1.changes).toEqual([]);
});

test('an SCTP Service is served across sites, and one without endpoints rejects at once', async () => {
  const sctp = { protocol: 'SCTP' };
  const services = [
    service([port([endpoint('10.244.2.2', { nodeName: n2.name })], sctp), port([], { ...sctp, port: 81 })]),
  ];
  const localNodes = [{ nodeName: n1.name, nodeIp: n1.address, podCidr: n1.podCidr, zone: '' }];
  const rules = serviceRuleset({
    services,
    podCidrs: [clusterCidr],
    localNodes,
    createdAddresses: [],
    serviceCidr: '10.96.0.0/16',
    isTaken: () => false,
  });
  await n1.nft.apply(rulesetReplacement('services', rules));
  await runIn('pod2', `socat SCTP4-LISTEN:8080,fork SYSTEM:'echo $SOCAT_PEERADDR' >/dev/null 2>&1 &`);
  const call = (number: number) =>
    runIn('pod1', `socat -u SCTP4:10.96.0.10:${number},connect-timeout=20 - 2>&1 || true`);
  await expect.poll(() => call(80)).toBe('10.244.1.2\n');
  expect(await call(81)).toContain('Protocol not available');
});

test('a replaced key takes effect, and keeps the learned endpoints', async () => {
  n2.keys = newOverlayState(0, false).keys;
  for (const node of [relay, n1, n2]) await apply(node, direct);
  await expectPing('10.244.2.2');
  expect(await runIn(n1.name, `wg show ${n1.names.devices.mesh} peers`)).toContain(n2.keys.mesh.current.publicKey);
});

test('after a one-way cut, it is enough that the sender moves to the relay', async () => {
  await runIn(
    'router',
    `nft 'add table ip cut; add chain ip cut c { type filter hook forward priority 0; }; add rule ip cut c iifname to-n1 oifname to-n2 drop'`,
  );
  await expect(runIn('pod1', 'busybox ping -c 1 -W 2 10.244.2.2')).rejects.toThrow('100% packet loss');
  await apply(n1, { path: 'relay:n3', mtu: 1420 });
  await expectPing('10.244.2.2');
});

test('removal leaves no device, rule or route', async () => {
  await n1.kernel.remove();
  const left = await machine.shell(
    ['link', 'rule', 'route show table all proto 190'].map((query) => `${ip} -n n1 ${query}`).join('\n'),
  );
  expect(left).not.toMatch(/bo[0-9a-f]{8}|^419\d:|table 19\d{8}/m);
});
