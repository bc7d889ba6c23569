import type { LabelSelector } from '../meta/v1/label-selector.ts';
import type { IPBlock, NetworkPolicy, NetworkPolicyPeer, NetworkPolicyPort } from '../networking/v1/network-policy.ts';
import { MergedMap } from '../section/merged-map.ts';
import {
  type LabelRequirements,
  type Labels,
  matchesLabels,
  printLabelRequirements,
} from '../selector/label-requirement.ts';
import { labelSelectorTerms } from '../selector/label-selector-match.ts';
import { parseIpv4 } from '../text/ipv4.ts';
import { namedPortLookUpsMax, PolicyBudget, policyExcesses, writtenRules } from './policy-budget.ts';
import { type PolicyPod, proxyPeer } from './policy-pod.ts';
import {
  type PolicyDirection,
  type PolicyMode,
  type PolicyPeersEntry,
  type PolicySection,
  type PolicySectionEntry,
  type PortRange,
  policyDirections,
  type ResolvedPeer,
  type ResolvedRule,
} from './policy-section.ts';
import { blockTest, type ProxyPeers, proxyPortRules } from './proxy-port-rules.ts';

/** A live view of the objects that policies depend on. */
export interface PolicyCluster {
  mode(): PolicyMode;
  /** Of one namespace, or of all. */
  policies(namespace?: string): readonly NetworkPolicy[];
  namespaces(): readonly string[];
  namespaceLabels(namespace: string): Labels;
  /** Includes the ingress proxies. May leave out pods that lack one of the labels. */
  podsIn(namespace: string, labels: Labels): readonly PolicyPod[];
  podsOn(nodeName: string): readonly PolicyPod[];
}

/** Up to this many selectors of a rule have a group each, which other rules share. More of them form a single group. */
const separateSelectorsMax = 8;

interface SelectingPolicy {
  readonly policy: NetworkPolicy;
  readonly pods: LabelRequirements;
  readonly isOverLimit: boolean;
}

/** The pods that one peer of a rule selects. */
interface PeerQuery {
  /** One namespace, or a selector of namespaces. */
  readonly namespaces: string | LabelRequirements;
  readonly pods: LabelRequirements;
  readonly block?: IPBlock;
  /** Only pods that have a port with this name. */
  readonly port?: { readonly name: string; readonly protocol: string };
}

interface PeerGroup {
  /** A member matches any of them. */
  readonly queries: readonly PeerQuery[];
  /** The name of the group, by the number of the named port, or under 0 if the query names none. */
  readonly names: ReadonlyMap<number, string>;
  /** All sections that use the group share this map. */
  readonly entries: ReadonlyMap<string, PolicyPeersEntry>;
  /** The nodes whose sections use it. */
  readonly nodes: Set<string>;
}

/** The part of a section that depends on the node's own pods. */
interface SectionDraft {
  readonly entries: Map<string, PolicySectionEntry>;
  /** The queries of the groups that the section uses, by the key of the group. */
  readonly groups: Map<string, readonly PeerQuery[]>;
  /** Its rules contain the port numbers of peers. */
  readsPeerPorts: boolean;
  /** By namespace: the copies of policies for pods that give different numbers to their port names. */
  readonly variants: Map<string, PolicyBudget>;
}

/**
 * Computes the policy section of each node. The members of a selector are looked up once for all nodes, and kept until
 * one of them changes. After a change of the mode, a node, or the proxy's ports or namespace, use a new resolver.
 */
export class PolicyResolver {
  readonly #cluster: PolicyCluster;
  readonly #groups = new Map<string, PeerGroup>();
  readonly #drafts = new Map<string, SectionDraft>();
  readonly #policies = new Map<string, readonly SelectingPolicy[]>();
  readonly #proxyRules = new WeakMap<NetworkPolicy, readonly ResolvedRule[]>();
  #proxies: ProxyPeers | undefined;

  constructor(cluster: PolicyCluster) {
    this.#cluster = cluster;
  }

