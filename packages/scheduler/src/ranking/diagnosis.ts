import type { Cluster } from '../cluster/cluster.ts';
import type { ReasonSink } from '../rule/rule.ts';
import { type Check, isPassed, type PodClass } from './pod-class.ts';

/** The rejection of an unschedulable pod. */
export interface Refusal {
  /** The message for the event and the condition. */
  readonly message: string;
  readonly diagnosis: Diagnosis;
}

/** Why a pod is unschedulable. */
export interface Diagnosis {
  /** The number of nodes evaluated. */
  readonly nodes: number;
  /** The number of nodes for each Kubernetes reason message. A node can have several reasons. */
  readonly reasons: ReadonlyMap<string, number>;
  /** Nodes on which no preemption can help. */
  readonly hopeless: number;
  /** The node that fails the fewest rules; undefined when there is no node. */
  readonly nearest: NearestMiss | undefined;
}

export interface NearestMiss {
  readonly node: string;
  /** The reasons of all rules that reject the node. */
  readonly reasons: readonly string[];
}

export const pinnedElsewhere = "node(s) didn't match Pod's node affinity/selector";

/** Used in place of a pinned slot for a pod that is not pinned to a node. */
export const notPinned = -2;

/** Evaluates every rule on every node. `pin` is the slot of the node that the pod is pinned to, or `notPinned`. */
export function diagnose(cluster: Cluster, podClass: PodClass, pin: number): Diagnosis {
  const { nodes } = cluster;
  const { checks, facts } = podClass.rules;
  const counter = new ReasonCounter();
  let nearest = -1;
  let fewest = checks.length + 2;
  for (let slot = 0; slot < nodes.slots; slot += 1) {
    if (nodes.facts[slot] === undefined) continue;
    counter.begin();
    let failed = 0;
    if (pin !== notPinned && pin !== slot) {
      counter.add(pinnedElsewhere, 'nothing');
      failed = 1;
    }
    const rejecting = facts.rejecting(slot);
    for (let at = 0; at < checks.length; at += 1) {
      const check = checks[at] as Check;
      if (isPassed(check, slot, rejecting)) continue;
      if (failed === 0) check.explain(slot, counter);
      failed += 1;
    }
    if (failed > fewest || (failed === fewest && !isEarlier(cluster, slot, nearest))) continue;
    nearest = slot;
    fewest = failed;
  }
  return {
    nodes: nodes.count,
    reasons: counter.reasons,
    hopeless: counter.hopeless,
    nearest: nearest < 0 ? undefined : miss(cluster, checks, nearest, pin),
  };
}

/** The reasons of the first filter that rejects a node, and whether preemption cannot help there. */
export function firstReasons(
  checks: readonly Check[],
  slot: number,
): { readonly reasons: readonly string[]; readonly isUnresolvable: boolean } {
  const reasons: string[] = [];
  let isUnresolvable = false;
  const check = checks.find((each) => !each.admits(slot));
  check?.explain(slot, {
    add: (text, cure) => {
      reasons.push(text);
      if (cure === 'nothing') isUnresolvable = true;
    },
  });
  return { reasons, isUnresolvable };
}

/** All reasons why a class does not fit on a node. */
function reasonsAgainst(checks: readonly Check[], slot: number): readonly string[] {
  const reasons: string[] = [];
  const sink: ReasonSink = { add: (text) => reasons.push(text) };
  for (const check of checks) if (!check.admits(slot)) check.explain(slot, sink);
  return reasons;
}

function miss(cluster: Cluster, checks: readonly Check[], slot: number, pin: number): NearestMiss {
  const elsewhere = pin !== notPinned && pin !== slot ? [pinnedElsewhere] : [];
  return { node: cluster.nodes.nameOf(slot), reasons: [...elsewhere, ...reasonsAgainst(checks, slot)] };
}

function isEarlier({ nodes }: Cluster, left: number, right: number): boolean {
  const { ranks } = nodes.order;
  return right < 0 || (ranks[left] as number) < (ranks[right] as number);
}

/** Counts reasons. Optimized for few distinct texts, where the next is usually the same as the last. */
class ReasonCounter implements ReasonSink {
  readonly #texts: string[] = [];
  readonly #counts: number[] = [];
  readonly #places = new Map<string, number>();
  #last = -1;
  hopeless = 0;
  #isUnresolvable = false;

  get reasons(): ReadonlyMap<string, number> {
    return new Map(this.#texts.map((text, at) => [text, this.#counts[at] as number]));
  }

  begin(): void {
    this.#isUnresolvable = false;
  }

  add(text: string, cure: 'pods' | 'nothing'): void {
    if (this.#last < 0 || this.#texts[this.#last] !== text) this.#last = this.#placeOf(text);
    this.#counts[this.#last] = (this.#counts[this.#last] as number) + 1;
    if (cure === 'pods' || this.#isUnresolvable) return;
    this.#isUnresolvable = true;
    this.hopeless += 1;
  }

  #placeOf(text: string): number {
    let place = this.#places.get(text);
    if (place === undefined) {
      place = this.#texts.length;
      this.#places.set(text, place);
      this.#texts.push(text);
      this.#counts.push(0);
    }
    return place;
  }
}
