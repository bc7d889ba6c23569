import type { Ruleset } from '../network/ruleset.ts';
import {
  type Link,
  links,
  type OverlayNames,
  overlayPorts,
  probePort,
  type RoutingTable,
  rulePriorities,
  type Tunnel,
  tailscaleMark,
  underlayMark,
} from './overlay-names.ts';
import { overlayRuleset } from './overlay-ruleset.ts';
import type { DeviceKeys, KeyPair } from './overlay-state.ts';
import { type PathId, type Peer, relayOf, type Topology } from './overlay-topology.ts';
import type { PathChoice } from './path-prober.ts';

export interface WireGuardPeer {
  readonly name: string;
  readonly publicKey: string;
  readonly allowedIps: readonly string[];
  /** The endpoints to try. Empty if the peer connects by itself. */
  readonly endpoints: readonly string[];
}

export interface WireGuardDevice {
  readonly tunnel: Exclude<Tunnel, 'vxlan'>;
  readonly key: KeyPair;
  /** Undefined lets the device choose. */
  readonly listenPort: number | undefined;
  readonly peers: readonly WireGuardPeer[];
}

export interface OverlayRoute {
  readonly table: RoutingTable;
  readonly type: 'unicast' | 'throw' | 'unreachable';
  readonly destination: string;
  readonly tunnel?: Tunnel;
  readonly via?: string;
  readonly mtu?: number;
  readonly metric?: number;
}

export interface RoutingRule {
  readonly priority: number;
  readonly from?: string;
  /** Further selectors, in the syntax of `ip rule`. */
  readonly selector?: string;
  /** `VALUE/MASK`. */
  readonly mark?: string;
  /** `host` skips the overlay's other rules by a jump to `end`, which does nothing. The host's own rules follow. */
  readonly target: RoutingTable | 'host' | 'end';
}

/** Everything that the overlay wants in the kernel. */
export interface KernelPlan {
  readonly gateway: string;
  readonly underlayMtu: number;
  /** Undefined if no peer is in this node's site. */
  readonly vxlan: { readonly local: string | undefined; readonly peers: readonly Peer[] } | undefined;
  readonly wireGuard: readonly WireGuardDevice[];
  readonly routes: readonly OverlayRoute[];
  readonly rules: readonly RoutingRule[];
  readonly ruleset: Ruleset;
}

export interface KernelPlanInput {
  readonly names: OverlayNames;
  readonly bridge: string;
  readonly clusterCidr: string;
  readonly topology: Topology;
  readonly underlayMtu: number;
  /** Whether an interface of this machine has the node's address. */
  readonly ownsAddress: boolean;
  readonly keys: DeviceKeys;
  readonly relaySlots: readonly string[];
  readonly plainPeers: ReadonlySet<string>;
  readonly choiceOf: (peer: string) => PathChoice | undefined;
  /** Where the peer says that other sites see it. */
  readonly publicEndpointOf: (peer: string) => string | undefined;
}

/** WireGuard's overhead allows for IPv6 endpoints. Its MTU is limited, because paths between sites have no jumbo frames. */
export function deviceMtu(tunnel: Tunnel | Link, underlayMtu: number): number {
  return tunnel === 'vxlan' ? underlayMtu - 50 : Math.min(underlayMtu, 1500) - 80;
}

export function linkOfPath(path: PathId, relaySlots: readonly string[]): Link | undefined {
  const relay = relayOf(path);
  if (relay !== undefined) return (['relay0', 'relay1'] as const)[relaySlots.indexOf(relay)];
  return path === 'wireguard' ? 'mesh' : (path as Link);
}

/** A relay that stays keeps its link, so that its traffic is not interrupted. */
export function assignRelaySlots(before: readonly string[], { relays, self }: Topology): readonly string[] {
  const wanted = relays.filter((relay) => relay !== self).map(({ name }) => name);
  const added = wanted.filter((name) => !before.includes(name));
  return [before[0] ?? '', before[1] ?? ''].map((name) => (wanted.includes(name) ? name : (added.shift() ?? '')));
}

export function kernelPlan(input: KernelPlanInput): KernelPlan {
  const { topology, underlayMtu, ownsAddress, plainPeers, choiceOf } = input;
  const { self, peers } = topology;
  const managed = peers.filter(({ unmanagedReason }) => unmanagedReason === undefined);
  const site = managed.filter(({ isSameSite }) => isSameSite);
  return {
    gateway: self.gateway,
    underlayMtu,
    vxlan: site.length === 0 ? undefined : { local: ownsAddress ? self.address : undefined, peers: site },
    wireGuard: wireGuardDevices(input),
    routes: routesOf(input),
    rules: rulesOf(input),
    ruleset: overlayRuleset({
      ...input,
      self,
      peers,
      routed: managed.filter(({ name }) => choiceOf(name) !== undefined),
      encrypted: managed.filter(({ name, isSameSite }) => !isSameSite && !plainPeers.has(name)),
    }),
  };
}

