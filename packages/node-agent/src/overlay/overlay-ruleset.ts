import type { Chain, NamedSet, Ruleset } from '../network/ruleset.ts';
import { type OverlayNames, overlayPorts, underlayMark } from './overlay-names.ts';
import type { Peer } from './overlay-topology.ts';

export interface OverlayRulesetInput {
  readonly names: OverlayNames;
  readonly bridge: string;
  readonly clusterCidr: string;
  readonly self: Peer;
  readonly peers: readonly Peer[];
  /** The peers for which a path was chosen. */
  readonly routed: readonly Peer[];
  /** The peers whose pod traffic must never be sent or accepted outside WireGuard. */
  readonly encrypted: readonly Peer[];
}

/** The overlay's nftables table. A failover does not change it. */
export function overlayRuleset(input: OverlayRulesetInput): Ruleset {
  const { names, bridge, clusterCidr, self, peers, routed, encrypted } = input;
  const { vxlan, mesh, relay0, relay1, transit } = names.devices;
  const listOf = (...devices: string[]) => `{ ${devices.map((device) => `"${device}"`).join(', ')} }`;
  const wireGuard = listOf(mesh, relay0, relay1, transit);
  const ownTunnels = listOf(vxlan, mesh, relay0, relay1);
  const probePorts = `${overlayPorts.firstProbe}-${overlayPorts.lastProbe}`;
  const setOf = (flags: string, elements: readonly string[]): NamedSet => ({
    kind: 'set',
    declaration: `type ipv4_addr;${flags}`,
    elements: new Map(elements.map((element) => [element, ''])),
  });
  const blocksOf = (list: readonly Peer[]) => list.map(({ podCidr }) => podCidr);
  const addressesOf = (list: readonly Peer[]) => list.map(({ address }) => address);
  const sets = new Map([
    ['routed-pods', setOf(' flags interval;', blocksOf(routed))],
    ['encrypted-pods', setOf(' flags interval;', blocksOf(encrypted))],
    ['nodes', setOf('', addressesOf(peers))],
    ['site-nodes', setOf('', addressesOf(peers.filter(({ isSameSite }) => isSameSite)))],
    ['gateways', setOf('', [self.gateway, ...peers.map(({ gateway }) => gateway)])],
  ]);
  const chain = (hook: string, ...rules: string[]): Chain => ({ hook: `type ${hook};`, rules });
  // The kernel drops a masqueraded connection when its outgoing device changes.
  const keepRoute = (destinations: string) =>
    `ct status snat ct direction original ct reply ip saddr ${destinations} ct reply ip daddr != ${clusterCidr} meta mark set meta mark | ${underlayMark}`;
  const chains = new Map([
    [
      'enter',
      chain(
        'filter hook prerouting priority -310',
        `ip saddr @encrypted-pods iifname != ${wireGuard} drop`,
        // A relay may see only one direction of a connection.
        `iifname "${transit}" notrack`,
      ),
    ],
    ['keep-route', chain('filter hook prerouting priority -140', keepRoute(clusterCidr), keepRoute('@nodes'))],
    ['keep-route-local', chain('route hook output priority -140', keepRoute(clusterCidr))],
    [
      'input',
      chain(
        'filter hook input priority -10',
        `iifname "${transit}" drop`,
        `iifname "${bridge}" udp dport { ${overlayPorts.vxlan}, ${probePorts} } drop`,
        `udp dport ${overlayPorts.vxlan} ip saddr != @site-nodes drop`,
      ),
    ],
    [
      'output',
      // A mesh VPN tries all addresses of a peer. If its bridge address answered, each tunnel could carry the other.
      chain(
        'filter hook output priority -10',
        `oifname ${ownTunnels} ip daddr @gateways udp dport != { 53, ${probePorts} } ct direction original drop`,
      ),
    ],
    [
      'forward',
      chain(
        'filter hook forward priority -20',
        `iifname "${transit}" oifname != "${transit}" drop`,
        `iifname "${transit}" accept`,
        // After source NAT, these packets would look as if the node had sent them.
        `udp dport ${probePorts} ip daddr @gateways drop`,
        `udp dport ${overlayPorts.vxlan} ip daddr @site-nodes drop`,
        `oifname ${ownTunnels} tcp flags syn / syn,rst tcp option maxseg size set rt mtu`,
      ),
    ],
    [
      'leave',
      chain(
        'nat hook postrouting priority 80',
        // The bridge's address is valid on every path, so these connections survive a failover.
        `ip daddr @routed-pods ip saddr != ${self.podCidr} snat to ${self.gateway}`,
        // Pods keep their address when they reach a node through a tunnel. A connection is translated only once.
        `oifname ${ownTunnels} ip daddr @nodes ip saddr ${self.podCidr} snat to ip saddr`,
      ),
    ],
    [
      'require-encryption',
      // This holds even if another program removes the routing rules.
      chain(
        'filter hook postrouting priority 110',
        `ip daddr @encrypted-pods oifname != ${wireGuard} meta mark & ${underlayMark} == 0 drop`,
      ),
    ],
  ]);
  return { sets, chains };
}
