import {
  type Condition,
  formatTime,
  labelSelectorTerms,
  matchesLabels,
  type OwnerReference,
  type Pod,
  type PodDisruptionBudget,
  type PodDisruptionBudgetStatus,
  resources,
  type Stored,
  scaledValue,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { canaryStateOf, canaryWeight, servingPods } from '@berth/api/rollout';
import { findCondition, withCondition } from '../conditions.ts';
import type { AnyObject, Controller, Now, ObjectKey, Plan, View, Write } from '../controller.ts';
import { replicaSetOf } from '../deployment-revision.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { isFinished } from '../pod-state.ts';
import { statusWrites } from '../status-write.ts';
import { remainingDelayMs } from '../stored-time.ts';

const { podDisruptionBudgets, pods } = resources;

/** An allowed eviction that has not deleted its pod after this time is no longer counted. */
const evictionTimeoutMs = 120_000;

/**
 * Calculates how many disruptions each PodDisruptionBudget allows. Evictions decrement that number until it is
 * recalculated.
 */
export const disruptionBudgetController: Controller = {
  name: 'disruption-budget',
  watches: [
    { resource: podDisruptionBudgets.resource, keys: (object) => [objectKey(object)] },
    { resource: pods.resource, whileAny: [podDisruptionBudgets.resource], keys: budgetsOfPod },
    // A ReplicaSet has the labels of its pods.
    {
      resource: resources.replicaSets.resource,
      keys: (set, view) => (canaryStateOf(set) ? budgetsOfPod(set, view) : []),
    },
  ],
  reconcile(view, key, now): Plan {
    const budget = view.of(podDisruptionBudgets).get(key);
    if (budget === undefined || isDeleting(budget)) return { writes: [] };
    const selected = view
      .of(pods)
      .list(budget.metadata.namespace)
      .filter((pod) => isSelected(budget, pod) && !isFinished(pod));
    const disrupted = pendingEvictions(budget, selected, now);
    const status = statusOf(budget, selected, disrupted, view, now);
    const remainingMs = Object.values(disrupted).map((time) => remainingMsOf(time, now));
    const waitMs = remainingMs.length === 0 ? {} : { requeueAfterMs: Math.min(...remainingMs) };
    const writes = statusWrites(podDisruptionBudgets, budget, status);
    return { writes: writes.length === 0 ? [] : [...writes, ...budgetEvents(budget, selected)], ...waitMs };
  },
};

function budgetEvents(about: Stored<PodDisruptionBudget>, selected: readonly Stored<Pod>[]): readonly Write[] {
  if (selected.length === 0)
    return [{ kind: 'event', about, type: 'Normal', reason: 'NoPods', message: 'No matching pods found' }];
  const unmanaged = dependsOnScale(about) ? selected.find((pod) => controllerOf(pod) === undefined) : undefined;
  if (unmanaged === undefined) return [];
  const message = `pod ${unmanaged.metadata.name} has no controller, so the expected number of pods is unknown; use an integer minAvailable for such pods`;
  return [{ kind: 'event', about, type: 'Warning', reason: 'UnmanagedPods', message }];
}

function dependsOnScale({ spec }: PodDisruptionBudget): boolean {
  return spec?.maxUnavailable !== undefined || typeof spec?.minAvailable === 'string';
}

function budgetsOfPod(pod: AnyObject, view: View): readonly ObjectKey[] {
  return view
    .of(podDisruptionBudgets)
    .list(pod.metadata.namespace)
    .filter((budget) => isSelected(budget, pod))
    .map(objectKey);
}

/** As in the Eviction API, a budget does not protect the pods of a revision at 0%. */
export function isProtected(budget: PodDisruptionBudget, pod: AnyObject, view: View): boolean {
  return isSelected(budget, pod) && canaryWeight(replicaSetOf(pod, view)) !== 0;
}

function isSelected({ spec }: PodDisruptionBudget, { metadata }: AnyObject): boolean {
  return spec?.selector !== undefined && matchesLabels(labelSelectorTerms(spec.selector), metadata.labels);
}

function remainingMsOf(evictionTime: string, now: Now): number {
  return remainingDelayMs(parseTime(evictionTime) ?? 0, evictionTimeoutMs, now);
}

/** Evictions that were allowed and whose pods are still there. */
function pendingEvictions(
  { status }: PodDisruptionBudget,
  selected: readonly Stored<Pod>[],
  now: Now,
): Readonly<Record<string, string>> {
  const known = Object.entries(status?.disruptedPods ?? {}).filter(([name, time]) => {
    const pod = selected.find(({ metadata }) => metadata.name === name);
    return pod !== undefined && !isDeleting(pod) && remainingMsOf(time, now) > 0;
  });
  return Object.fromEntries(known);
}

function statusOf(
  budget: Stored<PodDisruptionBudget>,
  selected: readonly Stored<Pod>[],
  disruptedPods: Readonly<Record<string, string>>,
  view: View,
  now: Now,
): PodDisruptionBudgetStatus {
  const healthy = servingPods(selected, (pod) => replicaSetOf(pod, view)).filter(
    (pod) => !(pod.metadata.name in disruptedPods),
  );
  const expectedPods = expectedCount(budget, selected, view);
  const { maxUnavailable, minAvailable } = budget.spec ?? {};
  const desiredHealthy =
    maxUnavailable === undefined
      ? scaledValue(minAvailable ?? 1, expectedPods, 'up')
      : Math.max(0, expectedPods - scaledValue(maxUnavailable, expectedPods, 'up'));
  const disruptionsAllowed = expectedPods === 0 ? 0 : Math.max(0, healthy.length - desiredHealthy);
  const isAllowed = disruptionsAllowed > 0;
  const next: Condition = {
    type: 'DisruptionAllowed',
    status: isAllowed ? 'True' : 'False',
    reason: isAllowed ? 'SufficientPods' : 'InsufficientPods',
    message: '',
    observedGeneration: budget.metadata.generation ?? 0,
    lastTransitionTime: formatTime(now.wallMs),
  };
  const before = budget.status?.conditions;
  const same = findCondition(before, next.type);
  const isSame = same?.status === next.status && same.observedGeneration === next.observedGeneration;
  return {
    observedGeneration: budget.metadata.generation ?? 0,
    ...(Object.keys(disruptedPods).length === 0 ? {} : { disruptedPods }),
    disruptionsAllowed,
    currentHealthy: healthy.length,
    desiredHealthy,
    expectedPods,
    conditions: isSame ? (before ?? []) : withCondition(before, next),
  };
}

/** Percentages refer to the desired number of pods, not to the number that currently exists. */
function expectedCount(budget: PodDisruptionBudget, selected: readonly Stored<Pod>[], view: View): number {
  if (!dependsOnScale(budget)) return selected.length;
  const workloads = new Map<string, number>();
  let without = 0;
  for (const pod of selected) {
    const owner = scaledOwner(pod, view);
    // A pod without a controller is not replaced. If it were counted, each eviction would lower the expected count and
    // allow the next one.
    if (owner === undefined) continue;
    const wanted = replicasOf(owner, pod.metadata.namespace, view);
    if (wanted === undefined) without += 1;
    else workloads.set(owner.uid, wanted);
  }
  return without + [...workloads.values()].reduce((sum, count) => sum + count, 0);
}

/** Resolves a ReplicaSet to its Deployment, because their replica counts differ during a rollout. */
function scaledOwner(pod: Stored<Pod>, view: View): OwnerReference | undefined {
  const owner = controllerOf(pod);
  const replicaSet = replicaSetOf(pod, view);
  const above = replicaSet === undefined ? undefined : controllerOf(replicaSet);
  return above?.kind === 'Deployment' ? above : owner;
}

function replicasOf(
  { apiVersion, kind, name }: { readonly apiVersion: string; readonly kind: string; readonly name: string },
  namespace: string | undefined,
  view: View,
): number | undefined {
  const served = view.kinds().find((each) => each.apiVersion === apiVersion && each.kind === kind);
  if (served?.subresources.some((subresource) => subresource.name === 'scale') !== true) return undefined;
  const owner = view.of(served).get(keyOf(namespace, name)) as
    | (AnyObject & { readonly spec?: { readonly replicas?: number } })
    | undefined;
  return owner?.spec?.replicas;
}
