import type { Cluster } from '../cluster/cluster.ts';
import type { IdHeap } from '../node/id-heap.ts';
import type { TopologyKey } from '../node/topology-key.ts';
import type { Counter } from '../pod/counter.ts';
import type { PodId } from '../pod/pod-table.ts';
import type { NamespaceId } from '../pod/share-table.ts';
import type { Profile } from '../profile.ts';
import type { DomainScore, NodeScore, Subject, TopologyTest, UsageTest } from '../rule/rule.ts';
import type { Refusal } from './diagnosis.ts';
import { type FactsTable, unfit } from './facts-table.ts';
import { type NodeEvaluator, Ranking } from './ranking.ts';
import { passes, sumOf, type UsageEvaluator, type WeightedScore } from './usage-evaluator.ts';
import type { Adjustment, WinnerSearch } from './winner-search.ts';

/** One filter prepared for the class, under the name of its rule; in the order of the profile. */
export interface PreparedTest {
  readonly rule: string;
  readonly test: UsageTest;
}

/** Any filter prepared for the class, evaluated by slot. */
export interface Check extends UsageTest {
  readonly rule: string;
  /** Where the facts table has its answer; 0 for filters that read more than facts. */
  readonly factsBit: number;
}

/** Whether the node passes the check. `rejecting` holds the node's bits from the facts table of the class. */
export function isPassed(check: Check, slot: number, rejecting: number): boolean {
  return check.factsBit === 0 ? check.admits(slot) : (rejecting & check.factsBit) === 0;
}

export interface PreparedScore {
  readonly rule: string;
  readonly weight: number;
  readonly of: NodeScore;
}

/** The rules of a profile, prepared for one class. */
export interface PreparedRules {
  readonly facts: FactsTable;
  /** All filters that concern the class, in the order of the profile. */
  readonly checks: readonly Check[];
  readonly usageTests: readonly PreparedTest[];
  readonly topologyTests: readonly (PreparedTest & { readonly test: TopologyTest })[];
  readonly usageScores: readonly PreparedScore[];
  readonly topologyScores: readonly (PreparedScore & { readonly of: DomainScore })[];
  readonly counters: readonly Counter[];
  readonly deviceChoice: ((slot: number) => ReadonlyMap<string, number>) | undefined;
}

/** A ranking by facts and usage, and the classes that share it. */
export interface SharedRanking {
  readonly key: string;
  readonly evaluator: UsageEvaluator;
  readonly ranking: Ranking;
  references: number;
}

/** The unschedulable pods of one class and namespace. */
export interface ParkedPods {
  readonly rejected: IdHeap;
  /** They wait for their victims. */
  readonly nominated: IdHeap;
  /** The pods of both kinds that are pinned to a node. */
  readonly pinned: Set<PodId>;
}

/** A class gets its own ranking if a search in the shared one visits more nodes than this. */
const visitsMax = 128;

/**
 * An equivalence class of pods that all rules treat identically, with cached results for the nodes. Rules about
 * multi-node domains are evaluated once per node group when a pod is placed. Rules about single-node domains adjust a
 * node's score in the shared ranking.
 */
export class PodClass implements NodeEvaluator, Adjustment {
  readonly key: string;
  readonly profile: Profile;
  readonly subject: Subject;
  readonly priority: number;
  readonly rules: PreparedRules;
  readonly shared: SharedRanking;
  /** The currently unschedulable pods of this class. Only namespaces that have some are listed. */
  readonly parked: Map<NamespaceId, ParkedPods> = new Map();
  /**
   * The last rejection reported for the parked pods. `rejectedAt` is its cluster version. Pinned pods get their own.
   */
  rejection: Refusal | undefined;
  rejectedAt = -1;
  /** Number of the last decision it took part in. */
  lastUsed = 0;
  /** False once the class has been dropped. Its pods then get a new one. */
  isLive = true;
  /** The score of the node that `best` returned. */
  bestScore: number = unfit;
  readonly #cluster: Cluster;
  readonly #search: WinnerSearch;
  readonly #nodeTests: readonly TopologyTest[];
  readonly #nodeScores: readonly WeightedScore[];
  readonly #groupTests: readonly UsageTest[];
  readonly #groupScores: readonly WeightedScore[];
  readonly #epochs: Float64Array;
  /** A private ranking, used if adjustments affect too many nodes or could raise a score. */
  #own: Ranking | undefined;
  /** The position in `relieved` up to which the class is known to be unschedulable, or -1. */
  #unschedulableUpTo = -1;
  /** Whether the initial scan for any fitting node has been done. */
  #isTried = false;

