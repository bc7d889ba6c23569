import type { Cluster } from '../cluster/cluster.ts';
import type { LabelSet } from '../pod/label-set.ts';
import type { SpecFacts } from '../pod/pod-spec.ts';
import { type PodId, podState } from '../pod/pod-table.ts';
import { firstReasons } from '../ranking/diagnosis.ts';
import type { PodClass } from '../ranking/pod-class.ts';
import type { BudgetTable } from './disruption-budget.ts';
import { Nominations } from './nominations.ts';
import { VictimRanking } from './victim-ranking.ts';
import { VictimSearch } from './victim-search.ts';

/** A node and the pods to remove from it, so that a pod fits. */
export interface PreemptionCandidate {
  readonly slot: number;
  /** The pods that must be evicted. */
  readonly victims: readonly PodId[];
  /** The pods that must be gone first: the victims, and pods that are already terminating. */
  readonly awaited: readonly PodId[];
  /** Nominated pods of lower priority that lose their nomination. */
  readonly displaced: readonly PodId[];
}

/** Finds preemption candidates for pods of higher priority, and tracks nominations. */
export class Preemption {
  readonly #cluster: Cluster;
  readonly #budgets: BudgetTable;
  readonly #search: VictimSearch;
  readonly #rankings = new WeakMap<PodClass, VictimRanking>();
  readonly #nominations = new Nominations();

  constructor(cluster: Cluster, budgets: BudgetTable) {
    this.#cluster = cluster;
    this.#budgets = budgets;
    this.#search = new VictimSearch(cluster, budgets);
  }

  /** Whether some pod may be of lower priority, so that a search is worth its time. */
  canHelp(podClass: PodClass): boolean {
    return podClass.priority > this.#cluster.lowestPriority;
  }

  /** The cheapest candidate for a class. If `pin` is not negative, it is the only slot allowed. */
  find(podClass: PodClass, pin: number): PreemptionCandidate | undefined {
    if (!this.canHelp(podClass)) return undefined;
    const slot = pin >= 0 ? pin : this.#rankingOf(podClass).best();
    if (slot < 0 || !this.#search.search(podClass, slot)) return undefined;
    const { victims, leaving } = this.#search;
    // A pod that may not preempt can still take over the nomination of a lower-priority pod.
    if (!podClass.subject.spec.preempts && victims.length > 0) return undefined;
    const { state } = this.#cluster.pods;
    const going = leaving.filter((pod) => state[pod] !== podState.nominated);
    const displaced = leaving.filter((pod) => state[pod] === podState.nominated);
    return { slot, victims: [...victims], awaited: [...victims, ...going], displaced };
  }

  /** Nominates the pod, and counts it on the node where its victims are being evicted. */
  nominate(pod: PodId, { slot, victims, awaited }: PreemptionCandidate): void {
    const { pods } = this.#cluster;
    for (const victim of victims) {
      pods.doomed[victim] = 1;
      this.#budgets.spend(victim, pods.names[victim] as string, pods.labels[victim] as LabelSet);
    }
    this.#nominations.add(pod, awaited);
    pods.state[pod] = podState.nominated;
    this.#cluster.place(pod, slot);
  }

  /** Cancels the pod's nomination and unplaces it. Returns the slot that it was nominated for. */
  revoke(pod: PodId): number {
    const slot = this.#cluster.pods.slot[pod] as number;
    this.#nominations.remove(pod);
    this.#cluster.unplace(pod);
    return slot;
  }

  /** Called when a pod has left its node. Returns the nominated pods that have nothing left to wait for. */
  settle(pod: PodId): readonly PodId[] {
    const { pods } = this.#cluster;
    if (pods.doomed[pod] === 1) this.#budgets.settle(pod, pods.labels[pod] as LabelSet);
    pods.doomed[pod] = 0;
    this.#nominations.remove(pod);
    return this.#nominations.settle(pod);
  }

  /** Whether pods of lower priority run on a node at all. */
  hasLower(podClass: PodClass, slot: number): boolean {
    const { pods } = this.#cluster;
    for (let pod = pods.firstOnNode[slot] as number; pod >= 0; pod = pods.nextOnNode[pod] as number)
      if ((pods.specs[pod] as SpecFacts).priority < podClass.priority) return true;
    return false;
  }

  /** The reasons that would still reject a node if all pods of lower priority were removed. */
  reasonsWithoutLower(podClass: PodClass, slot: number): readonly string[] {
    const lower = this.#cluster
      .podsOn(slot)
      .filter((pod) => (this.#cluster.pods.specs[pod] as SpecFacts).priority < podClass.priority);
    for (const pod of lower) this.#cluster.suspend(pod);
    const { reasons } = firstReasons(podClass.rules.checks, slot);
    for (const pod of lower) this.#cluster.resume(pod);
    return reasons;
  }

  #rankingOf(podClass: PodClass): VictimRanking {
    let ranking = this.#rankings.get(podClass);
    if (ranking === undefined) {
      ranking = new VictimRanking(this.#cluster, podClass, this.#search, this.#budgets);
      this.#rankings.set(podClass, ranking);
    }
    return ranking;
  }
}
