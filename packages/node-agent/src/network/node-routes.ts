import { writeFile } from 'node:fs/promises';
import { type Cidr, cidrContains, parseCidr } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { HostCommands } from '../host/host-commands.ts';
import type { HostAddresses } from './host-addresses.ts';
import { routeProtocol } from './interface-names.ts';

/** A route to `podCidr` via `nodeIp`. */
export type Route = Pick<agentV1.NodeRoute, 'podCidr' | 'nodeIp'>;

/**
 * Routes to the pods of directly connected hosts. Nodes behind a router are left to it, and local nodes need no route.
 */
export function neededRoutes(
  nodes: readonly agentV1.NodeRoute[],
  addresses: Pick<HostAddresses, 'isOwn' | 'isOnLink'>,
): readonly Route[] {
  return nodes.filter(({ nodeIp }) => !addresses.isOwn(nodeIp) && addresses.isOnLink(nodeIp));
}

interface KernelRoute {
  readonly dst?: string;
  readonly gateway?: string;
  readonly dev?: string;
}

/** Reconciles the kernel routes that have our `proto` mark and lead into this cluster's pod CIDR. */
export async function applyRoutes(commands: HostCommands, clusterCidr: Cidr, wanted: readonly Route[]): Promise<void> {
  const present = await markedRoutes(commands);
  const destinations = new Set<string | undefined>(wanted.map(({ podCidr }) => podCidr));
  const stale = present.filter(({ dst }) => !destinations.has(dst) && isInside(clusterCidr, dst));
  const missing = missingRoutes(present, wanted);
  const lines = [
    ...stale.map(({ dst }) => `route delete ${dst} proto ${routeProtocol}`),
    ...missing.map(({ podCidr, nodeIp }) => `route replace ${podCidr} via ${nodeIp} proto ${routeProtocol}`),
  ];
  // With -force, one rejected route does not block the others.
  if (lines.length > 0) await commands.run('ip', ['-force', '-batch', '-'], `${lines.join('\n')}\n`);
}

async function markedRoutes(commands: HostCommands): Promise<readonly KernelRoute[]> {
  const printed = await commands.run('ip', ['-json', '-4', 'route', 'show', 'proto', String(routeProtocol)]);
  return JSON.parse(printed === '' ? '[]' : printed) as readonly KernelRoute[];
}

function missingRoutes(present: readonly KernelRoute[], wanted: readonly Route[]): readonly Route[] {
  const byDestination = Map.groupBy(present, ({ dst }) => dst);
  return wanted.filter(({ podCidr, nodeIp }) => !byDestination.get(podCidr)?.some(({ gateway }) => gateway === nodeIp));
}

/**
 * Enables `route_localnet`, so that a connection to a node port at 127.0.0.1 can be served by a pod on another host.
 * The `guard` chain of the service table drops all other external traffic to loopback addresses.
 */
export async function openLoopback(interfaces: readonly (string | undefined)[]): Promise<void> {
  await switchLoopback(interfaces, '1');
}

/**
 * Call before the service table, and with it the `guard` chain, is deleted. The interfaces of other clusters on this
 * machine stay open, unless this cluster's pod CIDR is unknown.
 */
export async function closeLoopback(commands: HostCommands, clusterCidr: Cidr | undefined): Promise<void> {
  const own = (await markedRoutes(commands)).filter(({ dst }) => !clusterCidr || isInside(clusterCidr, dst));
  await switchLoopback(
    own.map(({ dev }) => dev),
    '0',
  );
}

async function switchLoopback(interfaces: readonly (string | undefined)[], value: '0' | '1'): Promise<void> {
  for (const name of new Set(interfaces)) {
    // If the sysctl is not writable, only those loopback connections fail.
    if (name !== undefined)
      await writeFile(`/proc/sys/net/ipv4/conf/${name}/route_localnet`, value).catch(() => undefined);
  }
}

function isInside(cluster: Cidr, destination: string | undefined): boolean {
  try {
    return cidrContains(cluster, parseCidr(destination ?? '').base);
  } catch {
    return false;
  }
}
