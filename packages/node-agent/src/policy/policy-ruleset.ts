import { createHash } from 'node:crypto';
import { formatIpv4, isIpv4, parseNetwork } from '@berth/api';
import {
  type PolicyDirection,
  type PolicyMode,
  type PolicySection,
  type PolicySectionEntry,
  type PortRange,
  policyDirections,
  type ResolvedPeer,
} from '@berth/api/network-policy';
import { perEntry } from '../network/per-entry.ts';
import type { Chain, NamedSet, Ruleset } from '../network/ruleset.ts';

/** A pod of this node that has an address. */
export interface LocalPod {
  readonly namespace: string;
  readonly address: string;
  /** Keys of rules entries of the section. A key that the section lacks allows nothing. Empty means not isolated. */
  readonly ingress: readonly string[];
  readonly egress: readonly string[];
}

export interface PolicyRulesetInput {
  readonly mode: PolicyMode;
  readonly section: PolicySection;
  readonly pods: readonly LocalPod[];
  readonly bridge: string;
  /** The pod CIDR of this node. */
  readonly nodeCidr: string;
}

/** Each namespace and direction records this many denied flows. Further flows are only counted. */
const deniedFlowsMax = 1024;
/** A denied flow is forgotten this long after its last packet. */
export const deniedFlowSeconds = 3600;

/** The addresses of a connection after destination NAT, which are the same for the packets of both directions. */
const source = 'ct original ip saddr';
const destination = 'ct reply ip saddr';
const destinationPort = 'ct reply proto-src';

/**
 * The nftables table that enforces the policies of one node's pods. Established connections get no shortcut: every
 * packet is checked against the current rules, so a changed policy stops open streams.
 */
export function policyRuleset(input: PolicyRulesetInput): Ruleset {
  const table = new TableDraft(input);
  const isolated = input.pods.filter(({ ingress, egress }) => ingress.length + egress.length > 0);
  if (isolated.length === 0) return table;
  for (const direction of policyDirections) {
    const pods = isolated.filter((pod) => pod[direction].length > 0);
    const elements = new Map(pods.map((pod) => [pod.address, `goto ${table.podChain(pod, direction)}`]));
    table.sets.set(direction, { kind: 'map', declaration: 'type ipv4_addr : verdict;', elements });
  }
  const addresses = isolated.map(({ address }) => address);
  table.sets.set('isolated', plainSet('ipv4_addr', addresses));
  const selfPairs = addresses.map((address) => `${address} . ${address}`);
  table.sets.set('hairpins', plainSet('ipv4_addr . ipv4_addr', selfPairs));
  for (const [name, chain] of baseChains(input)) table.chains.set(name, chain);
  return table;
}

/** A packet must pass every base chain of its hook. Packets from the node to its pods pass no ingress chain. */
function baseChains({ mode, bridge, nodeCidr }: PolicyRulesetInput): readonly (readonly [string, Chain])[] {
  const enforced = (...rules: readonly string[]) => (mode === 'enforce' ? rules : []);
  // ICMP errors belong to a connection that was allowed.
  const related = 'ct state related accept';
  const exempt = [related, 'ip saddr . ip daddr @hairpins accept'];
  // Packets without a connection have no addresses to look up.
  const untracked = (field: string) => `ct state invalid,untracked ip ${field} @isolated drop`;
  const dns = ['udp', 'tcp'].map((protocol) => `meta l4proto ${protocol} ${destinationPort} 53 accept`);
  const toNode = [related, ...dns, `${source} vmap @egress`];
  const foreign = `ip saddr ${nodeCidr} iifname != "${bridge}" drop`;
  const at = (hook: string, priority: number) => `type filter hook ${hook} priority ${priority};`;
  return [
    [
      'forward-egress',
      { hook: at('forward', -6), rules: [...exempt, ...enforced(untracked('saddr')), `${source} vmap @egress`] },
    ],
    [
      'forward-ingress',
      {
        hook: at('forward', -5),
        rules: [...enforced(foreign, untracked('daddr')), ...exempt, `${destination} vmap @ingress`],
      },
    ],
    ['input', { hook: at('input', -5), rules: [...enforced(untracked('saddr')), ...toNode] }],
    ['output', { hook: at('output', -5), rules: toNode }],
  ];
}

