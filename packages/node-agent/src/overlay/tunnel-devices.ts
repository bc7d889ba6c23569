import { messageOf } from '@berth/world';
import { CommandError } from '../host/host-commands.ts';
import { type Commands, runBatch } from '../network/ip-batch.ts';
import { deviceMtu, type KernelPlan } from './kernel-plan.ts';
import { type OverlayNames, overlayPorts, type Tunnel, tunnels } from './overlay-names.ts';

const vxlanId = 190;
/** The exit code of `setsid` for a program that does not exist. */
const notFoundCode = 127;

interface ListedLink {
  readonly ifname?: string;
  readonly mtu?: number;
  readonly flags?: readonly string[];
  readonly linkinfo?: { readonly info_kind?: string };
  readonly addr_info?: readonly { readonly local?: string }[];
}

export interface TunnelDevices {
  readonly present: ReadonlySet<Tunnel>;
  /** The devices that were created or repaired, and so have lost their settings. */
  readonly reset: ReadonlySet<Tunnel>;
  readonly wireGuard: 'kernel' | 'wireguard-go' | undefined;
  /** Why devices are missing. */
  readonly problems: readonly string[];
}

/** Creates and repairs the planned devices, and deletes the others. `undefined` plans none. */
export async function syncDevices(
  commands: Commands,
  names: OverlayNames,
  plan: KernelPlan | undefined,
): Promise<TunnelDevices> {
  const listed = JSON.parse(
    await commands.run('ip', ['-json', '-details', 'address', 'show']),
  ) as readonly ListedLink[];
  const [present, reset, problems] = [new Set<Tunnel>(), new Set<Tunnel>(), new Set<string>()];
  let wireGuard: TunnelDevices['wireGuard'];
  for (const tunnel of tunnels) {
    const name = names.devices[tunnel];
    const link = listed.find(({ ifname }) => ifname === name);
    const isPlanned =
      tunnel === 'vxlan' ? plan?.vxlan !== undefined : plan?.wireGuard.some((each) => each.tunnel === tunnel);
    if (plan === undefined || !isPlanned) {
      // wireguard-go exits when its device is deleted.
      if (link !== undefined) await commands.run('ip', ['link', 'delete', 'dev', name]);
      continue;
    }
    try {
      const kind = link?.linkinfo?.info_kind ?? (await createDevice(commands, name, tunnel, plan));
      if (tunnel !== 'vxlan') wireGuard = kind === 'wireguard' ? 'kernel' : 'wireguard-go';
      const mtu = deviceMtu(tunnel, plan.underlayMtu);
      const hasAddress = link?.addr_info?.some(({ local }) => local === plan.gateway);
      if (link?.mtu !== mtu || !link.flags?.includes('UP') || !hasAddress) {
        await configureDevice(commands, name, mtu, plan.gateway);
        reset.add(tunnel);
      }
      present.add(tunnel);
    } catch (error) {
      problems.add(messageOf(error));
    }
  }
  return { present, reset, wireGuard, problems: [...problems] };
}

/** Returns the kind of the device, as `ip` names it. */
async function createDevice(commands: Commands, name: string, tunnel: Tunnel, plan: KernelPlan): Promise<string> {
  if (tunnel === 'vxlan') {
    const local = plan.vxlan?.local === undefined ? '' : ` local ${plan.vxlan.local}`;
    const settings = `id ${vxlanId} dstport ${overlayPorts.vxlan}${local} nolearning`;
    await commands.run(
      'ip',
      `link add name ${name} address ${vxlanMac(plan.gateway)} type vxlan ${settings}`.split(' '),
    );
    return 'vxlan';
  }
  try {
    await commands.run('ip', ['link', 'add', 'name', name, 'type', 'wireguard']);
    return 'wireguard';
  } catch {
    await startUserspaceDevice(commands, name);
    return 'tun';
  }
}

/** The program forks into the background, and its own session lets it outlive the agent. */
async function startUserspaceDevice(commands: Commands, name: string): Promise<void> {
  // Ubuntu 22.04 installs it as `wireguard`.
  for (const program of ['wireguard-go', 'wireguard']) {
    try {
      await commands.run('setsid', [program, name]);
      return;
    } catch (error) {
      if (!(error instanceof CommandError) || error.exitCode !== notFoundCode) throw error;
    }
  }
  throw new Error(
    'the kernel has no WireGuard and the program wireguard-go is missing, so pods in other sites cannot be reached: install the package wireguard-go',
  );
}

/**
 * Each end chooses its path by itself, so replies may arrive on another device. The loose reverse-path filter allows
 * that, but only on a device with an address. `route_localnet` serves node ports at 127.0.0.1.
 */
export async function setSysctls(commands: Commands, name: string): Promise<void> {
  const settings = { rp_filter: 2, route_localnet: 1, send_redirects: 0 };
  const writes = Object.entries(settings).map(
    ([key, value]) => `echo ${value} >/proc/sys/net/ipv4/conf/${name}/${key}`,
  );
  const noIpv6 = `{ echo 1 >/proc/sys/net/ipv6/conf/${name}/disable_ipv6 || true; } 2>/dev/null`;
  await commands.run('sh', ['-c', [...writes, noIpv6].join(' && ')]);
}

async function configureDevice(commands: Commands, name: string, mtu: number, gateway: string): Promise<void> {
  await setSysctls(commands, name);
  await runBatch(commands, [`address replace ${gateway}/32 dev ${name}`, `link set dev ${name} mtu ${mtu} up`]);
}

function vxlanMac(gateway: string): string {
  return ['02', 'bf', ...gateway.split('.').map((part) => Number(part).toString(16).padStart(2, '0'))].join(':');
}

/** Node addresses by bridge address. */
export type VxlanEntries = ReadonlyMap<string, string>;

/** VXLAN neither learns nor floods, so every peer needs a neighbor entry and a forwarding entry. */
export async function syncVxlanEntries(
  commands: Commands,
  name: string,
  before: VxlanEntries,
  after: VxlanEntries,
): Promise<void> {
  const added = [...after].filter(([gateway, address]) => before.get(gateway) !== address);
  const removed = [...before.keys()].filter((gateway) => !after.has(gateway));
  await runBatch(commands, [
    ...added.map(([gateway]) => `neighbor replace ${gateway} lladdr ${vxlanMac(gateway)} dev ${name} nud permanent`),
    ...removed.map((gateway) => `neighbor delete ${gateway} dev ${name}`),
  ]);
  const forwarding = [
    ...added.map(([gateway, address]) => `fdb replace ${vxlanMac(gateway)} dev ${name} dst ${address} self permanent`),
    ...removed.map((gateway) => `fdb delete ${vxlanMac(gateway)} dev ${name} self`),
  ];
  await runBatch(commands, forwarding, 'bridge');
}
