import { type Cidr, cidrContains, formatCidr, parseCidr, parseIpv4 } from '@berth/api';
import {
  checkedNetworkFacts,
  isInSubnets,
  isPrivateAddress,
  type OverlayKeys,
  type OverlayNode,
} from '@berth/api/overlay';
import { gatewayOf } from '../network/address-pool.ts';
import { perEntry } from '../network/per-entry.ts';

/** A path to one peer. `relay:NAME` is WireGuard through that node. */
export type PathId = 'plain' | 'vxlan' | 'wireguard' | `relay:${string}`;

export interface Peer {
  readonly name: string;
  /** Empty if the node has no zone. */
  readonly zone: string;
  readonly address: string;
  readonly podCidr: string;
  /** The address of its bridge, at which it answers probes. */
  readonly gateway: string;
  readonly keys: OverlayKeys | undefined;
  readonly isSameSite: boolean;
  /** Set if the peer takes no part in the overlay, and is reached by plain routes. */
  readonly unmanagedReason: string | undefined;
  /** Whether its node address identifies it. Two sites can use the same private addresses. */
  readonly hasUniqueAddress: boolean;
  /** The addresses to try for its tunnels, the most likely one first. */
  readonly endpointAddresses: readonly string[];
  /** The allowed paths, the best one first. */
  readonly paths: readonly PathId[];
}

export interface Topology {
  readonly self: Peer;
  readonly peers: readonly Peer[];
  /** The relays, which may include this node. */
  readonly relays: readonly Peer[];
  readonly problems: readonly string[];
}

export interface TopologyInput {
  readonly nodeName: string;
  readonly nodes: readonly OverlayNode[];
  readonly relays: readonly string[];
  readonly clusterCidr: Cidr;
}

/** Decides which paths this node may use to each peer. Returns undefined while the node itself is not listed. */
export function overlayTopology({ nodeName, nodes: given, relays, clusterCidr }: TopologyInput): Topology | undefined {
  const problems: string[] = [];
  const nodes = validNodes(given, clusterCidr, problems);
  const own = nodes.find(({ name }) => name === nodeName);
  if (own === undefined) return undefined;
  const byAddress = Map.groupBy(nodes, ({ address }) => address);
  for (const [address, sharing] of byAddress) {
    if (sharing.length === 1 || sharing.every(({ facts }) => facts?.sharesNetwork)) continue;
    const names = sharing.map(({ name }) => name).join(' and ');
    problems.push(`the nodes ${names} have the same address ${address}, so pods in other sites cannot reach it`);
  }
  const usableRelays = relays
    .filter((relay) => nodes.some(({ name, facts }) => name === relay && facts?.keys !== undefined))
    .slice(0, 2);
  const all = nodes.map((node) =>
    peerOf(node, own, clusterCidr, byAddress.get(node.address)?.length === 1, ...usableRelays),
  );
  const named = (wanted: string): Peer[] => all.filter(({ name }) => name === wanted);
  const [self] = named(nodeName);
  const peers = all.filter((peer) => peer !== self);
  return self && { self, peers, relays: usableRelays.flatMap(named), problems };
}

const peerOf = perEntry(
  (node: OverlayNode, own: OverlayNode, clusterCidr: Cidr, isAlone: boolean, ...relays: readonly string[]): Peer => {
    const isSameSite = areInSameSite(own, node);
    const { name, address, publicAddress, podCidr } = node;
    const unmanagedReason = unmanagedReasonOf(node);
    const addresses = publicAddress === undefined ? [address] : [publicAddress, address];
    return {
      name,
      zone: node.zone,
      address,
      podCidr,
      gateway: gatewayOf(parseCidr(podCidr)),
      keys: unmanagedReason === undefined ? node.facts?.keys : undefined,
      isSameSite,
      unmanagedReason,
      hasUniqueAddress: isAlone && !cidrContains(clusterCidr, parseIpv4(address)),
      endpointAddresses: isSameSite ? addresses.toReversed() : addresses,
      paths: unmanagedReason === undefined ? allowedPaths(own, node, isSameSite, relays) : [],
    };
  },
);

const nodeBlock = perEntry(({ podCidr }: OverlayNode) => parseCidr(podCidr));

const checkedNode = perEntry(({ facts: reported, ...node }: OverlayNode): OverlayNode => {
  for (const address of [node.address, node.publicAddress ?? node.address]) parseIpv4(address);
  const facts = checkedNetworkFacts(reported);
  return facts === undefined ? node : { ...node, facts };
});

/** Parses every value before it can reach a command. An invalid node is left out. */
function validNodes(nodes: readonly OverlayNode[], clusterCidr: Cidr, problems: string[]): readonly OverlayNode[] {
  const blocks = new Set<string>();
  const keys = new Set<string>();
  return nodes.flatMap((node): OverlayNode[] => {
    try {
      const block = nodeBlock(node);
      if (!cidrContains(clusterCidr, block.base) || block.prefix <= clusterCidr.prefix || blocks.has(node.podCidr))
        throw new RangeError(`its pod CIDR ${node.podCidr} must be an unused part of ${formatCidr(clusterCidr)}`);
      const checked = checkedNode(node);
      const own = Object.values(checked.facts?.keys ?? {});
      if (own.some((key) => keys.has(key))) throw new RangeError('it has the WireGuard key of another node');
      for (const key of own) keys.add(key);
      blocks.add(node.podCidr);
      return [checked];
    } catch (error) {
      problems.push(`node ${node.name} is ignored: ${(error as Error).message}`);
      return [];
    }
  });
}

function unmanagedReasonOf({ name, facts }: OverlayNode): string | undefined {
  return facts?.sharesNetwork === true ? `${name} shares its network namespace with other nodes` : undefined;
}

/** Nodes without a zone label are in one site only if they are on one link. */
function areInSameSite(a: OverlayNode, b: OverlayNode): boolean {
  if (a.zone !== b.zone || !isPrivateAddress(a.address) || !isPrivateAddress(b.address)) return false;
  if (a.address === b.address) return false;
  const isOnLinkOf = (from: OverlayNode, to: OverlayNode) => isInSubnets(from.facts?.subnets ?? [], to.address);
  return a.zone !== '' || (isOnLinkOf(a, b) && isOnLinkOf(b, a));
}

function allowedPaths(own: OverlayNode, peer: OverlayNode, isSameSite: boolean, relays: readonly string[]): PathId[] {
  const clear: PathId[] = isSameSite ? ['plain', 'vxlan'] : [];
  if (own.facts?.keys === undefined || peer.facts?.keys === undefined) return clear;
  // A relay at either end would use the same network as the direct tunnel.
  const others = relays.filter((relay) => relay !== own.name && relay !== peer.name);
  return [...clear, 'wireguard', ...others.map((relay): PathId => `relay:${relay}`)];
}

/** The node name of a path's relay. */
export function relayOf(path: PathId): string | undefined {
  return path.startsWith('relay:') ? path.slice('relay:'.length) : undefined;
}
