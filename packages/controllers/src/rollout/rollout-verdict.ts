import { type HealthReport, type Pod, parseTime, type Stored } from '@berth/api';
import type { Now, View } from '../controller.ts';
import { type ReplicaLimits, type ReplicaProblem, replicaHealth, type Signal } from '../replica-health.ts';
import { lostPort } from './lost-ports.ts';
import { slownessOf } from './probe-latency.ts';
import { compareTraffic, type TrafficSample } from './traffic-comparison.ts';
import { type Wait, waitForEndpoint, waitForProbes, waitForResponses } from './wait-condition.ts';

/** The result of comparing the new replicas of a rollout with the old ones. */
export type Verdict =
  | { readonly kind: 'open'; readonly recheckInMs: number | undefined; readonly isUnanswered?: boolean }
  /** The new replicas seem slow or unreachable. No serving old replica is deleted until that is resolved. */
  | {
      readonly kind: 'suspect';
      readonly wait: Wait;
      readonly recheckInMs: number | undefined;
      readonly isUnanswered?: boolean;
    }
  | ({ readonly kind: 'failed' } & Failure);

export interface Failure {
  readonly signal: Signal;
  readonly why: string;
}

/** A rollout in progress. */
export interface RolloutSample extends TrafficSample {
  readonly limits: ReplicaLimits;
  /** The revision has completed before. The user may be undoing a broken one, so only failures count, not slowness. */
  readonly isReturning?: boolean;
  /** The critical reports about the workload that appeared during a canary. */
  readonly reports?: readonly HealthReport[];
}

export const notEvaluated: Verdict = { kind: 'open', recheckInMs: undefined };

/** Probe latencies and traffic figures do not pass through the store and trigger no watch, so they are polled. */
const suspectPollMs = 2_000;
/** The first requests can come at any time. Proxies and agents report at this interval. */
const quietPollMs = 5_000;

interface ReplicaSummary {
  /** The replicas whose health is meaningful. */
  readonly evaluated: readonly Stored<Pod>[];
  readonly problems: readonly ReplicaProblem[];
  readonly recheckInMs: number | undefined;
}

/**
 * A rollout has failed if at least half of its new replicas are failing and the old ones are healthier. A problem that
 * affects both is not caused by the new revision. After the deadline, one failing replica is enough, because it blocks
 * the rollout. A rollout also fails if most new replicas stay slow, or if their requests fail or are slow.
 */
export function evaluateRollout(rollout: RolloutSample, view: View, now: Now): Verdict {
  const [report] = rollout.reports ?? [];
  if (report !== undefined) {
    const detail = report.spec.message ? `: ${report.spec.message}` : '';
    return { kind: 'failed', signal: 'HealthReport', why: `the report ${report.metadata.name} is critical${detail}` };
  }
  const fresh = summarize(rollout.fresh, rollout.limits, view, now);
  // Old replicas may be months old. Only their restarts since the new ones were created count.
  const restartsSinceMs = rollout.fresh.reduce(
    (first, { metadata }) => Math.min(first, parseTime(metadata.creationTimestamp) ?? first),
    now.wallMs,
  );
  const old = summarize(rollout.old, { ...rollout.limits, restartsSinceMs }, view, now);
  const [problem] = fresh.problems;
  const [freshCount, oldCount] = [fresh.evaluated.length, old.evaluated.length];
  const isMany = fresh.problems.length * 2 >= freshCount;
  const isWorse = fresh.problems.length * Math.max(1, oldCount) > old.problems.length * freshCount;
  if (problem !== undefined && isWorse && (isMany || rollout.isOverdue)) {
    const beside = oldCount === 0 ? '' : `, ${old.problems.length} of ${oldCount} old ones`;
    const counts = `${fresh.problems.length} of ${freshCount} new replicas are failing${beside}`;
    return { kind: 'failed', signal: problem.signal, why: `${counts}; ${problem.detail}` };
  }
  const replicas = { ...rollout, fresh: fresh.evaluated, old: old.evaluated };
  const { failure, hasTraffic, isUnanswered } = compareTraffic(replicas, rollout.limits.monitorMs, view, now);
  // The release that the user undoes may have caused the errors, and without its pods nothing shows otherwise.
  const isExcused = rollout.isReturning && (failure?.signal === 'RequestLatency' || oldCount === 0);
  if (failure !== undefined && !isExcused) return { kind: 'failed', ...failure };
  const pollMs = hasTraffic ? suspectPollMs : quietPollMs;
  const recheckInMs = Math.min(pollMs, fresh.recheckInMs ?? pollMs);
  if (rollout.isReturning) return { kind: 'open', recheckInMs, isUnanswered: false };
  const slowness = slownessOf(replicas, rollout.limits.monitorMs, view, now);
  if (slowness?.isSure) return { kind: 'failed', signal: 'ProbeLatency', why: slowness.why };
  const [pod] = replicas.fresh;
  const lost = pod && lostPort(pod, replicas.old, view, { isCanary: false });
  const suspect = { kind: 'suspect', recheckInMs: suspectPollMs, isUnanswered } as const;
  if (lost !== undefined) return { ...suspect, wait: waitForEndpoint(lost) };
  if (slowness === undefined && !isUnanswered) return { kind: 'open', recheckInMs, isUnanswered };
  return { ...suspect, wait: isUnanswered ? waitForResponses : waitForProbes };
}

function summarize(pods: readonly Stored<Pod>[], limits: ReplicaLimits, view: View, now: Now): ReplicaSummary {
  const states = pods.map((pod) => replicaHealth(pod, limits, view, now));
  const waits = states.flatMap((state) => (state.kind === 'degraded' ? [state.remainingMs] : []));
  return {
    evaluated: pods.filter((_pod, at) => states[at]?.kind !== 'ignored'),
    problems: states.flatMap((state) => (state.kind === 'failing' ? [state.problem] : [])),
    recheckInMs: waits.length === 0 ? undefined : Math.min(...waits),
  };
}
