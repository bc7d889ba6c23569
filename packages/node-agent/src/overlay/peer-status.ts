import type { PeerStatus } from '@berth/api/overlay';
import { overlayPorts } from './overlay-names.ts';
import { type Peer, relayOf } from './overlay-topology.ts';
import type { PathProber } from './path-prober.ts';

export interface PeerStatusInput {
  readonly self: Peer;
  readonly plainPeers: ReadonlySet<string>;
  readonly prober: Pick<PathProber, 'choice' | 'measurement'>;
}

export function peerStatus(peer: Peer, { self, plainPeers, prober }: PeerStatusInput): PeerStatus {
  const { name: node, unmanagedReason } = peer;
  if (unmanagedReason !== undefined) return { node, path: 'plain', encrypted: false, note: unmanagedReason };
  const choice = prober.choice(node);
  if (choice === undefined) {
    const reason = whyNoPath(self, peer);
    return plainPeers.has(node)
      ? { node, path: 'plain', encrypted: false, note: `the earlier plain route stays, because ${reason}` }
      : { node, path: 'none', encrypted: false, reachable: false, note: reason };
  }
  const { isUp = false, roundTripMs, lossRatio = 0 } = prober.measurement(node, choice.path) ?? {};
  const relay = relayOf(choice.path);
  const path = relay === undefined ? (choice.path as PeerStatus['path']) : 'relay';
  return {
    node,
    path,
    ...(relay === undefined ? {} : { relay }),
    encrypted: path === 'wireguard' || path === 'relay',
    reachable: isUp,
    ...(isUp && roundTripMs !== undefined ? { roundTripMs: Number(roundTripMs.toFixed(2)) } : {}),
    lossRatio: isUp ? Number(lossRatio.toFixed(3)) : 1,
    ...(choice.mtu === undefined ? {} : { mtu: choice.mtu }),
    ...(isUp ? {} : { note: `no path answers: the agent of ${node} is stopped, or the node is unreachable` }),
  };
}

function whyNoPath(self: Peer, peer: Peer): string {
  const keyless = [self, peer].find(({ keys }) => keys === undefined);
  if (keyless !== undefined && !peer.isSameSite) return `${keyless.name} has no WireGuard keys`;
  return `no probe has returned: check that UDP ports ${overlayPorts.mesh} to ${overlayPorts.vxlan} are open between the nodes`;
}
