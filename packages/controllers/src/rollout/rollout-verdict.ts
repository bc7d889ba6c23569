import type { Pod, Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { HealthReport } from '@berth/api/health';
import type { Now, View } from '../controller.ts';
import {
  type ReplicaHealth,
  type ReplicaLimits,
  type ReplicaProblem,
  recoveringHealth,
  replicaHealth,
  type Signal,
} from '../replica-health.ts';
import { lostPort } from './lost-ports.ts';
import { slownessOf } from './probe-latency.ts';
import { compareTraffic, type TrafficSample } from './traffic-comparison.ts';
import { type Wait, waitForEndpoint, waitForProbes, waitForResponses } from './wait-condition.ts';

/** The result of comparing the new replicas of a rollout with the old ones. */
export interface Findings {
  readonly failure?: Failure | undefined;
  /** The new replicas seem slow or unreachable. No serving old replica is deleted until that is resolved. */
  readonly suspicion?: Wait | undefined;
  /** Undefined if the requests were not evaluated. */
  readonly isUnanswered?: boolean;
  readonly recheckInMs?: number;
}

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

/** Probe latencies and traffic figures do not pass through the store and trigger no watch, so they are polled. */
const suspectPollMs = 2_000;
/** The first requests can come at any time. Proxies and agents report at this interval. */
export const quietPollMs = 5_000;

interface ReplicaSummary {
  /** The replicas whose health is meaningful. */
  readonly evaluated: readonly Stored<Pod>[];
  readonly problems: readonly ReplicaProblem[];
  /** For each degraded replica, the time until it counts as failing. */
  readonly remainingMs: readonly number[];
}

/**
 * A rollout has failed if at least half of its new replicas are failing and the old ones are healthier. A problem that
 * affects both is not caused by the new revision. After the deadline, one failing replica is enough, because it blocks
 * the rollout. A rollout also fails if most new replicas stay slow, or if their requests fail or are slow.
 */
export function evaluateRollout(rollout: RolloutSample, view: View, now: Now): Findings {
  const [report] = rollout.reports ?? [];
  if (report !== undefined) {
    const detail = report.spec.message ? `: ${report.spec.message}` : '';
    return { failure: { signal: 'HealthReport', why: `the report ${report.metadata.name} is critical${detail}` } };
  }
  // Without old pods, more patience would only prolong an outage.
  const healthOf = rollout.old.length > 0 ? recoveringHealth : replicaHealth;
  const fresh = summarize(rollout.fresh, (pod) => healthOf(pod, rollout.limits, view, now));
  // Old replicas may be months old. Only their restarts since the new ones were created count.
  const restartsSinceMs = rollout.fresh.reduce(
    (first, { metadata }) => Math.min(first, parseTime(metadata.creationTimestamp) ?? first),
    now.wallMs,
  );
  const old = summarize(rollout.old, (pod) => replicaHealth(pod, { ...rollout.limits, restartsSinceMs }, view, now));
  const [problem] = fresh.problems;
  const [freshCount, oldCount] = [fresh.evaluated.length, old.evaluated.length];
  const isMany = fresh.problems.length * 2 >= freshCount;
  const isWorse = fresh.problems.length * Math.max(1, oldCount) > old.problems.length * freshCount;
  if (problem !== undefined && isWorse && (isMany || rollout.isOverdue)) {
    const beside = oldCount === 0 ? '' : `, ${old.problems.length} of ${oldCount} old ones`;
    const counts = `${fresh.problems.length} of ${freshCount} new replicas are failing${beside}`;
    return { failure: { signal: problem.signal, why: `${counts}; ${problem.detail}` } };
  }
  const replicas = { ...rollout, fresh: fresh.evaluated, old: old.evaluated };
  const { failure, hasTraffic, isUnanswered } = compareTraffic(replicas, rollout.limits.monitorMs, view, now);
  // The release that the user undoes may have caused the errors, and without its pods nothing shows otherwise.
  const isExcused = rollout.isReturning && (failure?.signal === 'RequestLatency' || oldCount === 0);
  if (failure !== undefined && !isExcused) return { failure };
  const recheckInMs = Math.min(hasTraffic ? suspectPollMs : quietPollMs, ...fresh.remainingMs);
  if (rollout.isReturning) return { recheckInMs, isUnanswered: false };
  const slowness = slownessOf(replicas, rollout.limits.monitorMs, view, now);
  if (slowness?.isSure) return { failure: { signal: 'ProbeLatency', why: slowness.why } };
  const [pod] = replicas.fresh;
  const lost = pod && lostPort(pod, replicas.old, view, { isCanary: false });
  const suspicion = lost ? waitForEndpoint(lost) : isUnanswered ? waitForResponses : slowness && waitForProbes;
  return { suspicion, isUnanswered, recheckInMs: suspicion ? suspectPollMs : recheckInMs };
}

function summarize(pods: readonly Stored<Pod>[], healthOf: (pod: Stored<Pod>) => ReplicaHealth): ReplicaSummary {
  const states = pods.map(healthOf);
  return {
    evaluated: pods.filter((_pod, at) => states[at]?.kind !== 'ignored'),
    problems: states.flatMap((state) => (state.kind === 'failing' ? [state.problem] : [])),
    remainingMs: states.flatMap((state) => (state.kind === 'degraded' ? [state.remainingMs] : [])),
  };
}
