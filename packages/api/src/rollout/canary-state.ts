import { isAmount, isText } from '../text/recorded-state.ts';
import type { PathTraffic } from './step-traffic.ts';

export interface CanaryState {
  /** After `done`, the ordinary rollout runs. A `stopped` revision has failed, or a later one has replaced it. */
  readonly phase: 'steps' | 'done' | 'stopped';
  /** The name of the stable ReplicaSet. */
  readonly stable: string;
  /** When the rollout began. All times are those of the leader's wall clock. */
  readonly beganMs: number;
  /** The current or last step, counted from 1. */
  readonly step: number;
  /** The share of the last step that has started, and the number of pods that carry it. */
  readonly percent: number;
  readonly pods: number;
  /** The share in effect, which is less while pods are missing. Without it, traffic follows the number of pods. */
  readonly weight?: number | undefined;
  /** The step's timer has run for `elapsedMs`, and runs again since `sinceMs`. Absent until the step starts. */
  readonly timer?: { readonly elapsedMs: number; readonly sinceMs?: number } | undefined;
  /** The requests from the start of the last step until `countedUntilMs`. */
  readonly traffic: readonly PathTraffic[];
  readonly countedUntilMs: number;
}

export function isCanaryState(state: CanaryState): boolean {
  const { beganMs, countedUntilMs, percent, pods, step, timer = { elapsedMs: 0 }, traffic, weight = 0 } = state;
  const counts = traffic
    .flatMap(({ fresh, old }) => [fresh, old])
    .flatMap(({ requests, errors, responseMs, sent = 0, retried = 0 }) => [
      requests,
      errors,
      responseMs,
      sent,
      retried,
    ]);
  const times = [beganMs, countedUntilMs, timer.elapsedMs, timer.sinceMs ?? 0];
  return (
    ['steps', 'done', 'stopped'].includes(state.phase) &&
    [state.stable, ...traffic.map(({ path }) => path)].every(isText) &&
    Number.isInteger(step) &&
    [step - 1, percent, 100 - percent, weight, 100 - weight, pods, ...times, ...counts].every(isAmount)
  );
}

/** The time for which the current step has had its full share. */
export function stepElapsedMs({ timer }: CanaryState, nowMs: number): number {
  return (timer?.elapsedMs ?? 0) + Math.max(0, nowMs - (timer?.sinceMs ?? nowMs));
}

/** The step begins again without traffic, as it must when its pods are gone. */
export function atStepStart(state: CanaryState): CanaryState {
  return { ...state, percent: 0, pods: 0, weight: 0, timer: undefined };
}
