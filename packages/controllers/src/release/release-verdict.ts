import { type Pod, parseTime, type Stored } from '@berth/api';
import type { Now, View } from '../controller.ts';
import { type CopyLimits, copyState, type Signal, type Trouble } from './copy-trouble.ts';
import { slownessOf } from './probe-latency.ts';

/** The result of comparing the new replicas of a rollout with the old ones. */
export type Verdict =
  /** `suspect`: the new replicas seem slow. No serving old replica is deleted until that is resolved. */
  | { readonly kind: 'open' | 'suspect'; readonly lookAgainMs: number | undefined }
  | ({ readonly kind: 'failed' } & Failure);

export interface Failure {
  readonly signal: Signal;
  readonly why: string;
}

/** A rollout in progress. */
export interface Trial {
  readonly fresh: readonly Stored<Pod>[];
  readonly old: readonly Stored<Pod>[];
  readonly limits: CopyLimits;
  /** The rollout made no progress before its deadline. */
  readonly isOverdue: boolean;
}

export const notJudged: Verdict = { kind: 'open', lookAgainMs: undefined };

/** Probe latencies do not pass through the store and trigger no watch, so they are polled. */
const suspectAgainMs = 2_000;

interface Copies {
  /** The replicas whose health is meaningful. */
  readonly judged: readonly Stored<Pod>[];
  readonly troubles: readonly Trouble[];
  readonly lookAgainMs: number | undefined;
}

/**
 * A rollout has failed if at least half of its new replicas are failing and the old ones are healthier. A problem that
 * affects both is not caused by the new revision. After the deadline, one failing replica is enough, because it blocks
 * the rollout. A rollout also fails if most new replicas stay slow.
 */
export function judge(trial: Trial, view: View, now: Now): Verdict {
  const fresh = lookAt(trial.fresh, trial.limits, view, now);
  // Old replicas may be months old. Only their restarts since the new ones were created count.
  const endsSinceMs = trial.fresh.reduce(
    (first, { metadata }) => Math.min(first, parseTime(metadata.creationTimestamp) ?? first),
    now.wallMs,
  );
  const old = lookAt(trial.old, { ...trial.limits, endsSinceMs }, view, now);
  const [trouble] = fresh.troubles;
  const [freshCount, oldCount] = [fresh.judged.length, old.judged.length];
  const isMany = fresh.troubles.length * 2 >= freshCount;
  const isWorse = fresh.troubles.length * Math.max(1, oldCount) > old.troubles.length * freshCount;
  if (trouble !== undefined && isWorse && (isMany || trial.isOverdue)) {
    const beside = oldCount === 0 ? '' : `, ${old.troubles.length} of ${oldCount} old ones`;
    const counts = `${fresh.troubles.length} of ${freshCount} new replicas are failing${beside}`;
    return { kind: 'failed', signal: trouble.signal, why: `${counts}; ${trouble.detail}` };
  }
  const slowness = slownessOf({ fresh: fresh.judged, old: old.judged }, trial.limits.monitorMs, view, now);
  if (slowness === undefined) return { kind: 'open', lookAgainMs: fresh.lookAgainMs };
  return slowness.isSure
    ? { kind: 'failed', signal: 'ProbeLatency', why: slowness.why }
    : { kind: 'suspect', lookAgainMs: suspectAgainMs };
}

function lookAt(pods: readonly Stored<Pod>[], limits: CopyLimits, view: View, now: Now): Copies {
  const states = pods.map((pod) => copyState(pod, limits, view, now));
  const waits = states.flatMap((state) => (state.kind === 'doubtful' ? [state.remainingMs] : []));
  return {
    judged: pods.filter((_pod, at) => states[at]?.kind !== 'aside'),
    troubles: states.flatMap((state) => (state.kind === 'troubled' ? [state.trouble] : [])),
    lookAgainMs: waits.length === 0 ? undefined : Math.min(...waits),
  };
}
