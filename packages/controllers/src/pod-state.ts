import { isFinalPhase, type Pod, type PodCondition, parseTime, type Stored } from '@berth/api';
import { findCondition } from './conditions.ts';
import type { Now } from './controller.ts';
import { isDeleting } from './ownership.ts';
import { remainingDelayMs } from './stored-time.ts';

/** All containers have ended and none will start again. */
export function isFinished(pod: Stored<Pod>): boolean {
  return isFinalPhase(pod.status?.phase);
}

/** A pod that fails as soon as it is made, such as one that its node refuses, is not made anew faster than this. */
const failureRestMs = 2_000;

/** Until a pod that has ended may be replaced; 0: now. */
export function restAfterEndMs(pod: Stored<Pod>, now: Now): number {
  const madeMs = parseTime(pod.metadata.creationTimestamp) ?? 0;
  return isFinished(pod) ? remainingDelayMs(madeMs, failureRestMs, now) : 0;
}

/** Counts for whoever asked for it: neither finished nor on its way out. */
export function isActive(pod: Stored<Pod>): boolean {
  return !isFinished(pod) && !isDeleting(pod);
}

export function readyCondition(pod: Stored<Pod>): PodCondition | undefined {
  return findCondition(pod.status?.conditions, 'Ready');
}

export function isReady(pod: Stored<Pod>): boolean {
  return readyCondition(pod)?.status === 'True';
}

/** 0: available now; more: if it stays ready, after so long; undefined: not ready. */
export function availableInMs(pod: Stored<Pod>, minReadySeconds: number, now: Now): number | undefined {
  const ready = readyCondition(pod);
  if (ready?.status !== 'True') return undefined;
  if (minReadySeconds === 0) return 0;
  const since = parseTime(ready.lastTransitionTime ?? '') ?? now.wallMs;
  return remainingDelayMs(since, minReadySeconds * 1000, now);
}
