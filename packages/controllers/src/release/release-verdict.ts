import { type Pod, parseTime, type Stored } from '@berth/api';
import type { Now, View } from '../controller.ts';
import { type CopyLimits, copyState, type Signal, type Trouble } from './copy-trouble.ts';
import { slownessOf } from './probe-latency.ts';

/** What the new copies, compared with the old ones beside them, say about a release. */
export type Verdict =
  /** `suspect`: they seem slow, and no old copy that serves may go until that is settled. */
  | { readonly kind: 'open' | 'suspect'; readonly lookAgainMs: number | undefined }
  | ({ readonly kind: 'failed' } & Failure);

export interface Failure {
  readonly signal: Signal;
  readonly why: string;
}

/** A release on its way. */
export interface Trial {
  readonly fresh: readonly Stored<Pod>[];
  readonly old: readonly Stored<Pod>[];
  readonly limits: CopyLimits;
  /** The rollout has not moved until its deadline. */
  readonly isOverdue: boolean;
}

export const notJudged: Verdict = { kind: 'open', lookAgainMs: undefined };

/** The times of probes come outside the log, and wake nobody. */
const suspectAgainMs = 2_000;

interface Copies {
  /** Those that say something. */
  readonly judged: readonly Stored<Pod>[];
  readonly troubles: readonly Trouble[];
  readonly lookAgainMs: number | undefined;
}

/**
 * A release has failed when half of its copies are in trouble and the old ones are better off: what both suffer from is no fault of the release. After
 * the deadline of the rollout one copy in trouble is enough, since it keeps the rollout from ending. It has failed as well when most copies stay slow.
 */
export function judge(trial: Trial, view: View, now: Now): Verdict {
  const fresh = lookAt(trial.fresh, trial.limits, view, now);
  // Old copies may be months old: only what befalls them beside the new ones excuses those.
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
    const counts = `${fresh.troubles.length} of ${freshCount} new copies are in trouble${beside}`;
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
