import type { NodeFacts } from '../node/node-facts.ts';
import type { NodeTable } from '../node/node-table.ts';
import { TopologyKey } from '../node/topology-key.ts';
import { Counter, type CounterSpec, counterKey } from '../pod/counter.ts';
import type { LabelSet, LabelSets } from '../pod/label-set.ts';
import type { PodId, PodTable } from '../pod/pod-table.ts';

/**
 * All topology keys and counters in use. It assigns nodes to domains, counts pods, and links label sets to the counters
 * that match them.
 */
export class Topology {
  /**
   * Incremented when a key gains its first or loses its last multi-node domain, and when namespaces or claims that
   * rules read change. All classes are then prepared again.
   */
  shape = 0;
  readonly #keys = new Map<string, TopologyKey>();
  readonly #counters = new Map<string, Counter>();
  /** Counters of one owner's pods, which need not be offered to any other pod. */
  readonly #ofOwner = new Map<string, Counter[]>();
  readonly #ofAnyOwner = new Set<Counter>();
  readonly #nodes: NodeTable;
  readonly #pods: PodTable;
  readonly #labelSets: LabelSets;

  constructor(nodes: NodeTable, pods: PodTable, labelSets: LabelSets) {
    this.#nodes = nodes;
    this.#pods = pods;
    this.#labelSets = labelSets;
  }

  get counters(): number {
    return this.#counters.size;
  }

  key(name: string): TopologyKey {
    let key = this.#keys.get(name);
    if (key === undefined) {
      key = new TopologyKey(name);
      this.#keys.set(name, key);
      for (let slot = 0; slot < this.#nodes.slots; slot += 1) {
        const facts = this.#nodes.facts[slot];
        if (facts !== undefined) key.enter(slot, facts, this.#nodes.capacity);
      }
    }
    return key;
  }

  /** Increments the counter's reference count, creating and filling it if it does not exist. */
  acquire(spec: CounterSpec): Counter {
    const key = counterKey(spec);
    let counter = this.#counters.get(key);
    if (counter === undefined) {
      counter = new Counter(spec);
      this.#counters.set(key, counter);
      this.#register(counter);
    }
    counter.references += 1;
    return counter;
  }

  release(counter: Counter): void {
    counter.references -= 1;
    if (counter.references > 0) return;
    this.#counters.delete(counterKey(counter.spec));
    const { owner } = counter.spec.criterion;
    if (owner === undefined) this.#ofAnyOwner.delete(counter);
    else
      this.#ofOwner.set(
        owner,
        (this.#ofOwner.get(owner) ?? []).filter((other) => other !== counter),
      );
    if (owner !== undefined && this.#ofOwner.get(owner)?.length === 0) this.#ofOwner.delete(owner);
    for (const set of this.#setsFor(counter)) unassign(set, counter);
  }

  /** Links a new label set, or one whose namespace labels changed, to the counters that match it. */
  linkCounters(set: LabelSet): void {
    set.counters = [];
    set.heldAgainst = [];
    for (const counter of this.#ofAnyOwner) if (counter.spec.criterion.matches(set)) assign(set, counter);
    for (const counter of this.#ofOwner.get(set.owner) ?? [])
      if (counter.spec.criterion.matches(set)) assign(set, counter);
    set.classes.clear();
  }

  /** Called after a namespace's labels changed and its label sets were linked again. */
  namespacesChanged(): void {
    for (const counter of this.#ofAnyOwner) {
      if (counter.spec.criterion.readsNamespaceLabels !== true) continue;
      this.shape += 1;
      return;
    }
  }

  /** `isMoved` is false when the node stays in its domains and only other facts of it changed. */
  nodeEntered(slot: number, isMoved: boolean): void {
    const facts = this.#nodes.facts[slot];
    if (facts === undefined) return;
    if (isMoved) this.#enter(slot, facts);
    for (const counter of this.#counters.values()) counter.nodeEntered(slot, facts);
  }

  /** While the table still has its facts, after its pods were taken off. */
  nodeLeft(slot: number, isMoved: boolean): void {
    const facts = this.#nodes.facts[slot];
    if (facts === undefined) return;
    for (const counter of this.#counters.values()) counter.nodeLeft(slot, facts);
    if (isMoved) this.#leave(slot);
  }

  /**
   * Counts a pod that is added to a node (`difference` 1) or removed (-1). `holds` are the counters of its own terms.
   */
  count(set: LabelSet, holds: readonly Counter[], slot: number, terminating: boolean, difference: 1 | -1): void {
    const { counters } = set;
    if (counters.length === 0 && holds.length === 0) return;
    const facts = this.#nodes.facts[slot];
    if (facts === undefined) return;
    for (let at = 0; at < counters.length; at += 1) {
      const counter = counters[at] as Counter;
      if (!terminating || counter.spec.countsTerminating) counter.add(slot, facts, difference);
    }
    for (let at = 0; at < holds.length; at += 1) (holds[at] as Counter).add(slot, facts, difference);
  }

  #enter(slot: number, facts: NodeFacts): void {
    for (const key of this.#keys.values()) {
      const wasCrowded = key.crowded > 0;
      key.enter(slot, facts, this.#nodes.capacity);
      if (key.crowded > 0 !== wasCrowded) this.shape += 1;
    }
  }

  #leave(slot: number): void {
    for (const key of this.#keys.values()) {
      const wasCrowded = key.crowded > 0;
      key.leave(slot);
      if (key.crowded > 0 !== wasCrowded) this.shape += 1;
    }
  }

  #register(counter: Counter): void {
    const { criterion } = counter.spec;
    if (criterion.owner === undefined) this.#ofAnyOwner.add(counter);
    else this.#ofOwner.set(criterion.owner, [...(this.#ofOwner.get(criterion.owner) ?? []), counter]);
    for (let slot = 0; counter.spec.tracksLeast && slot < this.#nodes.slots; slot += 1) {
      const facts = this.#nodes.facts[slot];
      if (facts !== undefined) counter.nodeEntered(slot, facts);
    }
    for (const set of this.#setsFor(counter)) {
      if (!criterion.matches(set)) continue;
      assign(set, counter);
      if (counter.spec.kind === 'match') this.#countPresent(counter, set);
      else set.classes.clear();
    }
  }

  /** All sets that the counter can concern. */
  #setsFor({ spec: { criterion } }: Counter): Iterable<LabelSet> {
    return criterion.owner === undefined ? this.#labelSets.all() : this.#labelSets.ofOwner(criterion.owner);
  }

  #countPresent(counter: Counter, set: LabelSet): void {
    const pods = this.#pods;
    for (let pod: PodId = set.firstPod; pod >= 0; pod = pods.nextWithLabels[pod] as number) {
      const slot = pods.slot[pod] as number;
      const facts = this.#nodes.facts[slot];
      if (facts === undefined || (pods.terminating[pod] === 1 && !counter.spec.countsTerminating)) continue;
      counter.add(slot, facts, 1);
    }
  }
}

function assign(set: LabelSet, counter: Counter): void {
  if (counter.spec.kind === 'match') set.counters.push(counter);
  else set.heldAgainst.push(counter);
}

function unassign(set: LabelSet, counter: Counter): void {
  if (counter.spec.kind === 'match') {
    const at = set.counters.indexOf(counter);
    if (at >= 0) set.counters.splice(at, 1);
    return;
  }
  const at = set.heldAgainst.indexOf(counter);
  if (at < 0) return;
  set.heldAgainst.splice(at, 1);
  set.classes.clear();
}
