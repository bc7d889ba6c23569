import type { AgentNetworkStatus, PeerStatus } from '@berth/api/overlay';
import { Gauge, type Registry } from 'prom-client';

/** The metrics of the paths to other nodes and of load balancer addresses. They are read at scrape time. */
export function registerNetworkMetrics(registry: Registry, status: () => AgentNetworkStatus): void {
  type Sample = readonly [labels: Record<string, string>, value: number | undefined];
  const gauge = (name: string, help: string, labelNames: string[], samples: () => readonly Sample[]) =>
    new Gauge({
      name,
      help,
      labelNames,
      registers: [registry],
      collect() {
        this.reset();
        for (const [labels, value] of samples()) if (value !== undefined) this.set(labels, value);
      },
    });
  const perPeer = (name: string, help: string, value: (peer: PeerStatus) => number | undefined) =>
    gauge(name, help, ['peer'], () => status().peers.map((peer) => [{ peer: peer.node }, value(peer)]));
  gauge(
    'berth_agent_peer_path_info',
    'Always 1. The path to the pods of another node: plain, vxlan, wireguard, relay or none.',
    ['peer', 'path', 'relay', 'encrypted'],
    () =>
      status().peers.map(({ node, path, relay = '', encrypted }) => [
        { peer: node, path, relay, encrypted: String(encrypted) },
        1,
      ]),
  );
  perPeer('berth_agent_peer_reachable', '1 while probes return over the path in use.', ({ reachable }) =>
    reachable === undefined ? undefined : Number(reachable),
  );
  perPeer('berth_agent_peer_round_trip_seconds', 'Smoothed round-trip time of the path in use.', ({ roundTripMs }) =>
    roundTripMs === undefined ? undefined : roundTripMs / 1000,
  );
  perPeer(
    'berth_agent_peer_loss_ratio',
    'Share of the last 100 probes that got no reply.',
    ({ lossRatio }) => lossRatio,
  );
  perPeer('berth_agent_peer_mtu_bytes', 'Probed MTU of the tunnel in use.', ({ mtu }) => mtu);
  gauge('berth_agent_avoided_nodes', 'Unreachable nodes whose endpoints this node avoids.', [], () => [
    [{}, status().avoided?.nodes.length],
  ]);
  gauge(
    'berth_agent_pool_address_held',
    'Always 1. A load balancer address that the node holds.',
    ['address', 'pool'],
    () => status().addresses.map(({ address, pool }) => [{ address, pool }, 1]),
  );
}
