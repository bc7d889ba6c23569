import { dependencyName, formatTime, type Pod, type PodDependency, resources, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { findCondition, withCondition } from '../conditions.ts';
import type { Now, Plan, View } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { disconnection } from '../pod-disconnection.ts';
import { isFinished } from '../pod-state.ts';
import { findWorkload, workloadOf } from './pod-workload.ts';

const { namespaces, pods } = resources;

/** The condition on a pod that keeps running for its dependents. Its transition time is the start of the wait. */
const dependentsEnded = 'berth.dev/DependentsEnded';

/**
 * `kubectl delete -f` and Helm delete workloads one at a time, so dependents may still be deleted within this period.
 */
const dependentsGraceMs = 5_000;
/** After this time, a pod is deleted even if dependents are still running. */
const terminationWaitMsMax = 600_000;
/** The wait is polled, because a watch on dependents would have to inspect every change of every pod. */
export const terminationPollMs = 1_000;

/**
 * A pod whose workload or namespace is deleted keeps running until the dependents that are also being deleted have
 * terminated. Returns the writes to make instead of the deletion, or undefined if the pod can be deleted now.
 */
export function postponeDeletion(pod: Stored<Pod>, view: View, now: Now): Plan['writes'] | undefined {
  const { namespace = '' } = pod.metadata;
  const workload = workloadOf(pod, view);
  if (workload === undefined) return undefined;
  const dependents = dependentsOf(workload, namespace, view);
  if (dependents.length === 0 || !isRunning(pod) || !isBeingRemoved(pod, view)) return undefined;
  const sinceMs = parseTime(findCondition(pod.status?.conditions, dependentsEnded)?.lastTransitionTime ?? '');
  const waitedMs = now.wallMs - (sinceMs ?? now.wallMs);
  if (waitedMs >= terminationWaitMsMax) return undefined;
  const isInCycle = cycleTest(workload, namespace, view);
  const isNeeded = dependents.some(
    (other) => isRunning(other) && (waitedMs < dependentsGraceMs || isBeingRemoved(other, view)) && !isInCycle(other),
  );
  if (!isNeeded) return undefined;
  if (sinceMs !== undefined) return [];
  const message = `will be terminated after the pods that depend on ${dependencyName(workload)} and are also being deleted, at ${formatTime(now.wallMs + terminationWaitMsMax)} at the latest`;
  const conditions = withCondition(pod.status?.conditions, {
    type: dependentsEnded,
    status: 'False',
    reason: 'Waiting',
    message,
    lastTransitionTime: formatTime(now.wallMs),
  });
  const object: Stored<Pod> = { ...pod, status: { ...pod.status, conditions } };
  const event = { about: pod, type: 'Normal', reason: 'WaitingForDependents', message } as const;
  return [{ kind: 'updateStatus', resource: pods.resource, object, event }];
}

function dependentsOf(workload: PodDependency, namespace: string, view: View): readonly Stored<Pod>[] {
  return view.of(pods).by('dependent', keyOf(namespace, dependencyName(workload)));
}

/** Pods on a lost node, and pods that only a finalizer keeps, are not waited for. */
function isRunning(pod: Stored<Pod>): boolean {
  const isTerminated = isFinished(pod) || pod.metadata.deletionGracePeriodSeconds === 0;
  return !isTerminated && (pod.spec.nodeName ?? '') !== '' && disconnection(pod) === undefined;
}

/**
 * A workload that was created again with the same name does not count as deleted: it may need the names of the old
 * pods.
 */
function isBeingRemoved(pod: Stored<Pod>, view: View): boolean {
  const { namespace = '' } = pod.metadata;
  if (isDeleting(pod) || isDeleting(view.of(namespaces).get(namespace) ?? pod)) return true;
  const workload = workloadOf(pod, view);
  if (workload === undefined) return false;
  const found = findWorkload(workload, namespace, view);
  return found === undefined || isDeleting(found);
}

/** Whether a dependent of `first` would in turn wait for `first`. Workloads in a cycle terminate together. */
function cycleTest(first: PodDependency, namespace: string, view: View): (dependent: Stored<Pod>) => boolean {
  const known = new Map<string, boolean>();
  return (dependent) => {
    const start = workloadOf(dependent, view);
    if (start === undefined) return false;
    const name = dependencyName(start);
    const isInCycle = known.get(name) ?? withAllDependents(start, namespace, view).has(dependencyName(first));
    known.set(name, isInCycle);
    return isInCycle;
  };
}

function withAllDependents(start: PodDependency, namespace: string, view: View): ReadonlyMap<string, PodDependency> {
  const found = new Map([[dependencyName(start), start]]);
  for (const workload of found.values())
    for (const pod of dependentsOf(workload, namespace, view)) {
      const next = workloadOf(pod, view);
      if (next !== undefined) found.set(dependencyName(next), next);
    }
  return found;
}
