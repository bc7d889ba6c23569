import { readFile } from 'node:fs/promises';
import type { HostCommands } from '../host/host-commands.ts';

interface Link {
  readonly ifname: string;
  readonly flags: readonly string[];
  readonly master?: string;
}

async function linksOf(commands: HostCommands, ...which: readonly string[]): Promise<readonly Link[]> {
  return JSON.parse(await commands.run('ip', ['-json', 'link', 'show', ...which])) as readonly Link[];
}

/**
 * The fully configured veth pairs. A pair without carrier was left by an agent that crashed before it set up the pod's
 * end, and is recreated.
 */
export async function attachedVeths(commands: HostCommands, bridge: string): Promise<Set<string>> {
  const links = await linksOf(commands, 'master', bridge);
  return new Set(links.filter(({ flags }) => flags.includes('LOWER_UP')).map(({ ifname }) => ifname));
}

/** Whether one veth pair is among the `attachedVeths`. If it is, sysfs usually tells so without a child process. */
export async function isAttached(commands: HostCommands, bridge: string, veth: string): Promise<boolean> {
  // This read can wait for the kernel's lock of all devices.
  const carrier = await readFile(`/sys/class/net/${bridge}/lower_${veth}/carrier`, 'utf8').catch(() => '');
  return carrier.trim() === '1' || (await attachedVeths(commands, bridge)).has(veth);
}

/** The `ip -batch` lines that attach the host end of a veth pair to the bridge. */
export function joinBridge(veth: string, bridge: string): readonly string[] {
  return [
    `link set dev ${veth} master ${bridge} up`,
    // Hairpin mode lets a pod reach itself through a service when bridged frames pass through netfilter.
    `link set dev ${veth} type bridge_slave hairpin on`,
  ];
}

/** Reattaches veths that another program detached from the bridge, which cuts off their pods. Returns their names. */
export async function reattachVeths(
  commands: HostCommands,
  bridge: string,
  veths: ReadonlySet<string>,
): Promise<readonly string[]> {
  const links = await linksOf(commands, 'type', 'veth');
  const lost = links.filter(({ ifname, master }) => veths.has(ifname) && master !== bridge).map(({ ifname }) => ifname);
  if (lost.length === 0) return lost;
  // That program may also have assigned addresses to them.
  const lines = lost.flatMap((veth) => [`address flush dev ${veth} scope global`, ...joinBridge(veth, bridge)]);
  // A pod may just have been deleted. With -force, the other veths are still reattached.
  await commands.run('ip', ['-force', '-batch', '-'], `${lines.join('\n')}\n`).catch(() => undefined);
  return lost;
}
