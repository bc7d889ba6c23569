import { cidrContains, parseCidr, parseIpv4 } from '@berth/api';
import { addressOwners, type OwnersInput } from './address-owners.ts';
import { addTargetChains } from './endpoint-chains.ts';
import { type Reach, unknownReach } from './endpoint-choice.ts';
import { perEntry } from './per-entry.ts';
import type { Chain, NamedSet, Ruleset } from './ruleset.ts';
import { concernsService } from './service-reach.ts';
import { kernelProtocols, type ServiceTarget, serviceTargets } from './service-targets.ts';

export type { PortPredicate } from './address-owners.ts';

export interface ServiceRulesetInput extends OwnersInput {
  /** Addresses that Berth created for local nodes. No other cluster on this host may serve them. */
  readonly createdAddresses: readonly string[];
  /** The load balancer addresses that were allocated from pools. */
  readonly poolAddresses?: ReadonlySet<string>;
  readonly reach?: Reach;
}

export interface ServiceRuleset extends Ruleset {
  /** See `AddressOwners`. */
  readonly conflicts: readonly string[];
}

/** A chain that only this form of the table has: agents of earlier versions write the same table without it. */
export const dropInvalidChain = 'drop-invalid';

const nodePortRange = '30000-32767';

/**
 * The nftables table of services. A map lookup by address, protocol and port jumps to one chain per service port,
 * whose rule picks a random endpoint. So the cost of a connection does not depend on the number of services, and
 * changing a service touches one chain.
 *
 * Source addresses are preserved whenever the reply returns through this host. Other traffic is masqueraded.
 */
export function serviceRuleset(input: ServiceRulesetInput): ServiceRuleset {
  const sets = new Map<string, NamedSet>();
  const chains = new Map<string, Chain>();
  const targets = serviceTargets(input.services, input.localNodes, input.poolAddresses);
  const addresses = new Map<string, string>();
  const balancers = new Map<string, string>();
  const atRouter = new Map<string, string>();
  const nodePorts = new Map<string, string>();
  const rejected = new Map<string, string>();
  const hairpins = new Map<string, string>();
  const others = new Map<string, string>();
  const programs = new Map<string, string>();
  const { conflicts, owned } = addressOwners(targets, input);
  for (const { target, balancerIps, externalIps, localExternalIps, nodePort, nodePortExceptions, routerIps } of owned) {
    const { cluster, parts } = chainsOf(target, input.reach ?? unknownReach);
    for (const [name, set] of parts.sets) sets.set(name, set);
    for (const [name, chain] of parts.chains) chains.set(name, chain);
    const keyOf = (ip: string, port = target.port) => `${ip} . ${target.protocol} . ${port}`;
    for (const ip of [target.clusterIp, ...externalIps]) {
      if (cluster === undefined) rejected.set(keyOf(ip), '');
      else addresses.set(keyOf(ip), `goto ${ip === target.clusterIp ? cluster.inside : cluster.outside}`);
    }
    // A pool address belongs to its Service alone, so it comes before host ports and programs.
    for (const ip of target.poolIps) {
      if (cluster === undefined) rejected.set(keyOf(ip), '');
      else if (!addresses.has(keyOf(ip))) addresses.set(keyOf(ip), `goto ${cluster.balanced}`);
    }
    if (cluster === undefined) continue;
    for (const ip of balancerIps) balancers.set(keyOf(ip), `goto ${cluster.balanced}`);
    for (const ip of routerIps) atRouter.set(keyOf(ip), `goto ${cluster.balanced}`);
    // Like the addresses of load balancers, these are looked up after the host ports of pods.
    for (const ip of localExternalIps) balancers.set(keyOf(ip), `goto ${cluster.outside}`);
    if (nodePort !== 0) nodePorts.set(`${target.protocol} . ${nodePort}`, `goto ${cluster.outside}`);
    for (const ip of nodePortExceptions) programs.set(keyOf(ip, nodePort), '');
    const { local, outsidePods } = endpointAddresses(target, ...input.podCidrs);
    for (const ip of local) hairpins.set(`${ip} . ${ip}`, '');
    for (const ip of outsidePods) others.set(ip, '');
  }
  const cidrs = (list: readonly string[]) => new Map([...new Set(list)].sort().map((cidr) => [cidr, '']));
  const key = 'ipv4_addr . inet_proto . inet_service';
  sets.set('addresses', { kind: 'map', declaration: `type ${key} : verdict;`, elements: addresses });
  sets.set('balancers', { kind: 'map', declaration: `type ${key} : verdict;`, elements: balancers });
  if (atRouter.size > 0) {
    sets.set('at-router', { kind: 'map', declaration: `type ${key} : verdict;`, elements: atRouter });
    // Only for pods: the agent may reach a server or a tunnel at the same address.
    const rules = ['ip saddr @local-pods ip daddr . meta l4proto . th dport vmap @at-router'];
    chains.set('balance-at-router', { hook: 'type nat hook prerouting priority -104;', rules });
  }
  sets.set('node-ports', {
    kind: 'map',
    declaration: 'type inet_proto . inet_service : verdict;',
    elements: nodePorts,
  });
  sets.set('refused', { kind: 'set', declaration: `type ${key};`, elements: rejected });
  sets.set('programs', { kind: 'set', declaration: `type ${key};`, elements: programs });
  sets.set('hairpins', { kind: 'set', declaration: 'type ipv4_addr . ipv4_addr;', elements: hairpins });
  sets.set('other-endpoints', { kind: 'set', declaration: 'type ipv4_addr;', elements: others });
  const blocks = 'type ipv4_addr; flags interval;';
  sets.set('pods', { kind: 'set', declaration: blocks, elements: cidrs(input.podCidrs) });
  sets.set('local-pods', {
    kind: 'set',
    declaration: blocks,
    elements: cidrs(input.localNodes.map(({ podCidr }) => podCidr)),
  });
  sets.set('local-nodes', {
    kind: 'set',
    declaration: 'type ipv4_addr;',
    elements: new Map([...new Set(input.localNodes.map(({ nodeIp }) => nodeIp))].sort().map((ip) => [ip, ''])),
  });
  sets.set('made-addresses', { kind: 'set', declaration: 'type ipv4_addr;', elements: cidrs(input.createdAddresses) });
  for (const [name, chain] of fixedChains(input.serviceCidr)) chains.set(name, chain);
  return { sets, chains, conflicts };
}