  constructor(
    cluster: Cluster,
    key: string,
    profile: Profile,
    subject: Subject,
    rules: PreparedRules,
    shared: SharedRanking,
    search: WinnerSearch,
  ) {
    this.key = key;
    this.profile = profile;
    this.subject = subject;
    this.priority = subject.spec.priority;
    this.rules = rules;
    this.shared = shared;
    this.#cluster = cluster;
    this.#search = search;
    const tests = rules.topologyTests.map(({ test }) => test);
    this.#nodeTests = tests.filter((test) => !isEvaluatedPerGroup(test));
    this.#groupTests = tests.filter(isEvaluatedPerGroup);
    this.#epochs = new Float64Array(this.#nodeTests.length).fill(-1);
    this.#nodeScores = rules.topologyScores.filter(({ of }) => of.topologyKey.crowded === 0);
    this.#groupScores = rules.topologyScores.filter(({ of }) => of.topologyKey.crowded > 0);
    const mayRaise = rules.topologyScores.some(({ of }) => of.topologyKey.crowded === 0 && of.isPenalty !== true);
    if (mayRaise) this.#own = new Ranking(cluster.nodes, shared.ranking.layout, this);
  }

  get hasParked(): boolean {
    return this.parked.size > 0;
  }

  /** Bytes of what it does not share. */
  get bytes(): number {
    return this.#own?.bytes ?? 0;
  }

  /** The slot of the best node, or -1 if no node fits. */
  best(): number {
    const best = this.#isStillUnschedulable() ? -1 : this.#findBest();
    if (best < 0) this.bestScore = unfit;
    const isByNode = this.rules.topologyTests.length === 0;
    this.#unschedulableUpTo = best < 0 && isByNode ? this.#cluster.nodes.relieved.head : -1;
    return best;
  }

  /** Whether any node fits. If none did before, only nodes that gained capacity or changed since are checked. */
  fitsAnywhere(): boolean {
    return this.#unschedulableUpTo < 0 ? this.best() >= 0 : !this.#isStillUnschedulable();
  }

  /** False also when that is not known. */
  #isStillUnschedulable(): boolean {
    const { relieved } = this.#cluster.nodes;
    if (this.#unschedulableUpTo < 0 || !relieved.reaches(this.#unschedulableUpTo)) return false;
    for (let entry = this.#unschedulableUpTo; entry < relieved.head; entry += 1) {
      const slot = relieved.slotAt(entry);
      if (relieved.isLast(entry, slot) && this.admits(slot)) return false;
    }
    this.#unschedulableUpTo = relieved.head;
    return true;
  }

  #findBest(): number {
    // Many classes have one pod and are unschedulable. A linear scan finds that out without building a ranking.
    if (!this.#isTried && !this.shared.ranking.isBuilt && this.#own === undefined) {
      this.#isTried = true;
      if (!this.#isAdmitted()) return -1;
    }
    const isAdjusted = this.#nodeTests.length + this.#nodeScores.length > 0;
    if (this.#own !== undefined || !isAdjusted) return this.#bestWinner(this.#own ?? this.shared.ranking);
    this.shared.ranking.settle();
    const best = this.#search.search(this.shared.ranking, this, this.#cluster.nodes.order.ranks);
    this.bestScore = this.#search.bestScore;
    if (this.#search.visits > visitsMax) this.#own = new Ranking(this.#cluster.nodes, this.shared.ranking.layout, this);
    return best;
  }

  /** Scans the nodes until one fits the class. */
  #isAdmitted(): boolean {
    const { slots } = this.#cluster.nodes;
    for (let slot = 0; slot < slots; slot += 1) if (this.admits(slot)) return true;
    return false;
  }

  /** The best of the winners of the groups. */
  #bestWinner(ranking: Ranking): number {
    ranking.settle();
    const { ranks } = this.#cluster.nodes.order;
    const { groups } = ranking.layout;
    let best = -1;
    let bestScore: number = unfit;
    for (let group = 0; group < groups; group += 1) {
      const slot = ranking.winnerAt(group, 1);
      if (slot < 0 || ranking.scores[slot] === unfit) continue;
      const points = this.groupPoints(slot);
      if (points === unfit) continue;
      const score = (ranking.scores[slot] as number) + points;
      const isLater = best >= 0 && (ranks[slot] as number) > (ranks[best] as number);
      if (best >= 0 && (score < bestScore || (score === bestScore && isLater))) continue;
      best = slot;
      bestScore = score;
    }
    this.bestScore = bestScore;
    return best;
  }

