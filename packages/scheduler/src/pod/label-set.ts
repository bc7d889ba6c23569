import { sameLabels } from '../node/node-facts.ts';
import type { Counter } from './counter.ts';
import type { SchedulingView } from './scheduling-view.ts';

/**
 * The properties of a pod that selectors read: namespace, labels and owner. Pods with equal properties share one set,
 * so that each selector is evaluated once per set instead of once per pod.
 */
export class LabelSet {
  readonly id: number;
  readonly key: string;
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Uid of the controlling owner, or empty. */
  readonly owner: string;
  /** The namespace in the table of shares. */
  namespaceId = -1;
  /** The number of pods that use this set. */
  references = 0;
  /** The head of the pod table's linked list of placed pods with these labels, or -1. */
  firstPod = -1;
  /** Counters that count pods with these labels. */
  counters: Counter[] = [];
  /** Counters of terms, carried by placed pods, that select these labels. */
  heldAgainst: Counter[] = [];
  /** The class of pods with these labels, by spec id. The values are opaque here: the class table stores them. */
  readonly classes: Map<number, object> = new Map();
  /** The counters for the affinity terms of pods with these labels, by spec id. */
  readonly holds: Map<number, readonly Counter[]> = new Map();

  constructor(id: number, key: string, namespace: string, labels: Readonly<Record<string, string>>, owner: string) {
    this.id = id;
    this.key = key;
    this.namespace = namespace;
    this.labels = labels;
    this.owner = owner;
  }
}

/** The maximum size of the cache of recent sets. It is cleared when full. */
const familiesMax = 4096;

const noSets: ReadonlySet<LabelSet> = new Set();

/** All label sets in use. */
export class LabelSets {
  readonly #byKey = new Map<string, LabelSet>();
  /**
   * The most recent set of each owner or, for pods without one, each namespace. Similar pods usually arrive together.
   */
  readonly #recent = new Map<string, LabelSet>();
  readonly #ofOwner = new Map<string, Set<LabelSet>>();
  #nextId = 0;

  /** Calls `onNew` if the set is new. */
  intern({ namespace, labels, owner }: SchedulingView, onNew: (set: LabelSet) => void): LabelSet {
    const family = owner === '' ? namespace : owner;
    const recent = this.#recent.get(family);
    if (recent?.namespace === namespace && recent.owner === owner && sameLabels(recent.labels, labels)) return recent;
    if (this.#recent.size >= familiesMax) this.#recent.clear();
    const key = labelSetKey(namespace, owner, labels);
    let set = this.#byKey.get(key);
    if (set === undefined) {
      set = new LabelSet(this.#nextId++, key, namespace, labels, owner);
      this.#byKey.set(key, set);
      if (owner !== '') this.#siblingsOf(owner).add(set);
      onNew(set);
    }
    this.#recent.set(family, set);
    return set;
  }

  all(): Iterable<LabelSet> {
    return this.#byKey.values();
  }

  /** The label sets of one owner's pods. */
  ofOwner(owner: string): Iterable<LabelSet> {
    return owner === '' ? this.all() : (this.#ofOwner.get(owner) ?? noSets);
  }

  get size(): number {
    return this.#byKey.size;
  }

  /** Forgets a set that no pod has any more. */
  drop(set: LabelSet): void {
    this.#byKey.delete(set.key);
    const siblings = this.#ofOwner.get(set.owner);
    if (siblings?.delete(set) === true && siblings.size === 0) this.#ofOwner.delete(set.owner);
    const family = set.owner === '' ? set.namespace : set.owner;
    if (this.#recent.get(family) === set) this.#recent.delete(family);
  }

  #siblingsOf(owner: string): Set<LabelSet> {
    let siblings = this.#ofOwner.get(owner);
    if (siblings === undefined) {
      siblings = new Set();
      this.#ofOwner.set(owner, siblings);
    }
    return siblings;
  }
}

function labelSetKey(namespace: string, owner: string, labels: Readonly<Record<string, string>>): string {
  const pairs = Object.keys(labels).sort();
  return JSON.stringify([namespace, owner, ...pairs.map((name) => [name, labels[name]])]);
}
