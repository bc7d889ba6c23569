import { createHash } from 'node:crypto';
import { type Cidr, cidrContains, formatCidr, isIpv4, parseIpv4, type SealEntry } from '@berth/api';
import { gatewayOf } from '../network/address-pool.ts';
import { vethName } from '../network/interface-names.ts';
import { macOf } from '../network/node-bridge.ts';
import type { Chain, NamedSet, Ruleset } from '../network/ruleset.ts';
import { deniedFlowSeconds, plainSet } from '../policy/policy-ruleset.ts';
import type { PolicyRulesets } from '../policy/policy-tables.ts';
import type { AllowedFlow } from './allowed-destinations.ts';
import type { SealedSandbox } from './sealed-sandboxes.ts';

export interface SealRulesetInput {
  /** Oldest first. */
  readonly sandboxes: readonly SealedSandbox[];
  /** By the UID of the namespace. */
  readonly peers: ReadonlyMap<string, SealEntry>;
  /** By the UID of a preview's namespace, the ingress proxies that may connect to its pods. */
  readonly proxies?: ReadonlyMap<string, readonly string[]>;
  readonly allowed?: readonly AllowedFlow[];
  readonly bridge: string;
  /** The pod CIDR of this node. */
  readonly range: Cidr;
  readonly clusterCidr: string;
  readonly serviceCidr: string;
}

/** Each sandbox records this many refused flows. Further flows are refused without a record. */
const refusedFlowsMax = 256;

/**
 * The tables that confine the sealed pods of one node. They are separate from those of the policies, and a packet must
 * pass both, so neither a policy nor the audit mode can open a seal.
 */
export function sealRulesets(input: SealRulesetInput): PolicyRulesets {
  return { ip: packetRuleset(input), bridge: frameRuleset(input) };
}

/** The start of the names of a sandbox's chain and sets. An address may pass to another pod, so it is no key. */
export function recordsName({ id }: Pick<SealedSandbox, 'id'>): string {
  return `refused-${shortHash(id)}`;
}

/** In the forward hook, a packet has the real addresses of both ends, so the rules need no state of its connection. */
function packetRuleset(input: SealRulesetInput): Ruleset {
  const { allowed = [], bridge, clusterCidr, peers, proxies, range, sandboxes, serviceCidr } = input;
  const [sets, chains] = [new Map<string, NamedSet>(), new Map<string, Chain>()];
  const isRemote = (address: string): boolean => isIpv4(address) && !cidrContains(range, parseIpv4(address));
  const remotePod = (field: string): string => `ip ${field} ${clusterCidr} ip ${field} != ${formatCidr(range)}`;
  const toResolver = `ip daddr ${gatewayOf(range)} meta l4proto { tcp, udp } th dport 53 accept`;
  // This node may not know yet that a new pod of another node is a peer. The client repeats its SYN after 1 s.
  const attempt = 'ip saddr . tcp sport . ip daddr';
  const firstAttempt = `${remotePod('daddr')} ${attempt} != @attempts`;
  const flows = new Set(allowed.map(({ address, port, source }) => `${source} . ${address} . ${port}`));
  sets.set('allowed', plainSet('ipv4_addr . ipv4_addr . inet_service', [...flows]));
  const toAllowed = 'ip saddr . ip daddr . tcp dport @allowed ct direction original return';
  const fromAllowed = 'ip daddr . ip saddr . tcp sport @allowed ct direction reply return';
  const remotePeers: string[] = [];
  for (const [uid, members] of Map.groupBy(sandboxes, ({ namespaceUid }) => namespaceUid)) {
    const name = shortHash(uid);
    const remote = peers.get(uid)?.filter(isRemote) ?? [];
    remotePeers.push(...remote);
    sets.set(`peers-${name}`, plainSet('ipv4_addr', [...members.map(({ address }) => address), ...remote]));
    const toPeer = `ip daddr @peers-${name} return`;
    sets.set(`proxies-${name}`, plainSet('ipv4_addr', proxies?.get(uid) ?? []));
    const toProxy = `ip daddr @proxies-${name} ct direction reply return`;
    const fromProxy = `ip saddr @proxies-${name} meta l4proto tcp ct direction original return`;
    chains.set(`from-${name}`, {
      rules: [toPeer, toProxy, toAllowed, `${firstAttempt} add @attempts { ${attempt} } drop`, 'goto refuse'],
    });
    const fromPeer = [
      `ip saddr @peers-${name} return`,
      fromProxy,
      fromAllowed,
      'meta l4proto icmp ct state related return',
    ];
    chains.set(`to-${name}`, { rules: [...fromPeer, `${remotePod('saddr')} drop`, 'goto refuse'] });
    // The Service table refuses a Service without endpoints, which is no attempt to leave.
    const inside = [toPeer, toAllowed, toResolver, `ip daddr ${serviceCidr} return`, `${firstAttempt} return`];
    for (const sandbox of members) addRecords({ sets, chains }, recordsName(sandbox), inside);
  }
  const byAddress = (chainOf: (sandbox: SealedSandbox) => string): NamedSet => ({
    kind: 'map',
    declaration: 'type ipv4_addr : verdict;',
    elements: new Map(sandboxes.map((sandbox) => [sandbox.address, `jump ${chainOf(sandbox)}`])),
  });
  sets.set('records', byAddress(recordsName));
  for (const direction of ['from', 'to'])
    sets.set(
      `${direction}-pods`,
      byAddress(({ namespaceUid }) => `${direction}-${shortHash(namespaceUid)}`),
    );
  const addresses = sandboxes.map(({ address }) => address);
  sets.set('sealed', plainSet('ipv4_addr', addresses));
  sets.set('remote-peers', plainSet('ipv4_addr', remotePeers));
  sets.set('attempts', dynamicSet('ipv4_addr . inet_service . ipv4_addr', 4096, 10));
  const base = (hook: string, ...rules: readonly string[]): Chain => ({ hook: `type filter hook ${hook};`, rules });
  // After destination NAT and before routing, because a node may have no route to a placeholder address.
  chains.set('record', base('prerouting priority -90', 'ct direction original ip saddr vmap @records'));
  const forged = [`iifname != "${bridge}" ip saddr @sealed drop`, `iifname "${bridge}" ip saddr @remote-peers drop`];
  // Before the policies, which drop silently.
  chains.set('forward', base('forward priority -8', ...forged, 'ip saddr vmap @from-pods', 'ip daddr vmap @to-pods'));
  // Replies go to the node's probes and proxied connections.
  const toNode = ['ip saddr != @sealed accept', 'ct direction reply accept', toResolver, 'goto refuse'];
  chains.set('input', base('input priority -8', ...toNode));
  chains.set('refuse', {
    rules: [
      // With br_netfilter, a reset would come from the endpoint's address instead of the Service's.
      `ct status dnat iifname "${bridge}" oifname "${bridge}" reject`,
      'meta l4proto tcp reject with tcp reset',
      'meta l4proto sctp reject with icmp type prot-unreachable',
      'reject',
    ],
  });
  return { sets, chains };
}

