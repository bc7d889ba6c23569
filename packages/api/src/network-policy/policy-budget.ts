import type { LabelSelector } from '../meta/v1/label-selector.ts';
import type { NetworkPolicy, NetworkPolicyPeer, NetworkPolicyPort } from '../networking/v1/network-policy.ts';
import { type PolicyDirection, policyDirections } from './policy-section.ts';

/** It depends only on the policies, so that the pods of one namespace cannot put another one over its limit. */
interface PolicyCost {
  readonly policies: number;
  /** Each becomes at most one rule and one set in the kernel. */
  readonly entries: number;
  readonly values: number;
}

/** For one namespace. A policy beyond it is rejected; if it is already stored, it allows nothing. */
const policyCostMax = { policies: 1_000, entries: 4_000, values: 50_000 };
const units: Readonly<Record<keyof PolicyCost, string>> = {
  policies: 'policies',
  entries: 'rules, ports and peers with selectors',
  values: 'address blocks and selector values',
};

/**
 * Each pair of a peer and a port name in an egress rule needs a lookup of its own. Beyond this many in one policy, port
 * names allow nothing, so that one policy cannot occupy a server.
 */
export const namedPortLookUpsMax = 1000;

export interface WrittenRule {
  readonly peers: readonly NetworkPolicyPeer[];
  readonly ports: readonly NetworkPolicyPort[];
}

export function writtenRules({ spec }: NetworkPolicy, direction: PolicyDirection): readonly WrittenRule[] {
  return direction === 'ingress'
    ? (spec?.ingress ?? []).map(({ from = [], ports = [] }) => ({ peers: from, ports }))
    : (spec?.egress ?? []).map(({ to = [], ports = [] }) => ({ peers: to, ports }));
}

/** What the policies of one namespace have used so far. */
export class PolicyBudget {
  #spent: PolicyCost = { policies: 0, entries: 0, values: 0 };

  /** Adds the policy, or returns why it does not fit. */
  add(policy: NetworkPolicy): string | undefined {
    const cost = costs.get(policy) ?? costOf(policy);
    costs.set(policy, cost);
    const total = { ...this.#spent };
    for (const unit of ['policies', 'entries', 'values'] as const) {
      total[unit] += cost[unit];
      if (total[unit] > policyCostMax[unit])
        return `the network policies of the namespace need ${total[unit]} ${units[unit]}, but the limit is ${policyCostMax[unit]}; merge or remove some`;
    }
    this.#spent = total;
    return undefined;
  }
}

const costs = new WeakMap<NetworkPolicy, PolicyCost>();

function costOf(policy: NetworkPolicy): PolicyCost {
  let [entries, values, lookUps] = [0, valuesOf(policy.spec?.podSelector), 0];
  for (const direction of policyDirections)
    for (const { peers, ports } of writtenRules(policy, direction)) {
      const names = direction === 'egress' ? ports.filter(({ port }) => typeof port === 'string').length : 0;
      lookUps += names * Math.max(peers.length, 1);
      const copies = lookUps > namedPortLookUpsMax ? 0 : names;
      entries += 1 + ports.length + copies * peers.length;
      for (const { ipBlock, namespaceSelector, podSelector } of peers) {
        if (ipBlock === undefined) entries += 1;
        const own = ipBlock ? 1 + (ipBlock.except?.length ?? 0) : valuesOf(namespaceSelector) + valuesOf(podSelector);
        values += own * (1 + copies);
      }
    }
  return { policies: 1, entries, values };
}

function valuesOf({ matchExpressions = [], matchLabels = {} }: LabelSelector = {}): number {
  return matchExpressions.reduce((sum, { values }) => sum + (values?.length || 1), Object.keys(matchLabels).length);
}

/** The policies that are over the limit of their namespace, with the reasons. The oldest ones that fit are not. */
export function policyExcesses(policies: readonly NetworkPolicy[]): ReadonlyMap<NetworkPolicy, string> {
  const age = ({ metadata }: NetworkPolicy): string => `${metadata.creationTimestamp} ${metadata.name}`;
  const excesses = new Map<NetworkPolicy, string>();
  for (const own of Map.groupBy(policies, ({ metadata }) => metadata.namespace).values()) {
    const budget = new PolicyBudget();
    for (const policy of own.sort((left, right) => (age(left) < age(right) ? -1 : 1))) {
      const excess = budget.add(policy);
      if (excess !== undefined) excesses.set(policy, excess);
    }
  }
  return excesses;
}

/** The policies as nodes enforce them: one that is over the limit isolates its pods, and has no rules. */
export function enforcedPolicies(policies: readonly NetworkPolicy[]): readonly NetworkPolicy[] {
  const excesses = policyExcesses(policies);
  return policies.map((policy) =>
    excesses.has(policy) && policy.spec ? { ...policy, spec: { ...policy.spec, ingress: [], egress: [] } } : policy,
  );
}