function wireGuardDevices({
  topology,
  keys,
  relaySlots,
  publicEndpointOf,
}: KernelPlanInput): readonly WireGuardDevice[] {
  const { self, relays } = topology;
  const peers = topology.peers.flatMap((peer) => (peer.keys === undefined ? [] : [{ ...peer, keys: peer.keys }]));
  if (self.keys === undefined || peers.length === 0) return [];
  const sourcesOf = (peer: Peer) => [peer.podCidr, ...(peer.hasUniqueAddress ? [`${peer.address}/32`] : [])];
  const endpointsOf = (peer: Peer, port: number) => peer.endpointAddresses.map((address) => `${address}:${port}`);
  const mesh = peers.map((peer): WireGuardPeer => {
    const endpoints = new Set([...endpointsOf(peer, overlayPorts.mesh), publicEndpointOf(peer.name) ?? []].flat());
    return { name: peer.name, publicKey: peer.keys.mesh, allowedIps: sourcesOf(peer), endpoints: [...endpoints] };
  });
  const devices: WireGuardDevice[] = [
    { tunnel: 'mesh', key: keys.mesh.current, listenPort: overlayPorts.mesh, peers: mesh },
  ];
  for (const [slot, tunnel] of (['relay0', 'relay1'] as const).entries()) {
    const relay = peers.find(({ name }) => name === relaySlots[slot]);
    if (relay === undefined) continue;
    const endpoints = endpointsOf(relay, overlayPorts.relay);
    const peer = { name: relay.name, publicKey: relay.keys.relay, allowedIps: ['0.0.0.0/0'], endpoints };
    devices.push({ tunnel, key: keys.client.current, listenPort: undefined, peers: [peer] });
  }
  if (relays.includes(self)) {
    const clients = peers.map((peer) => {
      return { name: peer.name, publicKey: peer.keys.client, allowedIps: sourcesOf(peer), endpoints: [] };
    });
    devices.push({ tunnel: 'transit', key: keys.relay.current, listenPort: overlayPorts.relay, peers: clients });
  }
  return devices;
}

/** A `throw` route leaves the destination to the main table, which has the plain routes. */
function routesOf({
  topology,
  clusterCidr,
  relaySlots,
  plainPeers,
  choiceOf,
}: KernelPlanInput): readonly OverlayRoute[] {
  const routes: OverlayRoute[] = [{ table: 'pods', type: 'throw', destination: topology.self.podCidr }];
  for (const peer of topology.peers) {
    const choice = choiceOf(peer.name);
    const link = choice && linkOfPath(choice.path, relaySlots);
    const mayUsePlainRoute = peer.unmanagedReason !== undefined || plainPeers.has(peer.name);
    if (link === 'plain' || (link === undefined && mayUsePlainRoute))
      routes.push({ table: 'pods', type: 'throw', destination: peer.podCidr });
    if (link === undefined || link === 'plain') continue;
    const route = { type: 'unicast', tunnel: link, ...(choice?.mtu === undefined ? {} : { mtu: choice.mtu }) } as const;
    routes.push({
      ...route,
      table: 'pods',
      destination: peer.podCidr,
      ...(link === 'vxlan' ? { via: peer.gateway } : {}),
    });
    if (!peer.isSameSite && peer.hasUniqueAddress) routes.push({ ...route, table: 'nodes', destination: peer.address });
  }
  routes.push({ table: 'pods', type: 'unreachable', destination: clusterCidr });
  for (const tunnel of ['vxlan', 'mesh', 'relay0', 'relay1', 'transit'] as const) {
    routes.push({ table: tunnel, type: 'unicast', destination: 'default', tunnel });
    // Without this, the probes of a missing device would take the path in use.
    routes.push({ table: tunnel, type: 'unreachable', destination: 'default', metric: 1 });
  }
  return routes;
}

function rulesOf({ names, topology: { self }, clusterCidr }: KernelPlanInput): readonly RoutingRule[] {
  const { probes, transit, marks, pods, nodes, end } = rulePriorities;
  return [
    // It is added first, because the kernel ignores a jump without a target.
    { priority: end, target: 'end' },
    ...links.map((link): RoutingRule => {
      const selector = `ipproto udp sport ${probePort(link)}`;
      return { priority: probes, from: self.gateway, selector, target: link === 'plain' ? 'host' : link };
    }),
    { priority: transit, selector: `iif ${names.devices.transit}`, target: 'transit' },
    { priority: marks, mark: `${underlayMark}/${underlayMark}`, target: 'host' },
    { priority: marks, mark: tailscaleMark, target: 'host' },
    { priority: pods, selector: `to ${clusterCidr}`, target: 'pods' },
    { priority: nodes, from: self.podCidr, target: 'nodes' },
  ];
}
