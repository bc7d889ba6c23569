import { parseCidr } from '@berth/api';
import { proxyAddressOf } from '@berth/api/ingress';
import { type ClientRulesInput, clientChains } from './client-rules.ts';
import type { Chain, NamedSet, Ruleset } from './ruleset.ts';
import { kernelProtocols } from './service-targets.ts';

/** A chain that only this form of the table has: agents of earlier versions write the same table without it. */
export const dropInvalidChain = 'drop-invalid';

const nodePortRange = '30000-32767';

interface FixedRulesInput extends ClientRulesInput {
  readonly podCidrs: readonly string[];
  readonly createdAddresses: readonly string[];
  /** Whether a load balancer has a public address that a router translates. */
  readonly hasRouter: boolean;
}

/**
 * The service table without any Service. Source addresses are preserved whenever the reply returns through this host.
 * Other traffic is masqueraded.
 */
export function fixedRules(input: FixedRulesInput): Ruleset {
  const { createdAddresses, hasRouter, localNodes, podCidrs, serviceCidr } = input;
  const set = (type: string, keys: readonly string[] = []): NamedSet => ({
    kind: 'set',
    declaration: `type ${type};`,
    elements: new Map(keys.toSorted().map((key) => [key, ''])),
  });
  const map = (type: string): NamedSet => ({ kind: 'map', declaration: `type ${type} : verdict;` });
  const [place, blocks] = ['ipv4_addr . inet_proto . inet_service', 'ipv4_addr; flags interval'];
  const [localPods, localIps] = [localNodes.map(({ podCidr }) => podCidr), localNodes.map(({ nodeIp }) => nodeIp)];
  const sets = {
    addresses: map(place),
    balancers: map(place),
    ...(hasRouter && { 'at-router': map(place) }),
    'node-ports': map('inet_proto . inet_service'),
    replicas: map('ipv4_addr'),
    proxies: set(
      'ipv4_addr',
      localPods.map((block) => proxyAddressOf(parseCidr(block))),
    ),
    refused: set(place),
    programs: set(place),
    hairpins: set('ipv4_addr . ipv4_addr'),
    'other-endpoints': set('ipv4_addr'),
    pods: set(blocks, podCidrs),
    'local-pods': set(blocks, localPods),
    'local-nodes': set('ipv4_addr', localIps),
    'made-addresses': set('ipv4_addr', createdAddresses),
  };
  const chains = new Map([...fixedChains(serviceCidr), ...clientChains(input)]);
  // Only for pods: the agent may reach a server or a tunnel at the same address.
  const rules = ['ip saddr @local-pods ip daddr . meta l4proto . th dport vmap @at-router'];
  if (hasRouter) chains.set('balance-at-router', { hook: 'type nat hook prerouting priority -104;', rules });
  return { sets: new Map(Object.entries(sets)), chains };
}

function fixedChains(serviceCidr: string | undefined): readonly [string, Chain][] {
  const leaveToProgram = 'ip daddr . meta l4proto . th dport @programs return';
  const lookUp = [
    'ip daddr . meta l4proto . th dport vmap @addresses',
    leaveToProgram,
    'ip daddr @local-nodes meta l4proto . th dport vmap @node-ports',
  ];
  // Only for pods. Probes come from the host, and the ingress proxy chooses replicas itself.
  const forwardToReplicas = 'ip saddr @local-pods ip saddr != @proxies ip daddr vmap @replicas';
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
    ['enter', { hook: 'type nat hook prerouting priority -110;', rules: [...lookUp, forwardToReplicas] }],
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
