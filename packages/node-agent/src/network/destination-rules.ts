// The packet rules for the proxy's connections to destinations that users name. The proxy's network namespace labels
// their SYN packets, and every node refuses a labelled packet that is for itself, for a pod or for a translated port.
import { createHash } from 'node:crypto';
import { type Cidr, formatCidr } from '@berth/api';
import { proxyAddressOf } from '@berth/api/ingress';
import type { Chain, Ruleset } from './ruleset.ts';

export interface DestinationScope {
  readonly clusterId: string;
  /** The pod range of the cluster. */
  readonly clusterCidr: string;
  /** The pod range of this node. */
  readonly podCidr: Cidr;
}

/** The source addresses of these connections. They exist only in the proxy's network namespace. */
export const restrictedSources = { backend: '169.254.1.1', auth: '169.254.1.2' } as const;

/** The bit of the conntrack mark for a connection that the node has checked. */
const checkedMark = '0x1000';
const isSyn = 'tcp flags & (syn | ack) == syn';
const isSynAck = 'tcp flags & (syn | ack) == syn | ack';
const refuse = 'meta l4proto tcp reject with tcp reset';
/** The proxy listens below this range. */
const clientPorts = '32768-60999';

/**
 * The IP identification and the TCP window of a labelled SYN. Unlike a mark or a source address, they reach another
 * node also through NAT, and other hosts accept any value. Nodes of all releases must compute the same ones.
 */
function labelOf(clusterId: string): { readonly id: number; readonly backend: number; readonly auth: number } {
  const hash = createHash('sha256').update(clusterId).digest();
  // Operating systems use even windows or 65535.
  const window = 32_769 + 2 * (hash.readUInt16BE(2) % 16_000);
  return { id: hash.readUInt16BE(0) | 1, backend: window, auth: window + 2 };
}

function chain(hook: string, ...rules: readonly string[]): Chain {
  return { hook: `type ${hook};`, rules };
}

/** The table in the proxy's network namespace. */
export function labellingRuleset({ clusterId, clusterCidr, podCidr }: DestinationScope, serviceCidr: string): Ruleset {
  const label = labelOf(clusterId);
  const sources = `{ ${Object.values(restrictedSources).join(', ')} }`;
  // Ordinary requests need no connection tracking.
  const untracked = (ownPort: string, peer: string) => [
    `tcp ${ownPort} != ${clientPorts} notrack`,
    `ip ${peer} ${clusterCidr} notrack`,
  ];
  const chains = {
    'untracked-in': chain('filter hook prerouting priority -300', ...untracked('dport', 'saddr')),
    'untracked-out': chain('filter hook output priority -300', ...untracked('sport', 'daddr')),
    label: chain(
      'filter hook output priority 0',
      `ip saddr != ${sources} accept`,
      `fib daddr type local ${refuse}`,
      ...[clusterCidr, serviceCidr].map((range) => `ip daddr ${range} ${refuse}`),
      ...(['backend', 'auth'] as const).map(
        (use) => `ip saddr ${restrictedSources[use]} ${isSyn} ip id set ${label.id} tcp window set ${label[use]}`,
      ),
    ),
    leave: chain(
      'nat hook postrouting priority 100',
      `ip saddr ${sources} meta l4proto tcp snat to ${proxyAddressOf(podCidr)}:${clientPorts}`,
    ),
    // Only the node's rules label the reply, so no connection opens while they are missing.
    'require-check': chain('filter hook input priority 0', `ip daddr ${sources} ${isSynAck} ip id != ${label.id} drop`),
  };
  return { sets: new Map(), chains: new Map(Object.entries(chains)) };
}

/** The chains of every node, also of one without a proxy. They see a destination after its translation. */
export function destinationChains({ clusterId, clusterCidr, podCidr }: DestinationScope): readonly [string, Chain][] {
  const { id, backend, auth } = labelOf(clusterId);
  const isLabelled = `ip id ${id} ${isSyn} tcp window { ${backend}, ${auth} }`;
  const admit = `ct mark set ct mark | ${checkedMark} accept`;
  const proxy = proxyAddressOf(podCidr);
  return Object.entries({
    destination: {
      rules: [
        // An authentication request may return to a proxy, which recognizes it. The last node decides about that.
        `tcp window ${auth} ip daddr ${proxy} ${admit}`,
        `ip daddr ${formatCidr(podCidr)} ${refuse}`,
        `tcp window ${auth} ip daddr ${clusterCidr} ${admit}`,
        `ct status dnat ${refuse}`,
        admit,
      ],
    },
    'destination-local': chain('filter hook input priority -15', `${isLabelled} ${refuse}`),
    'destination-forwarded': chain(
      'filter hook forward priority -15',
      `${isLabelled} goto destination`,
      `ip daddr ${proxy} ${isSynAck} ct mark & ${checkedMark} != 0 ip id set ${id}`,
    ),
  });
}
