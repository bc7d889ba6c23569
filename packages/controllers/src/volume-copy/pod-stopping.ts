import { formatTime, type Pod, type PodDisruptionBudget, resources, type Stored } from '@berth/api';
import type { Now, View, Write } from '../controller.ts';
import { isProtected } from '../disruption/disruption-budget-controller.ts';
import { objectKey } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { isReady } from '../pod-state.ts';

const { podDisruptionBudgets, pods } = resources;

export type StopPlan = { readonly writes: readonly Write[] } | { readonly obstacle: string };

/**
 * Evicts all of the pods or none. Their replacements cannot start before the move ends, so evicting them one by one
 * could exhaust a budget with the first and never finish.
 */
export function planStop(users: readonly Stored<Pod>[], message: string, view: View, now: Now): StopPlan {
  const running = users.filter((pod) => !isDeleting(pod));
  const bare = running.find((pod) => controllerOf(pod) === undefined);
  if (bare !== undefined)
    return {
      obstacle: `pod ${bare.metadata.name} has no controller that would recreate it: delete it, and create it again`,
    };
  const writes: Write[] = [];
  for (const budget of view.of(podDisruptionBudgets).list(users[0]?.metadata.namespace ?? '')) {
    const charged = running.filter((pod) => isProtected(budget, pod, view) && isCharged(budget, pod));
    if (charged.length === 0) continue;
    const { metadata, status } = budget;
    const isCurrent = (status?.observedGeneration ?? 0) >= (metadata.generation ?? 0);
    const allowed = isCurrent ? (status?.disruptionsAllowed ?? 0) : 0;
    if (allowed < charged.length)
      return {
        obstacle: `the disruption budget ${metadata.name} allows ${allowed} disruptions, and the move needs ${charged.length}`,
      };
    const entries = charged.map((pod) => [pod.metadata.name, formatTime(now.wallMs)]);
    const disruptedPods = { ...status?.disruptedPods, ...Object.fromEntries(entries) };
    const object = { ...budget, status: { ...status, disruptionsAllowed: allowed - charged.length, disruptedPods } };
    writes.push({ kind: 'updateStatus', resource: podDisruptionBudgets.resource, object });
  }
  return { writes: [...writes, ...running.map((pod) => podDeletion(pod, 'VolumeMove', message))] };
}

/** Follows the rules of the Eviction API. A pod in `disruptedPods` was charged by an interrupted plan. */
function isCharged(budget: PodDisruptionBudget, pod: Stored<Pod>): boolean {
  const { currentHealthy = 0, desiredHealthy = 0, disruptedPods = {} } = budget.status ?? {};
  if (pod.status?.phase === 'Pending' || Object.hasOwn(disruptedPods, pod.metadata.name)) return false;
  const isEnough = currentHealthy >= desiredHealthy && desiredHealthy > 0;
  return isReady(pod) || !(isEnough || budget.spec?.unhealthyPodEvictionPolicy === 'AlwaysAllow');
}

export function podDeletion(pod: Stored<Pod>, reason: string, message: string): Write & { readonly kind: 'delete' } {
  const { uid } = pod.metadata;
  const event = { about: pod, type: 'Normal', reason, message } as const;
  return { kind: 'delete', resource: pods.resource, key: objectKey(pod), uid, disruption: { reason, message }, event };
}
