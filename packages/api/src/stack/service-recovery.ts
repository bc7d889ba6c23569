// Whether a service works again after a release, a move, a conversion of its data or a start on a copy.
import type { Pod } from '../core/v1/pod.ts';
import { parseTime } from '../text/time.ts';
import { podCondition, repeatedCrashesCondition } from './docker-restarts.ts';

interface SteadyTime {
  /** Since when the replicas have been ready without a crash. An unknown time has no length. */
  readonly sinceMs: number | undefined;
  /** How long that must have lasted. A container without a health check is ready as soon as it runs. */
  readonly steadyMs: number;
  readonly nowMs: number;
}

const crashFreeLimitsMs = { min: 10_000, max: 30_000 };

/** Whether ready replicas have stayed ready for the steady time, and for longer if one is in a series of crashes. */
export function worksAgain(replicas: readonly Pod[], { nowMs, sinceMs, steadyMs }: SteadyTime): boolean {
  const requiredMs = Math.max(steadyMs, ...replicas.map(crashFreeMs));
  return requiredMs === 0 || nowMs - (sinceMs ?? nowMs) >= requiredMs;
}

/** When the readiness of a ready pod began, by the clock of its node. */
export function readySinceMs(pod: Pod): number | undefined {
  return parseTime(podCondition(pod, 'Ready')?.lastTransitionTime ?? '');
}

/** A replica in a series of crashes must stay ready twice as long as its last run. */
function crashFreeMs(pod: Pod): number {
  if (podCondition(pod, repeatedCrashesCondition)?.status !== 'True') return 0;
  const runsMs = (pod.status?.containerStatuses ?? []).map(({ lastState }) => {
    const { finishedAt = '', startedAt = '' } = lastState?.terminated ?? {};
    return (parseTime(finishedAt) ?? 0) - (parseTime(startedAt) ?? Infinity);
  });
  return Math.min(crashFreeLimitsMs.max, Math.max(crashFreeLimitsMs.min, 2 * Math.max(...runsMs)));
}
