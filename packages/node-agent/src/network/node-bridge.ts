import { writeFile } from 'node:fs/promises';
import type { Cidr } from '@berth/api';
import type { HostCommands } from '../host/host-commands.ts';
import { gatewayOf } from './address-pool.ts';

/**
 * Creates or repairs the node's bridge. Pods have /32 addresses and send all traffic, even to each other, via the
 * bridge's address. So every packet is routed and subject to NAT, whether or not bridged frames pass through netfilter.
 */
export async function ensureBridge(commands: HostCommands, bridge: string, range: Cidr): Promise<void> {
  const address = gatewayOf(range);
  // The commands below cause events even if they change nothing, and events cause the next call.
  if (await isConfigured(commands, bridge, range).catch(() => false)) return await setBridgeSysctls(bridge);
  await createBridge(commands, bridge, address);
  await setBridgeSysctls(bridge);
  await commands.run(
    'ip',
    ['-batch', '-'],
    [
      `link set dev ${bridge} address ${macOf(address)} up`,
      `address replace ${address}/${range.prefix} dev ${bridge}`,
      '',
    ].join('\n'),
  );
}

interface ListedBridge {
  readonly address: string;
  readonly flags: readonly string[];
  readonly addr_info: readonly { readonly local?: string; readonly prefixlen?: number }[];
}

/** Rejects if the bridge does not exist. */
async function isConfigured(commands: HostCommands, bridge: string, range: Cidr): Promise<boolean> {
  const gateway = gatewayOf(range);
  const listed = JSON.parse(await commands.run('ip', ['-json', 'address', 'show', 'dev', bridge])) as ListedBridge[];
  return listed.some(
    ({ addr_info, address, flags }) =>
      address === macOf(gateway) &&
      flags.includes('UP') &&
      addr_info.some(({ local, prefixlen }) => local === gateway && prefixlen === range.prefix),
  );
}

/** Adds an address of the node itself, for several nodes on one machine. */
export async function addNodeAddress(commands: HostCommands, bridge: string, nodeIp: string): Promise<void> {
  await createBridge(commands, bridge, nodeIp);
  await commands.run('ip', ['-batch', '-'], `link set dev ${bridge} up\naddress replace ${nodeIp}/32 dev ${bridge}\n`);
}

/** udev replaces the MAC address of a bridge that was created without one. */
async function createBridge(commands: HostCommands, bridge: string, address: string): Promise<void> {
  const exists = await commands.run('ip', ['link', 'show', 'dev', bridge]).then(
    () => true,
    () => false,
  );
  if (!exists) await commands.run('ip', ['link', 'add', bridge, 'address', macOf(address), 'type', 'bridge']);
}

/**
 * The locally administered MAC address of the bridge or pod that has this IP address. It is fixed, so that ARP caches
 * stay valid when veths are added to the bridge or an address is reused.
 */
export function macOf(address: string): string {
  const bytes = address.split('.').map((part) => Number(part).toString(16).padStart(2, '0'));
  return `02:be:${bytes.join(':')}`;
}

/** Runs no program. */
export async function setBridgeSysctls(bridge: string): Promise<void> {
  const settings = {
    'net/ipv4/ip_forward': '1',
    // Clients on this machine reach node ports at 127.0.0.1; packets from pods to that address are dropped, see node-table.ts.
    [`net/ipv4/conf/${bridge}/route_localnet`]: '1',
    // Traffic between pods must be routed through the host, so do not send ICMP redirects.
    [`net/ipv4/conf/${bridge}/send_redirects`]: '0',
    [`net/ipv6/conf/${bridge}/disable_ipv6`]: '1',
  };
  for (const [name, value] of Object.entries(settings)) {
    // A kernel without IPv6 lacks that file. If another write fails, the pod network fails visibly.
    await writeFile(`/proc/sys/${name}`, value).catch(() => undefined);
  }
}