  /** Call with the states of a pod before and after a change. Returns the nodes whose sections may have changed. */
  podChanged(states: readonly PolicyPod[]): ReadonlySet<string> {
    const isAffected = (query: PeerQuery): boolean =>
      states.some((pod) => this.#coversNamespace(query, pod.namespace) && isMember(query, pod));
    return this.#dropDrafts(states).union(this.#dropGroups(isAffected));
  }

  /** Like `podChanged`, for a policy. The policies of a namespace share their limits, so all its pods are affected. */
  policyChanged(namespace: string): ReadonlySet<string> {
    this.#policies.delete(namespace);
    const affected = this.#dropDrafts(this.#cluster.podsIn(namespace, {}));
    // The key of a rule's own group stays the same when its selectors change.
    for (const [key, { nodes }] of this.#groups)
      if (nodes.size === 0 || key.startsWith(`${namespace}/`)) this.#groups.delete(key);
    return affected;
  }

  /** Like `podChanged`, with the labels of a namespace; undefined where it does not exist. */
  namespaceChanged(before: Labels | undefined, after: Labels | undefined): ReadonlySet<string> {
    return this.#dropGroups(({ namespaces }) => {
      if (typeof namespaces === 'string') return false;
      const [was, is] = [before, after].map((labels) => labels !== undefined && matchesLabels(namespaces, labels));
      return was !== is;
    });
  }

  #dropDrafts(pods: readonly PolicyPod[]): ReadonlySet<string> {
    const affected = new Set(pods.map(({ nodeName }) => nodeName));
    for (const nodeName of affected) {
      for (const key of this.#drafts.get(nodeName)?.groups.keys() ?? []) this.#groups.get(key)?.nodes.delete(nodeName);
      this.#drafts.delete(nodeName);
    }
    return affected;
  }

