import { nodeTag } from '../network/interface-names.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';

/** The UDP ports between nodes. */
export const overlayPorts = { mesh: 6446, relay: 6447, vxlan: 6448, firstProbe: 6450, lastProbe: 6454 } as const;

/**
 * The ways in which a node can send. Each has a device, and a probe socket whose source port selects that device. A
 * node assigns the two relay links to the current relays by itself.
 */
export const links = ['plain', 'vxlan', 'mesh', 'relay0', 'relay1'] as const;
export type Link = (typeof links)[number];

/** `transit` is the device on which a relay forwards. */
export const tunnels = ['vxlan', 'mesh', 'relay0', 'relay1', 'transit'] as const;
export type Tunnel = (typeof tunnels)[number];

export type RoutingTable = 'pods' | 'nodes' | Tunnel;
const routingTables: readonly RoutingTable[] = ['pods', 'nodes', ...tunnels];

/** Marks the packets of connections that were masqueraded before a tunnel was used. They keep their route. */
export const underlayMark = '0x2000';

/** Tailscale marks its transport packets, which must not enter a tunnel that runs over Tailscale. */
export const tailscaleMark = '0x80000/0xff0000';

export const rulePriorities = { probes: 4190, transit: 4191, marks: 4192, pods: 4193, nodes: 4194, end: 4195 } as const;

export function probePort(link: Link): number {
  return overlayPorts.firstProbe + links.indexOf(link);
}

/** The names of one node's kernel objects. They differ between nodes, so that a cleanup removes only its own. */
export interface OverlayNames {
  readonly devices: Readonly<Record<Tunnel, string>>;
  readonly tables: Readonly<Record<RoutingTable, number>>;
  readonly nftTable: string;
}

export function overlayNames(scope: NodeScope): OverlayNames {
  const tag = nodeTag(scope);
  const prefix = `bo${tag}`;
  const firstTable = 1_900_000_000 + (Number.parseInt(tag, 16) % 1_000_000) * 10;
  const tables = Object.fromEntries(routingTables.map((name, index) => [name, firstTable + index]));
  return {
    devices: {
      vxlan: `${prefix}vx`,
      mesh: `${prefix}wg`,
      relay0: `${prefix}r0`,
      relay1: `${prefix}r1`,
      transit: `${prefix}tr`,
    },
    tables: tables as Record<RoutingTable, number>,
    nftTable: `berth-overlay-${tag}`,
  };
}
