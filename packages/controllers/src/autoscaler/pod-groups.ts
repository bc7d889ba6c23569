import type { Pod, Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { Now, PodUsage } from '../controller.ts';
import { readyCondition } from '../pod-state.ts';

/** For this long after its start, a pod's CPU usage may come from initialization and not from load. */
const startingMs = 300_000;
/** A pod that became unready within this time after its start has never been ready. */
const firstReadinessMs = 30_000;

/** The pods of a workload, grouped by whether their metrics are usable. Pods are identified by name. */
export interface PodGroups {
  /** The usage of each pod that has usable metrics. */
  readonly measured: ReadonlyMap<string, number>;
  /** Running pods without metrics. */
  readonly missing: readonly string[];
  /** Not ready to share the load yet. */
  readonly unready: readonly string[];
}

export interface MeasuredPod {
  readonly pod: Stored<Pod>;
  readonly usage?: PodUsage | undefined;
  /** The value of the metric, or undefined if it has not been measured. */
  readonly amount: number | undefined;
}

/** Groups pods as Kubernetes does. Terminating and failed pods are ignored. */
export function groupPods(pods: readonly MeasuredPod[], resource: string, now: Now): PodGroups {
  const measured = new Map<string, number>();
  const missing: string[] = [];
  const unready: string[] = [];
  for (const { amount, pod, usage } of pods) {
    const { deletionTimestamp, name } = pod.metadata;
    if (deletionTimestamp !== undefined || pod.status?.phase === 'Failed') continue;
    if ((pod.status?.phase ?? 'Pending') === 'Pending') unready.push(name);
    else if (amount === undefined) missing.push(name);
    else if (resource === 'cpu' && usage !== undefined && isStarting(pod, usage, now)) unready.push(name);
    else measured.set(name, amount);
  }
  return { measured, missing, unready };
}

function isStarting(pod: Stored<Pod>, { takenAtMs, windowMs }: PodUsage, now: Now): boolean {
  const ready = readyCondition(pod);
  const startedMs = parseTime(pod.status?.startTime ?? '');
  if (ready === undefined || startedMs === undefined) return true;
  const changedMs = parseTime(ready.lastTransitionTime ?? '') ?? startedMs;
  const isUnready = ready.status === 'False';
  if (startedMs + startingMs > now.wallMs) return isUnready || takenAtMs < changedMs + windowMs;
  return isUnready && startedMs + firstReadinessMs > changedMs;
}