  /** The devices that a pod of the class gets on a node, by resource; undefined leaves it to the table. */
  chooseDevices(slot: number): ReadonlyMap<string, number> | undefined {
    return this.rules.deviceChoice?.(slot);
  }

  /** The total score of a node, or `unfit` if any rule rejects it. */
  scoreOf(slot: number): number {
    const score = this.evaluate(slot);
    const points = score === unfit ? unfit : this.groupPoints(slot);
    return points === unfit ? unfit : score + points;
  }

  /** Each rule's contribution to the score of a node. Zero contributions are omitted. */
  partsOf(slot: number): readonly { readonly rule: string; readonly points: number }[] {
    const { facts, usageScores, topologyScores } = this.rules;
    const points = new Map<string, number>();
    const add = (rule: string, more: number): void => void points.set(rule, (points.get(rule) ?? 0) + more);
    const node = this.#cluster.nodes.facts[slot];
    if (node !== undefined) for (const { rule, weight, score } of facts.scores) add(rule, weight * score(node));
    for (const { rule, weight, of } of [...usageScores, ...topologyScores]) add(rule, weight * of.score(slot));
    return this.profile.rules.scores
      .map(({ rule }) => ({ rule: rule.name, points: points.get(rule.name) ?? 0 }))
      .filter((part) => part.points !== 0);
  }

  /** Whether the class fits on a node by all rules, as the cluster is at this moment. */
  admits(slot: number): boolean {
    return this.shared.evaluator.admits(slot) && passes(this.#nodeTests, slot) && passes(this.#groupTests, slot);
  }

  evaluate(slot: number): number {
    const score = this.shared.evaluator.evaluate(slot);
    const points = score === unfit ? unfit : this.nodePoints(slot);
    return points === unfit ? unfit : score + points;
  }

  nodePoints(slot: number): number {
    return passes(this.#nodeTests, slot) ? sumOf(this.#nodeScores, slot) : unfit;
  }

  groupPoints(slot: number): number {
    return passes(this.#groupTests, slot) ? sumOf(this.#groupScores, slot) : unfit;
  }

  hasGlobalChange(): boolean {
    let changed = false;
    for (let at = 0; at < this.#nodeTests.length; at += 1) {
      const epoch = (this.#nodeTests[at] as TopologyTest).epoch();
      if (this.#epochs[at] === epoch) continue;
      this.#epochs[at] = epoch;
      changed = true;
    }
    return changed;
  }
}

/** Tests of single-node domains are part of the node's own result. The others are evaluated when a pod is placed. */
function isEvaluatedPerGroup({ topologyKey, changesByDecision }: TopologyTest): boolean {
  return topologyKey.crowded > 0 || changesByDecision === true;
}

/** The keys by which the nodes of a class are grouped. */
export function groupingKeys(rules: PreparedRules): readonly TopologyKey[] {
  const keys = new Set<TopologyKey>();
  for (const { test } of rules.topologyTests) if (isEvaluatedPerGroup(test)) keys.add(test.topologyKey);
  for (const { of } of rules.topologyScores) if (of.topologyKey.crowded > 0) keys.add(of.topologyKey);
  return [...keys].sort((left, right) => (left.name < right.name ? -1 : 1));
}
