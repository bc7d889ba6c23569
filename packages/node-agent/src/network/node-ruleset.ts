import { type DestinationScope, destinationChains } from './destination-rules.ts';
import type { HostPort } from './host-ports.ts';
import type { Chain, NamedSet, Ruleset } from './ruleset.ts';
import type { StaticRoute } from './stack-addresses.ts';

/** Further queries of a pod are dropped before they reach the socket that all pods share. */
const queriesPerSecond = 5000;
/** Less than half of what that socket holds. */
const queryBurst = 4000;

export interface OpenedPort extends HostPort {
  readonly podIp: string;
}

export interface NodeRulesetInput {
  readonly bridge: string;
  readonly openedPorts: readonly OpenedPort[];
  /**
   * The addresses for host ports without a `hostIP`. Empty means all local addresses. Nodes that share a host set it so
   * that their ports do not collide.
   */
  readonly nodeIps: readonly string[];
  readonly staticRoutes?: readonly StaticRoute[];
  /** Undefined until the node has its pod range. */
  readonly destinations?: DestinationScope | undefined;
}

/**
 * The nftables table of one node: its host ports, the static addresses of stacks, and guards for loopback addresses and
 * the proxies' destinations.
 */
export function nodeRuleset(input: NodeRulesetInput): Ruleset {
  const { bridge, openedPorts, nodeIps, destinations, staticRoutes = [] } = input;
  const lookUp = openedPorts.flatMap((port) => portRules(port, nodeIps));
  const reachingThemselves = [
    ...openedPorts.map(({ podIp }) => podIp),
    ...staticRoutes.flatMap(({ replicas }) => replicas),
  ];
  const hairpins = new Map(reachingThemselves.map((ip) => [`${ip} . ${ip}`, '']));
  const sets = new Map<string, NamedSet>([
    ['hairpins', { kind: 'set', declaration: 'type ipv4_addr . ipv4_addr;', elements: hairpins }],
    ['dns-clients', { kind: 'set', declaration: 'type ipv4_addr; size 65535; flags dynamic,timeout; timeout 1m;' }],
  ]);
  const limit = `update @dns-clients { ip saddr limit rate over ${queriesPerSecond}/second burst ${queryBurst} packets }`;
  const chains = new Map<string, Chain>([
    // route_localnet admits replies to 127.0.0.1 from the bridge. Drop all other traffic to loopback.
    [
      'guard',
      { hook: 'type filter hook prerouting priority -300;', rules: [`iifname "${bridge}" ip daddr 127.0.0.0/8 drop`] },
    ],
    [
      'enter',
      { hook: 'type nat hook prerouting priority -105;', rules: [...staticRoutes.flatMap(staticRules), ...lookUp] },
    ],
    [
      'limit-dns',
      {
        hook: 'type filter hook input priority -10;',
        rules: [`iifname "${bridge}" meta l4proto { tcp, udp } th dport 53 ${limit} drop`],
      },
    ],
    ['enter-local', { hook: 'type nat hook output priority -105;', rules: lookUp }],
    [
      'leave',
      {
        hook: 'type nat hook postrouting priority 85;',
        rules: [
          'ct status dnat ip saddr . ip daddr @hairpins masquerade',
          `ct status dnat ip saddr 127.0.0.0/8 oifname "${bridge}" masquerade`,
        ],
      },
    ],
    ...(destinations === undefined ? [] : destinationChains(destinations)),
  ]);
  return { sets, chains };
}

function staticRules({ address, clients, replicas, verdict }: StaticRoute): readonly string[] {
  return [
    ...replicas.map((ip) => `ip daddr ${address} ip saddr ${ip} dnat ip to ${ip}`),
    ...(clients.length === 0 ? [] : [`ip daddr ${address} ip saddr { ${clients.join(', ')} } ${verdict}`]),
  ];
}

function portRules(
  { protocol, hostPort, containerPort, hostIp, podIp }: OpenedPort,
  nodeIps: readonly string[],
): readonly string[] {
  const action = `${protocol} dport ${hostPort} dnat ip to ${podIp}:${containerPort}`;
  if (hostIp !== '') return [`ip daddr ${hostIp} ${action}`];
  if (nodeIps.length === 0) return [`fib daddr type local ${action}`];
  return nodeIps.map((address) => `ip daddr ${address} ${action}`);
}
