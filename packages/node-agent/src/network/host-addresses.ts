import { cidrContains, cidrOf, formatCidr, parseIpv4 } from '@berth/api';
import type { HostCommands } from '../host/host-commands.ts';
import { isBerthBridge } from './interface-names.ts';

/** The IPv4 addresses of this network namespace, and its directly connected subnets. */
export interface HostAddresses {
  readonly own: readonly string[];
  /** The directly connected subnets, except those of container bridges. */
  readonly subnets: readonly string[];
  isOwn(address: string): boolean;
  /** Whether Berth created the address for a node that shares the host. */
  isCreatedByBerth(address: string): boolean;
  isOnLink(address: string): boolean;
  /** The interface by which an address on a link is reached. */
  interfaceOf(address: string): string | undefined;
  /** The interface that has one of this host's own addresses. */
  deviceOf(address: string): string | undefined;
}

interface Interface {
  readonly ifname: string;
  readonly addr_info?: readonly { readonly local?: string; readonly prefixlen?: number }[];
}

/** Uses `ip`, because Node.js omits interfaces without carrier, such as a bridge without pods. */
export async function hostAddresses(commands: Pick<HostCommands, 'run'>): Promise<HostAddresses> {
  const interfaces = JSON.parse(await commands.run('ip', ['-json', '-4', 'address', 'show'])) as readonly Interface[];
  const found = interfaces.flatMap(({ ifname, addr_info = [] }) =>
    addr_info.flatMap(({ local, prefixlen = 32 }) => (local === undefined ? [] : [{ ifname, local, prefixlen }])),
  );
  const own = new Set(found.map(({ local }) => local));
  const links = found
    .filter(({ prefixlen }) => prefixlen < 32)
    .map(({ ifname, local, prefixlen }) => ({ ifname, block: cidrOf(parseIpv4(local), prefixlen) }));
  const interfaceOf = (address: string) => links.find(({ block }) => cidrContains(block, parseIpv4(address)))?.ifname;
  const physical = links.filter(({ ifname }) => !/^(?:lo|docker\d+|docker_gwbridge|br-[0-9a-f]{8,12})$/.test(ifname));
  return {
    own: [...own],
    subnets: [...new Set(physical.map(({ block }) => formatCidr(block)))].sort(),
    isOwn: (address) => own.has(address),
    isCreatedByBerth: (address) => found.some(({ ifname, local }) => local === address && isBerthBridge(ifname)),
    isOnLink: (address) => interfaceOf(address) !== undefined,
    interfaceOf,
    deviceOf: (address) => found.find(({ local }) => local === address)?.ifname,
  };
}
