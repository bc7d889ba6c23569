import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { isAmount, isText, recordedState } from '../text/recorded-state.ts';
import type { PathTraffic } from './step-traffic.ts';

/** On the new ReplicaSet: a `CanaryState`. */
export const canaryStateAnnotation = 'berth.dev/canary-state';
/** On the new ReplicaSet: the number of the step that a user has promoted, or `all`. */
export const canaryPromotedAnnotation = 'berth.dev/canary-promoted';
/** On the ReplicaSet or ControllerRevision of a revision that was rolled back: `SIGNAL: why`. */
export const rolledBackAnnotation = 'berth.dev/undone';
/** On a revision that was rolled out completely: `true`, or `superseded` once another one has completed. */
export const provenAnnotation = 'berth.dev/proven';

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

type Revision = { readonly metadata: ObjectMeta } | undefined;

export function canaryStateOf(replicaSet: Revision): CanaryState | undefined {
  return recordedState<CanaryState>(replicaSet?.metadata.annotations?.[canaryStateAnnotation], (state) => {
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
  });
}

/**
 * The revision's share of its Deployment's traffic, in percent. Undefined if traffic follows the number of pods. The
 * rollback mark alone takes the traffic away, except after the steps, when the stable revision may be too small for it.
 */
export function canaryWeight(replicaSet: Revision): number | undefined {
  const state = canaryStateOf(replicaSet);
  if (state === undefined) return undefined;
  if (replicaSet?.metadata.annotations?.[rolledBackAnnotation] === undefined) return state.weight;
  return state.phase === 'done' ? undefined : 0;
}

/** The time for which the current step has had its full share. */
export function stepElapsedMs({ timer }: CanaryState, nowMs: number): number {
  return (timer?.elapsedMs ?? 0) + Math.max(0, nowMs - (timer?.sinceMs ?? nowMs));
}

/** The step begins again without traffic, as it must when its pods are gone. */
export function atStepStart(state: CanaryState): CanaryState {
  return { ...state, percent: 0, pods: 0, weight: 0, timer: undefined };
}
