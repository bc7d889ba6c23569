import type { Cluster } from '../cluster/cluster.ts';
import type { LabelSet } from '../pod/label-set.ts';
import { type PodId, podState } from '../pod/pod-table.ts';
import type { Budget, BudgetTable } from '../preemption/disruption-budget.ts';
import { unfit } from '../ranking/facts-table.ts';
import type { PodClass } from '../ranking/pod-class.ts';
import { emptyingSteps, lightNodes, type Step } from './packing.ts';
import { Simulation } from './simulation.ts';

export interface RebalanceLimits {
  /** Moves that the plan may have, e.g. what is left of the moves allowed in this hour. */
  readonly movesMax: number;
  /** The minimum score gain that justifies moving a pod. */
  readonly gainMin: number;
  /** Nodes that are used less than this are emptied, also for a smaller gain. */
  readonly packBelowPercent?: number;
  /** If given, only the pods with these UIDs can move. */
  readonly among?: ReadonlySet<string>;
}

export interface Move {
  readonly uid: string;
  readonly from: string;
  readonly to: string;
  /** By how much the new node scores better, all rules and everything moved before taken into account. */
  readonly gain: number;
}

export interface RebalancePlan {
  /** In the order in which they have to be made. */
  readonly moves: readonly Move[];
  /** Pods that would be better off elsewhere, but whose disruption budget is used up by now. */
  readonly heldByBudgets: number;
  /** Whether there would have been more moves without the limit on their number. */
  readonly isLimited: boolean;
}

/**
 * Plans which pods to move and where: largest gains first, each pod at most once, within all disruption budgets. The
 * target is the node that the scheduler itself would choose, so that one pass does not revert another.
 */
export function planMoves(
  cluster: Cluster,
  budgets: BudgetTable,
  limits: RebalanceLimits,
  classOf: (pod: PodId) => PodClass,
  isMovable: (pod: PodId) => boolean,
): RebalancePlan {
  using simulation = new Simulation(cluster);
  const isCandidate = (pod: PodId): boolean =>
    isSettled(cluster, pod) && isMovable(pod) && limits.among?.has(cluster.pods.uids[pod] as string) !== false;
  const candidates = cluster.pods.ids().filter(isCandidate);
  const promising = candidates
    .map((pod) => ({ pod, gain: gainOf(cluster, pod, classOf).gain }))
    .filter(({ gain }) => gain >= limits.gainMin)
    .sort((left, right) => right.gain - left.gain || left.pod - right.pod);
  const plan = { moves: [] as Move[], heldByBudgets: 0, isLimited: false };
  const spent = new Map<Budget, number>();
  const stepOf = (pod: PodId): Step => ({ pod, ...gainOf(cluster, pod, classOf) });
  const take = (within: Simulation, { pod, to }: Step): void => {
    within.remove(pod);
    within.place(pod, to, classOf(pod).chooseDevices(to));
  };
  const add = (step: Step): void => {
    const { gain, pod, to } = step;
    if (isHeld(cluster, budgets, pod, spent)) plan.heldByBudgets += 1;
    else if (plan.moves.length === limits.movesMax) plan.isLimited = true;
    else {
      const from = cluster.nodes.nameOf(cluster.pods.slot[pod] as number);
      plan.moves.push({ uid: cluster.pods.uids[pod] as string, from, to: cluster.nodes.nameOf(to), gain });
      for (const budget of budgets.of(cluster.pods.labels[pod] as LabelSet))
        spent.set(budget, (spent.get(budget) ?? 0) + 1);
      take(simulation, step);
    }
  };
  for (const { pod } of promising) {
    if (plan.isLimited) return plan;
    const step = stepOf(pod);
    if (step.gain >= limits.gainMin) add(step);
  }
  for (const [slot, pods] of lightNodes(cluster, limits.packBelowPercent ?? 0)) {
    if (plan.isLimited) return plan;
    const name = cluster.nodes.nameOf(slot);
    if (!pods.every(isCandidate) || plan.moves.some(({ to }) => to === name)) continue;
    const steps = emptyingSteps(cluster, slot, pods, stepOf, take);
    // A node that keeps one pod is not worth the evictions of the others.
    if (pods.some((pod) => isHeld(cluster, budgets, pod, spent))) plan.heldByBudgets += steps.length;
    else for (const step of steps) add(step);
  }
  return plan;
}

/** The score that a pod would gain from being rescheduled. The gain is maximal if the pod no longer fits its node. */
function gainOf(
  cluster: Cluster,
  pod: PodId,
  classOf: (pod: PodId) => PodClass,
): { readonly gain: number; readonly to: number } {
  const from = cluster.pods.slot[pod] as number;
  using simulation = new Simulation(cluster);
  simulation.remove(pod);
  const podClass = classOf(pod);
  const to = podClass.best();
  if (to < 0 || to === from) return { gain: 0, to: from };
  const best = podClass.bestScore;
  const present = podClass.scoreOf(from);
  return { gain: present === unfit ? Number.MAX_SAFE_INTEGER : best - present, to };
}

/** The pod is bound, not terminating, and not a preemption victim. */
function isSettled({ pods }: Cluster, pod: PodId): boolean {
  return (
    pods.state[pod] === podState.bound &&
    (pods.slot[pod] as number) >= 0 &&
    pods.terminating[pod] === 0 &&
    pods.doomed[pod] === 0
  );
}

function isHeld({ pods }: Cluster, budgets: BudgetTable, pod: PodId, spent: ReadonlyMap<Budget, number>): boolean {
  return budgets.of(pods.labels[pod] as LabelSet).some((budget) => budget.allowed - (spent.get(budget) ?? 0) < 1);
}