const chainsOf = perEntry(
  (target: ServiceTarget, reach: Reach) => {
    const parts = { sets: new Map<string, NamedSet>(), chains: new Map<string, Chain>() };
    return { parts, cluster: addTargetChains(parts, target, reach) };
  },
  ({ service }, [before], [after]) => concernsService(service, before, after),
);

const endpointAddresses = perEntry(({ endpoints }: ServiceTarget, ...podCidrs: readonly string[]) => {
  const podBlocks = podCidrs.map(parseCidr);
  const isPod = (ip: string): boolean => podBlocks.some((block) => cidrContains(block, parseIpv4(ip)));
  return {
    local: endpoints.filter(({ isLocal }) => isLocal).map(({ ip }) => ip),
    outsidePods: endpoints.map(({ ip }) => ip).filter((ip) => !isPod(ip)),
  };
});

function fixedChains(serviceCidr: string | undefined): readonly [string, Chain][] {
  const leaveToProgram = 'ip daddr . meta l4proto . th dport @programs return';
  const lookUp = [
    'ip daddr . meta l4proto . th dport vmap @addresses',
    leaveToProgram,
    'ip daddr @local-nodes meta l4proto . th dport vmap @node-ports',
  ];
  // A connection is translated only once, so a no-op DNAT keeps later chains from translating it.
  const keep = [...kernelProtocols.values()].map(
    (protocol) => `ip daddr @made-addresses ${protocol} dport ${nodePortRange} dnat ip to ip daddr`,
  );
  const lookUpElsewhere = [leaveToProgram, 'fib daddr type local meta l4proto . th dport vmap @node-ports'];
  const balance = ['ip daddr . meta l4proto . th dport vmap @balancers'];
  const rejectRules = [
    'ip daddr . meta l4proto . th dport @refused goto refuse',
    ...(serviceCidr === undefined ? [] : [`ip daddr ${serviceCidr} goto refuse`]),
  ];
  return [
    // route_localnet admits replies to 127.0.0.1 from other hosts (see node-routes.ts). Drop all other such traffic.
    [
      'guard',
      { hook: 'type filter hook prerouting priority -300;', rules: ['iifname != "lo" ip daddr 127.0.0.0/8 drop'] },
    ],
    ['enter', { hook: 'type nat hook prerouting priority -110;', rules: lookUp }],
    ['enter-local', { hook: 'type nat hook output priority -110;', rules: lookUp }],
    // After the host ports of pods, which go first.
    ['balance', { hook: 'type nat hook prerouting priority -104;', rules: balance }],
    ['balance-local', { hook: 'type nat hook output priority -104;', rules: balance }],
    // Other clusters may have node addresses on this host. Each claims its own before any serves the remaining ones.
    ['keep', { hook: 'type nat hook prerouting priority -103;', rules: keep }],
    ['keep-local', { hook: 'type nat hook output priority -103;', rules: keep }],
    ['enter-elsewhere', { hook: 'type nat hook prerouting priority -102;', rules: lookUpElsewhere }],
    ['enter-elsewhere-local', { hook: 'type nat hook output priority -102;', rules: lookUpElsewhere }],
    [
      dropInvalidChain,
      {
        hook: 'type filter hook prerouting priority -150;',
        // Invalid packets are not reverse-translated. The receiver would see an unknown source and reset the
        // connection.
        rules: ['ct state invalid ip saddr @pods drop', 'ct state invalid ip daddr @pods drop'],
      },
    ],
    // SCTP ignores "port unreachable", and would repeat its request until it times out.
    [
      'refuse',
      {
        rules: [
          'meta l4proto tcp reject with tcp reset',
          'meta l4proto sctp reject with icmp type prot-unreachable',
          'reject',
        ],
      },
    ],
    // Runs before Docker's rules, which drop silently.
    ['refuse-forwarded', { hook: 'type filter hook forward priority -10;', rules: rejectRules }],
    ['refuse-local', { hook: 'type filter hook output priority -10;', rules: rejectRules }],
    [
      'leave',
      {
        hook: 'type nat hook postrouting priority 90;',
        rules: [
          // A pod that calls itself through a service must not see its own address as the caller's.
          'ct status dnat ip saddr . ip daddr @hairpins masquerade',
          // A client on this machine called a node port at 127.0.0.1.
          'ct status dnat ip saddr 127.0.0.0/8 masquerade',
          // An external client reached a node port here and is served by another host, so the reply must return through
          // this one. Other clusters on this host also use DNAT, so match only our endpoints.
          'ct status dnat ip daddr @pods ip daddr != @local-pods ip saddr != @local-pods fib saddr type != local masquerade',
          'ct status dnat ip daddr @other-endpoints ip saddr != @local-pods fib saddr type != local masquerade',
          // Hosts outside the cluster have no route back to a pod.
          'ip saddr @local-pods ip daddr != @pods masquerade',
        ],
      },
    ],
  ];
}
