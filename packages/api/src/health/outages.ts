import type { Event } from '../core/v1/event.ts';
import type { Pod } from '../core/v1/pod.ts';
import { waitsForWorkloads } from '../core/v1/pod-dependencies.ts';
import type { ApiObject } from '../kind/api-object.ts';
import { podCondition } from '../stack/docker-restarts.ts';
import { parseTime } from '../text/time.ts';
import { isPodReady, podKey, unreadyCause } from './pod-health.ts';

/** A restart or a stop-first update that takes less time is no problem. */
const outageAfterMs = 30_000;
/** A pod that waits longer for its dependencies is not merely starting. */
const dependencyWaitMs = 300_000;

interface Outage {
  readonly message: string;
  readonly since: string | undefined;
}

/**
 * The outage of a workload that has no ready replica, although none of its pods has a problem yet. The first start and
 * the start after a sleep are no outage, so they have the longer time of the problem `PodNotReady`.
 */
export function unreadyPods(
  workload: ApiObject,
  pods: readonly Pod[],
  warnings: ReadonlyMap<string, Event>,
  { maySleep, nowMs }: { readonly maySleep: boolean; readonly nowMs: number },
): Outage | undefined {
  const msOf = (time: string | undefined): number => parseTime(time ?? '') ?? nowMs;
  const sinceOf = (pod: Pod) => podCondition(pod, 'Ready')?.lastTransitionTime ?? pod.metadata.creationTimestamp;
  const waiting = pods.find(
    (pod) => waitsForWorkloads(pod) && nowMs - msOf(pod.metadata.creationTimestamp) > dependencyWaitMs,
  );
  if (waiting !== undefined)
    return { message: `pod ${waiting.metadata.name} waits for its dependencies`, since: sinceOf(waiting) };
  // An agent sets the start time together with the first, false readiness.
  const wasReady = (pod: Pod): boolean => msOf(sinceOf(pod)) > msOf(pod.status?.startTime);
  const isReplacement = ({ metadata }: Pod): boolean =>
    !maySleep && msOf(metadata.creationTimestamp) - msOf(workload.metadata.creationTimestamp) > outageAfterMs;
  const [latest] = pods
    .filter((pod) => !isPodReady(pod) && pod.status?.phase !== 'Succeeded' && (wasReady(pod) || isReplacement(pod)))
    .toSorted((a, b) => msOf(sinceOf(b)) - msOf(sinceOf(a)));
  if (latest === undefined || nowMs - msOf(sinceOf(latest)) < outageAfterMs) return undefined;
  const cause = waitsForWorkloads(latest)
    ? 'waits for its dependencies'
    : `is not ready: ${unreadyCause(latest, warnings.get(podKey(latest)))}`;
  return { message: `pod ${latest.metadata.name} ${cause}`, since: sinceOf(latest) };
}
