/** How a node sends to the pods of another node. With `none`, it drops that traffic. */
export type PathKind = 'plain' | 'vxlan' | 'wireguard' | 'relay' | 'none';

/** One direction of a pair of nodes, as the sending node measures it. */
export interface PeerStatus {
  readonly node: string;
  readonly path: PathKind;
  /** The relay's node name, if the path is `relay`. */
  readonly relay?: string;
  readonly encrypted: boolean;
  /** Whether probes return over the path. Absent if the path is not probed. */
  readonly reachable?: boolean;
  readonly roundTripMs?: number;
  /** The share of the last 100 probes that got no reply, from 0 to 1. */
  readonly lossRatio?: number;
  /** The largest packet that passes, in bytes. Absent for plain routes. */
  readonly mtu?: number;
  /** Why the pair is not reachable, or not encrypted although it is in different sites. */
  readonly note?: string;
}

/** A load balancer address that a node currently holds. */
export interface HeldAddress {
  readonly address: string;
  readonly pool: string;
}

/** What one agent reports at its `/network` endpoint. */
export interface AgentNetworkStatus {
  /** Absent if the node has no WireGuard device. */
  readonly wireGuard?: 'kernel' | 'wireguard-go';
  readonly problems: readonly string[];
  readonly peers: readonly PeerStatus[];
  /** The unreachable nodes and zones, whose endpoints the node avoids. Older agents omit it. */
  readonly avoided?: { readonly nodes: readonly string[]; readonly zones: readonly string[] };
  readonly addresses: readonly HeldAddress[];
}

export interface NodeNetworkStatus extends AgentNetworkStatus {
  readonly name: string;
  readonly zone: string;
  readonly behindNat: boolean;
  /** Why the agent gave no status. The lists are empty then. */
  readonly error?: string;
}

/** The response of `GET /berth/v1/network`. */
export interface NetworkStatus {
  readonly overlay: 'on' | 'off';
  readonly relays: readonly string[];
  /** Present on a fork or simulated cluster, whose paths and latencies are modelled. */
  readonly simulated?: true;
  readonly nodes: readonly NodeNetworkStatus[];
  /** The number of nodes that were left out because the response is limited. */
  readonly omitted: number;
}