class TableDraft implements Ruleset {
  readonly sets = new Map<string, NamedSet>();
  readonly chains = new Map<string, Chain>();
  readonly #input: PolicyRulesetInput;
  readonly #entriesOfGroups: ReadonlyMap<string, readonly PeersEntry[]>;

  constructor(input: PolicyRulesetInput) {
    this.#input = input;
    const peers = [...input.section.values()].filter((entry) => entry.kind === 'peers');
    this.#entriesOfGroups = Map.groupBy(peers, ({ group }) => group);
  }

  /** Pods with the same policies share a chain. */
  podChain(pod: LocalPod, direction: PolicyDirection): string {
    const { namespace, [direction]: keys } = pod;
    const name = `${direction}-${hashOf(namespace, ...keys)}`;
    if (this.chains.has(name)) return name;
    const jumps = keys.map((key) => `jump ${this.#policyChain(key, direction)}`);
    this.chains.set(name, { rules: [...jumps, `goto ${this.#denyChain(namespace, direction)}`] });
    return name;
  }

  #policyChain(key: string, direction: PolicyDirection): string {
    const name = `policy-${hashOf(key, direction)}`;
    if (this.chains.has(name)) return name;
    const entry = this.#input.section.get(key);
    const field = direction === 'ingress' ? source : destination;
    const rules = (entry?.kind === 'rules' ? entry.rules : []).flatMap(({ peers, ports }) => {
      const verdict = ports === undefined ? 'accept' : `jump ${this.#portsChain(ports)}`;
      return peers === undefined ? [verdict] : this.#setsOf(peers).map((set) => `${field} @${set} ${verdict}`);
    });
    this.chains.set(name, { rules: [...new Set(rules)] });
    return name;
  }

  #portsChain(ports: readonly PortRange[]): string {
    const rules = portRules(ports);
    const name = `ports-${hashOf(rules.join())}`;
    this.chains.set(name, { rules });
    return name;
  }

  /** All blocks of a rule form one set, because the time to load a table grows with the square of its sets. */
  #setsOf(peers: readonly ResolvedPeer[]): readonly string[] {
    const groups = peers.flatMap((peer) => (peer.kind === 'group' ? this.#groupSet(peer.group) : []));
    if (groups.length === peers.length) return groups;
    const blocks = blockSets.get(peers) ?? blockSet(peers);
    blockSets.set(peers, blocks);
    this.sets.set(blocks.name, blocks.set);
    return [...groups, blocks.name];
  }

  #groupSet(group: string): string {
    const name = `pods-${hashOf(group)}`;
    if (this.sets.has(name)) return name;
    const entries = this.#entriesOfGroups.get(group) ?? [];
    this.sets.set(name, entries[0] === undefined ? plainSet('ipv4_addr', []) : groupSet(entries[0], ...entries));
    return name;
  }

  /** Each namespace has its own counter and records, so that one tenant's traffic cannot displace another's. */
  #denyChain(namespace: string, direction: PolicyDirection): string {
    const name = denyName(namespace, direction);
    const records = (key: string): NamedSet => ({
      kind: 'set',
      declaration: `type ${key}; size ${deniedFlowsMax}; flags dynamic,timeout; timeout ${deniedFlowSeconds}s;`,
    });
    this.sets.set(`${name}_ports`, records('ipv4_addr . ipv4_addr . inet_proto . inet_service'));
    this.sets.set(`${name}_other`, records('ipv4_addr . ipv4_addr . inet_proto'));
    const flow = 'ip saddr . ip daddr . meta l4proto';
    const rules = [
      `ct direction original meta l4proto { tcp, udp, sctp } update @${name}_ports { ${flow} . th dport counter }`,
      `ct direction original meta l4proto != { tcp, udp, sctp } update @${name}_other { ${flow} counter }`,
      // Drop instead of reject: a client repeats its SYN while this node learns of the client's address.
      `counter ${this.#input.mode === 'enforce' ? 'drop' : 'accept'}`,
    ];
    this.chains.set(name, { rules });
    return name;
  }
}