  #dropGroups(isAffected: (query: PeerQuery) => boolean): ReadonlySet<string> {
    const affected = new Set<string>();
    for (const [key, { nodes, queries }] of this.#groups) {
      if (!queries.some(isAffected)) continue;
      this.#groups.delete(key);
      for (const nodeName of nodes) affected.add(nodeName);
    }
    return affected;
  }

  sectionOf(nodeName: string): PolicySection {
    if (this.#cluster.policies().length === 0) return new Map();
    const known = this.#drafts.get(nodeName);
    const draft = known?.readsPeerPorts === false ? known : this.#draftOf(nodeName);
    this.#drafts.set(nodeName, draft);
    const parts = new Map<string, PolicySection>([['', draft.entries]]);
    for (const [key, queries] of draft.groups) {
      const { entries, nodes } = this.#groupOf(key, queries);
      nodes.add(nodeName);
      parts.set(key, entries);
    }
    return new MergedMap(parts);
  }

  #draftOf(nodeName: string): SectionDraft {
    const draft: SectionDraft = { entries: new Map(), groups: new Map(), variants: new Map(), readsPeerPorts: false };
    draft.entries.set('mode', { kind: 'mode', mode: this.#cluster.mode() });
    for (const pod of this.#cluster.podsOn(nodeName)) {
      const selecting = this.#policiesOf(pod.namespace).filter(({ pods }) => matchesLabels(pods, pod.labels));
      const [ingress = [], egress = []] = policyDirections.map((direction) => {
        const keys = selecting
          .filter(({ policy }) => policy.spec?.policyTypes?.some((type) => type.toLowerCase() === direction))
          .map(({ isOverLimit, policy }) =>
            isOverLimit ? addNoRules(draft) : this.#addRules(draft, policy, direction, pod),
          );
        return [...new Set(keys)];
      });
      draft.entries.set(`pod/${pod.uid}`, { kind: 'pod', uid: pod.uid, address: pod.address, ingress, egress });
    }
    return draft;
  }

  #policiesOf(namespace: string): readonly SelectingPolicy[] {
    const known = this.#policies.get(namespace);
    if (known !== undefined) return known;
    const stored = this.#cluster.policies(namespace);
    const excesses = policyExcesses(stored);
    const policies = stored.map((policy) => ({
      policy,
      pods: labelSelectorTerms(policy.spec?.podSelector),
      isOverLimit: excesses.has(policy),
    }));
    this.#policies.set(namespace, policies);
    return policies;
  }

  /** Returns the key of the entry. Pods share it unless they give different numbers to the policy's port names. */
  #addRules(draft: SectionDraft, policy: NetworkPolicy, direction: PolicyDirection, pod: PolicyPod): string {
    const written = writtenRules(policy, direction);
    const ownPorts = (ports: readonly NetworkPolicyPort[]): readonly PortRange[] =>
      direction === 'ingress' ? ports.flatMap((port) => namedRanges(port, pod)) : [];
    const numbers = written.flatMap(({ ports }) => ports.map((port) => ownPorts([port]).map(({ first }) => first)));
    const variant = numbers.some(({ length }) => length > 0) ? `/${numbers.join(';')}` : '';
    const name = `${pod.namespace}/${policy.metadata.name}/${direction}`;
    const key = `rules/${name}${variant}`;
    if (draft.entries.has(key)) return key;
    if (variant !== '') {
      const budget = draft.variants.get(pod.namespace) ?? new PolicyBudget();
      draft.variants.set(pod.namespace, budget);
      // Beyond the budget, port names allow nothing.
      if (budget.add(policy) !== undefined) return this.#addRules(draft, policy, direction, { ...pod, namedPorts: [] });
    }
    let lookUpsLeft = namedPortLookUpsMax;
    const rules = written.flatMap(({ peers, ports }, at): readonly ResolvedRule[] => {
      const resolvedPeers = () =>
        peers.length === 0 ? {} : { peers: this.#peersOf(draft, `${name}/${at}`, peers, pod.namespace) };
      if (ports.length === 0) return [resolvedPeers()];
      const ranges = [...ports.flatMap(numberedRanges), ...ownPorts(ports)];
      const numbered = ranges.length === 0 ? [] : [{ ...resolvedPeers(), ports: ranges }];
      const named = direction === 'egress' ? ports.filter(({ port }) => typeof port === 'string') : [];
      if (named.length === 0) return numbered;
      const queries = (peers.length === 0 ? [undefined] : peers).map((peer) => queryOf(peer, pod.namespace));
      lookUpsLeft -= named.length * queries.length;
      if (lookUpsLeft < 0) return numbered;
      return [
        ...numbered,
        ...named.flatMap((port) => queries.flatMap((query) => this.#namedPortRules(draft, query, port))),
      ];
    });
    if (direction === 'egress') rules.push(...this.#proxyRulesOf(policy));
    draft.entries.set(key, { kind: 'rules', rules });
    return key;
  }

  #proxyRulesOf(policy: NetworkPolicy): readonly ResolvedRule[] {
    this.#proxies ??= {
      pods: this.#cluster.podsIn(proxyPeer.namespace, proxyPeer.labels).filter(({ uid }) => uid === ''),
      namespaceLabels: this.#cluster.namespaceLabels(proxyPeer.namespace),
    };
    const rules = this.#proxyRules.get(policy) ?? proxyPortRules(this.#proxies, policy);
    this.#proxyRules.set(policy, rules);
    return rules;
  }

  #peersOf(draft: SectionDraft, rule: string, peers: readonly NetworkPolicyPeer[], namespace: string): ResolvedPeer[] {
    const queries = peers.filter(({ ipBlock }) => ipBlock === undefined).map((peer) => queryOf(peer, namespace));
    const groups = queries.length > separateSelectorsMax ? new Map([[rule, queries]]) : Map.groupBy(queries, queryText);
    for (const [group, own] of groups) draft.groups.set(group, own);
    return [
      ...groups.keys().map((group): ResolvedPeer => ({ kind: 'group', group })),
      ...peers.flatMap(({ ipBlock }): ResolvedPeer[] =>
        ipBlock ? [{ kind: 'block', cidr: ipBlock.cidr, except: ipBlock.except ?? [] }] : [],
      ),
    ];
  }

  /** In an egress rule, each destination pod gives its own number to a port name. */
  #namedPortRules(
    draft: SectionDraft,
    query: PeerQuery,
    { port, protocol = 'TCP' }: NetworkPolicyPort,
  ): ResolvedRule[] {
    if (typeof port !== 'string') return [];
    const named = { ...query, port: { name: port, protocol } };
    draft.groups.set(queryText(named), [named]);
    draft.readsPeerPorts = true;
    const { names } = this.#groupOf(queryText(named), [named]);
    return [...names]
      .sort(([left], [right]) => left - right)
      .map(([number, group]) => ({
        peers: [{ kind: 'group', group }],
        ports: [{ protocol, first: number, last: number }],
      }));
  }

  #groupOf(key: string, queries: readonly PeerQuery[]): PeerGroup {
    const group = this.#groups.get(key) ?? this.#lookUp(key, queries);
    this.#groups.set(key, group);
    return group;
  }

  #membersOf(queries: readonly PeerQuery[]): readonly PolicyPod[] {
    const members = new Map<string, PolicyPod>();
    const labelsOf = ({ pods }: PeerQuery): Labels =>
      Object.fromEntries(
        pods.flatMap(({ key, operator, values }) => (operator === '=' ? [[key, values[0] ?? '']] : [])),
      );
    // Queries with the same candidates read them once.
    for (const alike of Map.groupBy(queries, (query) => JSON.stringify([query.namespaces, labelsOf(query)])).values()) {
      const first = alike[0] as PeerQuery;
      const candidates = typeof first.namespaces === 'string' ? [first.namespaces] : this.#cluster.namespaces();
      for (const namespace of candidates.filter((each) => this.#coversNamespace(first, each)))
        for (const pod of this.#cluster.podsIn(namespace, labelsOf(first)))
          if (alike.some((query) => isMember(query, pod))) members.set(`${pod.uid} ${pod.address}`, pod);
    }
    return [...members.values()];
  }

  #lookUp(key: string, queries: readonly PeerQuery[]): PeerGroup {
    const port = queries[0]?.port;
    const found = this.#membersOf(queries).flatMap((pod) =>
      port === undefined
        ? [{ pod, number: 0 }]
        : namedRanges({ port: port.name, protocol: port.protocol }, pod).map(({ first }) => ({ pod, number: first })),
    );
    const [names, entries] = [new Map<number, string>(), new Map<string, PolicyPeersEntry>()];
    for (const [number, withNumber] of Map.groupBy(found, (member) => member.number)) {
      const group = number === 0 ? key : `${key}=${number}`;
      names.set(number, group);
      for (const [nodeName, onNode] of Map.groupBy(withNumber, ({ pod }) => pod.nodeName)) {
        const addresses = onNode.map(({ pod }) => pod.address).sort();
        entries.set(`peers/${nodeName}/${group}`, { kind: 'peers', group, family: 'IPv4', addresses });
      }
    }
    return { queries, names, entries, nodes: new Set() };
  }

  #coversNamespace({ namespaces }: PeerQuery, namespace: string): boolean {
    return typeof namespaces === 'string'
      ? namespaces === namespace
      : matchesLabels(namespaces, this.#cluster.namespaceLabels(namespace));
  }
}

