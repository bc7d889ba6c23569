import { isFinalPhase, type Pod, type PodCondition, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { findCondition } from './conditions.ts';
import type { Now } from './controller.ts';
import { isDeleting } from './ownership.ts';
import { remainingDelayMs } from './stored-time.ts';

/** All containers have terminated and none will restart. */
export function isFinished(pod: Stored<Pod>): boolean {
  return isFinalPhase(pod.status?.phase);
}

/**
 * A pod that fails right after its creation, for example because its node rejects it, is not replaced sooner than this.
 */
const failureBackoffMs = 2_000;

/** The time until a finished pod can be replaced, or 0. */
export function replacementDelayMs(pod: Stored<Pod>, now: Now): number {
  const createdMs = parseTime(pod.metadata.creationTimestamp) ?? 0;
  return isFinished(pod) ? remainingDelayMs(createdMs, failureBackoffMs, now) : 0;
}

/** The pod is neither finished nor terminating. */
export function isActive(pod: Stored<Pod>): boolean {
  return !isFinished(pod) && !isDeleting(pod);
}

export function readyCondition(pod: Stored<Pod>): PodCondition | undefined {
  return findCondition(pod.status?.conditions, 'Ready');
}

export function isReady(pod: Stored<Pod>): boolean {
  return readyCondition(pod)?.status === 'True';
}

/** The time until the pod is available if it stays ready: 0 if it is available now, undefined if it is not ready. */
export function availableInMs(pod: Stored<Pod>, minReadySeconds: number, now: Now): number | undefined {
  const ready = readyCondition(pod);
  if (ready?.status !== 'True') return undefined;
  if (minReadySeconds === 0) return 0;
  const since = parseTime(ready.lastTransitionTime ?? '') ?? now.wallMs;
  return remainingDelayMs(since, minReadySeconds * 1000, now);
}
