// Docker's resolver at 127.0.0.11, as NAT rules in a pod's network namespace. No process runs there, so the rules work
// while the agent restarts.
import { isIpv4, type Pod } from '@berth/api';
import type { HostCommands } from '../host/host-commands.ts';
import { sysctlCommands } from './pod-interface.ts';
import { type Chain, type Ruleset, rulesetReplacement } from './ruleset.ts';

export const dockerResolverAddress = '127.0.0.11';

/** Above the ephemeral range. Only packets from the node are translated, so the pod may use the ports too. */
const firstRelayPort = 65_531;

/**
 * The node reaches one of a pod's own name servers through a port of that pod, whose kernel forwards the query from
 * the pod's address. So the pod's policies, routes and static addresses apply to it.
 */
export interface DnsRelay {
  readonly server: string;
  readonly port: number;
}

/** Undefined for a pod that names no servers. Pods have no route to an IPv6 server. */
export function dnsRelaysOf({ spec }: Pod): readonly DnsRelay[] | undefined {
  const servers = spec.dnsConfig?.nameservers ?? [];
  if (servers.length === 0) return undefined;
  return servers.filter(isIpv4).map((server, at) => ({ server, port: firstRelayPort + at }));
}

export interface PodResolver {
  /** A process in the pod's network namespace. */
  readonly pid: number;
  readonly podIp: string;
  readonly gateway: string;
  readonly relays: readonly DnsRelay[];
}

/** Idempotent. The pod's interface must exist. */
export async function openPodResolver(commands: HostCommands, resolver: PodResolver): Promise<void> {
  const relaying = {
    'net.ipv4.conf.eth0.forwarding': '1',
    'net.ipv4.conf.eth0.send_redirects': '0',
    'net.ipv4.conf.all.send_redirects': '0',
  };
  const sysctls = { 'net.ipv4.conf.eth0.route_localnet': '1', ...(resolver.relays.length > 0 && relaying) };
  // The rules come first, because one of them guards what `route_localnet` opens.
  const script = ['nft "$0"', ...sysctlCommands(sysctls)].join(' && ');
  const rules = rulesetReplacement('berth-resolver', resolverRuleset(resolver)).join('\n');
  await commands.run('nsenter', [`--net=/proc/${resolver.pid}/ns/net`, '--', 'sh', '-c', script, rules]);
}

function resolverRuleset({ gateway, podIp, relays }: PodResolver): Ruleset {
  const chain = (hook: string, ...rules: readonly string[]): Chain => ({ hook: `type ${hook};`, rules });
  const atPort = (port: number, match: string, action: string): readonly string[] =>
    ['udp', 'tcp'].map((protocol) => `${match} ${protocol} dport ${port} ${action}`);
  const [loopback, fromNode] = ['127.0.0.0/8', `ip saddr ${gateway}`];
  const chains = {
    guard: chain(
      'filter hook prerouting priority -300',
      ...['daddr', 'saddr'].map((field) => `iifname "eth0" ip ${field} ${loopback} drop`),
    ),
    query: chain(
      'nat hook output priority -110',
      ...atPort(53, `ip daddr ${dockerResolverAddress}`, `dnat ip to ${gateway}`),
    ),
    leave: chain('nat hook postrouting priority 90', `ip saddr ${loopback} ip daddr ${gateway} snat ip to ${podIp}`),
  };
  const relayChains = {
    relay: chain(
      'nat hook prerouting priority -110',
      ...relays.flatMap(({ port, server }) => atPort(port, `${fromNode} ip daddr ${podIp}`, `dnat ip to ${server}:53`)),
    ),
    'relay-leave': chain('nat hook postrouting priority 90', ...atPort(53, fromNode, 'masquerade')),
    // A server in the pod itself may answer only local clients.
    'relay-local': chain('nat hook input priority 90', `${fromNode} ip daddr ${loopback} snat ip to 127.0.0.1`),
  };
  return { sets: new Map(), chains: new Map(Object.entries({ ...chains, ...(relays.length > 0 && relayChains) })) };
}