/** All policies that are over the limit share this entry, which isolates their pods and allows nothing. */
function addNoRules({ entries }: SectionDraft): string {
  entries.set('rules/none', { kind: 'rules', rules: [] });
  return 'rules/none';
}

/** Without selectors, the query covers the pods of all namespaces. */
function queryOf(peer: NetworkPolicyPeer | undefined, policyNamespace: string): PeerQuery {
  if (peer === undefined) return { namespaces: [], pods: [] };
  if (peer.ipBlock !== undefined) return { namespaces: [], pods: [], block: peer.ipBlock };
  const terms = (selector: LabelSelector = {}) => labelSelectorTerms(selector);
  const namespaces = peer.namespaceSelector === undefined ? policyNamespace : terms(peer.namespaceSelector);
  return { namespaces, pods: terms(peer.podSelector) };
}

/** Equal for equal queries. Labels and names contain none of the separators. */
function queryText({ namespaces, pods, block, port }: PeerQuery): string {
  return [
    typeof namespaces === 'string' ? namespaces : `[${printLabelRequirements(namespaces)}]`,
    printLabelRequirements(pods),
    block === undefined ? '' : [block.cidr, ...(block.except ?? [])].join(','),
    port === undefined ? '' : `${port.name}/${port.protocol}`,
  ].join('|');
}

function isMember({ pods, block }: PeerQuery, { address, labels }: PolicyPod): boolean {
  if (address === '' || !matchesLabels(pods, labels)) return false;
  return block === undefined || blockTest(block)(parseIpv4(address));
}

function numberedRanges({ protocol = 'TCP', port, endPort }: NetworkPolicyPort): readonly PortRange[] {
  if (typeof port === 'string') return [];
  return [port === undefined ? { protocol, first: 0, last: 65_535 } : { protocol, first: port, last: endPort ?? port }];
}

function namedRanges({ protocol = 'TCP', port }: NetworkPolicyPort, pod: PolicyPod): readonly PortRange[] {
  return pod.namedPorts
    .filter((named) => named.name === port && named.protocol === protocol)
    .map((named) => ({ protocol, first: named.port, last: named.port }));
}
