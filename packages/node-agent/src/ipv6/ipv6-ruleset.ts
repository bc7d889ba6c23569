import { parseCidr } from '@berth/api';
import { proxyAddressOf } from '@berth/api/ingress';
import { type agentV1, withBalancerIps } from '@berth/wire';
import type { CheckedTable } from '../network/network-table-check.ts';
import type { Chain, NamedSet, Ruleset } from '../network/ruleset.ts';
import type { ProxyLink } from './proxy-link.ts';

/** A port of the node's address that leads to its proxy. */
export interface ProxyPort {
  readonly port: number;
  readonly listenPort: number;
  /** The IPv6 clients that are admitted. Undefined means all. */
  readonly sourceRanges: readonly string[] | undefined;
}

/** The ports at which the node's IPv4 address leads to its own proxy. An Entrance with a pool address has none. */
export function proxyPorts(
  table: CheckedTable,
  services: readonly agentV1.ServiceEntry[],
  nodeName: string,
): readonly ProxyPort[] {
  const node = table.routes.find((route) => route.nodeName === nodeName);
  if (node === undefined) return [];
  const proxyIp = proxyAddressOf(parseCidr(node.podCidr));
  return services
    .map((service) => withBalancerIps(service, [node], table.routes))
    .flatMap(({ namespace, name, ports }) =>
      ports.flatMap(({ protocol, port, balancerIps, endpoints }) => {
        const listenPort = endpoints.find(({ ip, ready }) => ip === proxyIp && ready)?.port;
        if (protocol !== 'TCP' || listenPort === undefined || !balancerIps.includes(node.nodeIp)) return [];
        return { port, listenPort, sourceRanges: table.ipv6SourceRanges(`${namespace}/${name}`) };
      }),
    );
}

export interface Ipv6RulesetInput {
  readonly address: string;
  readonly link: ProxyLink;
  readonly ports: readonly ProxyPort[];
  /** Whether the host forwards IPv6 for its own purposes. */
  readonly isRouter: boolean;
}

/** The node's only IPv6 table. ICMPv6 errors pass with the connection that they belong to. */
export function ipv6Ruleset({ address, link: { device, proxyAddress }, ports, isRouter }: Ipv6RulesetInput): Ruleset {
  const translations = ports.flatMap(({ port, listenPort, sourceRanges = ['::/0'] }) => [
    ...sourceRanges.map((range) => `tcp dport ${port} ip6 saddr ${range} dnat to [${proxyAddress}]:${listenPort}`),
    `tcp dport ${port} drop`,
  ]);
  const enter = [`ip6 daddr ${address} goto ports`];
  const forward = [
    // The proxy would take such a source for an IPv4 address.
    `oifname "${device}" ip6 saddr ::/80 drop`,
    // This includes the proxies of other nodes on this machine.
    'oifname "bv*" ct status dnat accept',
    'iifname "bv*" ct status dnat ct direction reply accept',
    `oifname "${device}" drop`,
    `iifname "${device}" drop`,
  ];
  // With br_netfilter, frames that stay on one bridge pass this hook too. nft compares two interfaces only through a set.
  const noRouting = ['meta iifkind "bridge" update @bridged { iif . iif }', 'iif . oif @bridged accept', 'drop'];
  const bridged: NamedSet = {
    kind: 'set',
    declaration: 'type iface_index . iface_index; flags dynamic,timeout; timeout 1m;',
  };
  const chains = new Map<string, Chain>([
    ['ports', { rules: translations }],
    ['enter', { hook: 'type nat hook prerouting priority -104;', rules: enter }],
    ['enter-local', { hook: 'type nat hook output priority -104;', rules: enter }],
    [
      'forward',
      { hook: 'type filter hook forward priority -10;', rules: isRouter ? forward : [...forward, ...noRouting] },
    ],
  ]);
  return { sets: new Map([['bridged', bridged]]), chains };
}