function addRecords(
  { sets, chains }: { readonly sets: Map<string, NamedSet>; readonly chains: Map<string, Chain> },
  name: string,
  exemptions: readonly string[],
): void {
  const [type, flow] = ['ipv4_addr . ipv4_addr . inet_proto', 'ip saddr . ip daddr . meta l4proto'];
  sets.set(`${name}_ports`, dynamicSet(`${type} . inet_service`, refusedFlowsMax, deniedFlowSeconds));
  sets.set(`${name}_other`, dynamicSet(type, refusedFlowsMax, deniedFlowSeconds));
  const records = [
    `meta l4proto { tcp, udp, sctp } update @${name}_ports { ${flow} . th dport counter }`,
    `meta l4proto != { tcp, udp, sctp } update @${name}_other { ${flow} counter }`,
  ];
  chains.set(name, { rules: [...exemptions, 'ct state related return', ...records] });
}

/** A sealed pod sends only from its own address and through the node, and no other pod can send a frame as it or to it. */
function frameRuleset({ range, sandboxes }: SealRulesetInput): Ruleset {
  const set = (type: string, keyOf: (veth: string, address: string) => string): NamedSet =>
    plainSet(
      type,
      sandboxes.map(({ address, id }) => keyOf(`"${vethName(id)}"`, address)),
    );
  const sets = {
    veths: set('ifname', (veth) => veth),
    addresses: set('ipv4_addr', (_, address) => address),
    macs: set('ether_addr', (_, address) => macOf(address)),
    'own-addresses': set('ifname . ipv4_addr', (veth, address) => `${veth} . ${address}`),
    'own-macs': set('ifname . ether_addr', (veth, address) => `${veth} . ${macOf(address)}`),
  };
  const base = (hook: string, ...rules: readonly string[]): Chain => ({
    hook: `type filter hook ${hook} priority -310;`,
    rules,
  });
  const chains = {
    'from-sealed': {
      rules: [
        'iifname . ether saddr != @own-macs drop',
        `ether type ip ether daddr ${macOf(gatewayOf(range))} iifname . ip saddr @own-addresses accept`,
        'ether type arp iifname . arp saddr ip @own-addresses accept',
        'drop',
      ],
    },
    entering: base(
      'prerouting',
      'iifname @veths goto from-sealed',
      'ether saddr @macs drop',
      'ether daddr @macs drop',
      'ether type ip ip saddr @addresses drop',
      'ether type arp arp saddr ip @addresses drop',
    ),
    // br_netfilter bridges the packets for a Service whose endpoint is on this bridge. They have passed the other table.
    between: base('forward', 'iifname @veths ether type != ip drop', 'oifname @veths ether daddr != @macs drop'),
    leaving: base('postrouting', 'oifname @veths ether type ip oifname . ip daddr != @own-addresses drop'),
  };
  return { sets: new Map(Object.entries(sets)), chains: new Map(Object.entries(chains)) };
}

function dynamicSet(type: string, size: number, timeoutSeconds: number): NamedSet {
  return { kind: 'set', declaration: `type ${type}; size ${size}; flags dynamic,timeout; timeout ${timeoutSeconds}s;` };
}

function shortHash(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 24);
}