type PeersEntry = Extract<PolicySectionEntry, { kind: 'peers' }>;

/** A group has an entry for each node with members. Its set is kept with the first one. */
const groupSet = perEntry((_first: PeersEntry, ...entries: readonly PeersEntry[]) =>
  plainSet('ipv4_addr', entries.flatMap(({ addresses }) => addresses).filter(isIpv4)),
);

function denyName(namespace: string, direction: PolicyDirection): string {
  return `deny_${direction}_${namespace.replaceAll(/[^a-z0-9-]/g, '-')}`;
}

/** The namespace and direction of a deny chain, or of one of its sets. */
export function parseDenyName(name: string): { namespace: string; direction: PolicyDirection } | undefined {
  const [prefix, direction, namespace = ''] = name.split('_');
  return prefix === 'deny' && (direction === 'ingress' || direction === 'egress')
    ? { namespace, direction }
    : undefined;
}

export function plainSet(type: string, elements: readonly string[]): NamedSet {
  return { kind: 'set', declaration: `type ${type};`, elements: new Map(elements.map((element) => [element, ''])) };
}

/** nft 1.0 needs the protocol before the port of a connection, and cannot concatenate the two. */
function portRules(ports: readonly PortRange[]): readonly string[] {
  return ['TCP', 'UDP', 'SCTP'].flatMap((protocol) =>
    merged(ports.filter((port) => port.protocol === protocol).map(({ first, last }) => [first, last])).map(
      ([first, last]) =>
        `meta l4proto ${protocol.toLowerCase()} ${destinationPort} ${first === last ? first : `${first}-${last}`} accept`,
    ),
  );
}

type Range = readonly [first: number, last: number];

function merged(ranges: readonly Range[]): readonly Range[] {
  const result: [number, number][] = [];
  for (const [first, last] of ranges.toSorted(([left], [right]) => left - right)) {
    const previous = result.at(-1);
    if (previous !== undefined && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last);
    else result.push([first, last]);
  }
  return result;
}

/** The table is computed again for each change of a pod, while the rules stay the same. */
const blockSets = new WeakMap<readonly ResolvedPeer[], ReturnType<typeof blockSet>>();

/** The name depends on the content, so a changed set is replaced, and its intervals are never edited. */
function blockSet(peers: readonly ResolvedPeer[]): { readonly name: string; readonly set: NamedSet } {
  const ranges = merged(peers.flatMap((peer) => (peer.kind === 'block' ? blockRanges(peer.cidr, peer.except) : [])));
  const elements = ranges.map(([first, last]) =>
    first === last ? formatIpv4(first) : `${formatIpv4(first)}-${formatIpv4(last)}`,
  );
  return { name: `blocks-${hashOf(elements.join())}`, set: plainSet('ipv4_addr; flags interval', elements) };
}

/** The addresses of a block without its exceptions. Empty for an IPv6 block, because pods have no IPv6 address. */
function blockRanges(cidr: string, except: readonly string[]): readonly Range[] {
  const rangeOf = (text: string): readonly Range[] => {
    const network = parseNetwork(text);
    if (network?.bits !== 32) return [];
    return [[Number(network.value), Number(network.value) + 2 ** (32 - network.prefix) - 1]];
  };
  const [block] = rangeOf(cidr);
  if (block === undefined) return [];
  const ranges: Range[] = [];
  let next = block[0];
  for (const [first, last] of merged(except.flatMap(rangeOf))) {
    ranges.push([next, Math.min(first - 1, block[1])]);
    next = Math.max(next, last + 1);
  }
  return [...ranges, [next, block[1]] as const].filter(([first, last]) => first <= last);
}

/** Long enough that a tenant cannot construct a selector with the name of another tenant's set. */
function hashOf(...parts: readonly string[]): string {
  return createHash('sha256').update(parts.join('\0')).digest('hex').slice(0, 24);
}
