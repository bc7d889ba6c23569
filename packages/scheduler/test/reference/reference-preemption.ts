import type { Node, Pod } from '@berth/api';
import type { DisruptionBudget } from '../../src/index.ts';
import { nameOf, podsOn, type ReferenceCluster, uidOf } from './reference-cluster.ts';
import { rejectionReasons } from './reference-filters.ts';
import { selects } from './reference-selectors.ts';

/** The scheduler's state for placed pods, beyond their objects. */
export interface PreemptionState {
  /** Whether the pod is a victim or is terminating. */
  isGoing(uid: string): boolean;
  /** Whether the pod is only nominated for its node. */
  isNominated(uid: string): boolean;
  /** Disruptions that a budget still allows. */
  allowed(budget: DisruptionBudget): number;
  readonly budgets: readonly DisruptionBudget[];
  /** Order in which pods became known. */
  arrivalOf(uid: string): number;
}

export interface ReferenceCandidate {
  readonly node: string;
  /** Uids, sorted. */
  readonly victims: readonly string[];
  /** Pods that must leave without being evicted, sorted. */
  readonly leaving: readonly string[];
}

/** The node with the cheapest preemption, in the documented order. Undefined if preemption cannot help. */
export function cheapestCandidate(
  cluster: ReferenceCluster,
  pod: Pod,
  state: PreemptionState,
  orderOf: (name: string) => number,
): ReferenceCandidate | undefined {
  const candidates = cluster.nodes.flatMap((node) => {
    const candidate = candidateOn(cluster, pod, node, state);
    return candidate === undefined ? [] : [candidate];
  });
  candidates.sort((left, right) => {
    for (const [at, cost] of left.cost.entries()) {
      const other = right.cost[at] as number;
      if (cost !== other) return cost < other ? -1 : 1;
    }
    return orderOf(left.node) - orderOf(right.node);
  });
  const [best] = candidates;
  if (best !== undefined && best.victims.length > 0 && pod.spec.preemptionPolicy === 'Never') return undefined;
  return best;
}

function candidateOn(
  cluster: ReferenceCluster,
  pod: Pod,
  node: Node,
  state: PreemptionState,
): (ReferenceCandidate & { readonly cost: readonly number[] }) | undefined {
  const priority = priorityOf(pod);
  const lower = podsOn(cluster, node)
    .filter((other) => priorityOf(other) < priority)
    .sort((left, right) => moreImportantFirst(left, right, state));
  const without = (gone: ReadonlySet<Pod>): ReferenceCluster => ({
    ...cluster,
    placed: cluster.placed.filter((other) => !gone.has(other)),
  });
  const gone = new Set(lower);
  if (lower.length === 0 || rejectionReasons(without(gone), pod, node).length > 0) return undefined;
  const going = lower.filter((each) => state.isGoing(uidOf(each)) || state.isNominated(uidOf(each)));
  const staying = lower.filter((each) => !going.includes(each));
  const violating = budgetViolators(staying, state);
  const harmless = staying.filter((each) => !violating.includes(each));
  for (const each of [...violating, ...harmless, ...going]) {
    gone.delete(each);
    if (rejectionReasons(without(gone), pod, node).length > 0) gone.add(each);
  }
  const victims = staying.filter((each) => gone.has(each));
  const highest = Math.max(...victims.map(priorityOf));
  const oldest = Math.min(...victims.filter((each) => priorityOf(each) === highest).map(createdAt));
  return {
    node: nameOf(node),
    victims: victims.map(uidOf).sort(),
    leaving: going
      .filter((each) => gone.has(each))
      .map(uidOf)
      .sort(),
    cost: [
      victims.filter((each) => violating.includes(each)).length,
      highest,
      victims.reduce((sum, each) => sum + priorityOf(each) + 2 ** 31, 0),
      victims.length,
      -oldest,
    ],
  };
}

/** The pods whose eviction would violate a budget if all pods were evicted in this order. */
function budgetViolators(pods: readonly Pod[], state: PreemptionState): readonly Pod[] {
  const left = new Map(state.budgets.map((budget) => [budget, state.allowed(budget)]));
  return pods.filter((pod) => {
    let isBreaking = false;
    for (const budget of state.budgets) {
      if (budget.metadata.namespace !== pod.metadata.namespace) continue;
      if (!selects(budget.spec.selector, pod.metadata.labels ?? {})) continue;
      const rest = (left.get(budget) as number) - 1;
      left.set(budget, rest);
      if (rest < 0) isBreaking = true;
    }
    return isBreaking;
  });
}

function moreImportantFirst(left: Pod, right: Pod, { arrivalOf }: PreemptionState): number {
  return (
    priorityOf(right) - priorityOf(left) ||
    createdAt(left) - createdAt(right) ||
    arrivalOf(uidOf(left)) - arrivalOf(uidOf(right))
  );
}

function priorityOf(pod: Pod): number {
  return pod.spec.priority ?? 0;
}

function createdAt(pod: Pod): number {
  return Date.parse(pod.metadata.creationTimestamp ?? '');
}
