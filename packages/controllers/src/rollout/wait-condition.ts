import { type DeploymentCondition, formatTime, type Pod, type Stored, waitsForWorkloads } from '@berth/api';
import { followsConfig, marksOf } from '@berth/api/rollout';
import { findCondition, withCondition, withoutCondition } from '../conditions.ts';
import type { AnyObject, Now, Write } from '../controller.ts';
import { dependenciesReady } from '../order/pod-dependency.ts';
import { disconnection } from '../pod-disconnection.ts';
import { replicaHealth, replicaLimits } from '../replica-health.ts';
import { canRollBack, type Rollout } from './rollout.ts';

/** The condition of a workload whose rollout is not complete. */
export const waiting = 'Waiting';

/** The condition type and event reason of an automatic rollback. */
export const rolledBack = 'RolledBack';

export interface Wait {
  readonly reason: string;
  /** What is waited for. */
  readonly what: string;
}

/** The conditions of a StatefulSet or DaemonSet have the same fields, except for `lastUpdateTime`. */
export type Conditions = readonly DeploymentCondition[];
type Reporting = AnyObject & { readonly status?: { readonly conditions?: Conditions } };

/** Says what happens next. `deadlineInMs` is undefined without a deadline. */
export function outlookOf(rollout: Rollout, wait: Wait | undefined, deadlineInMs: number | undefined): string {
  if (rollout.serving.rejected !== undefined) return '; the rollback to the last good revision is in progress';
  if (deadlineInMs === undefined) return '; there is no deadline';
  if (deadlineInMs <= 0) return '; the deadline has passed, but the rollout keeps trying';
  const isRolledBack = canRollBack(rollout) && wait?.reason !== 'NoEndpoint';
  const then = isRolledBack ? 'is rolled back if the new replicas are the cause' : 'counts as failed';
  return `; if there is no progress by ${formatTime(rollout.now.wallMs + deadlineInMs)}, the rollout ${then}`;
}

/** Contains no measurements: they change with every probe, and each change would cause a write. */
export const waitForProbes: Wait = {
  reason: 'ProbeLatency',
  what: 'for more probes: new replicas respond much more slowly than old ones, and are rolled back if this continues',
};

export const waitForResponses: Wait = {
  reason: 'UnansweredRequests',
  what: 'for responses: requests of the ingress to new replicas are refused, fail or stay unanswered (one must succeed; to close a port, remove its route in an earlier release)',
};

export function waitForEndpoint(why: string): Wait {
  return { reason: 'NoEndpoint', what: `for a corrected Service or template: ${why}` };
}

/** Nothing wakes a rollout when a workload that it depends on changes. */
export const dependencyPollMs = 1_000;

export function waitBeforeRollout(unmet: readonly string[]): Wait {
  return { reason: 'Dependencies', what: `for its dependencies before it stops old pods: ${unmet.join('; ')}` };
}

export function waitForMinReady(count: number): Wait {
  return { reason: 'CopiesProving', what: `for ${replicaCount(count, 'new')} to stay ready for long enough` };
}

export function waitForAdmission(rejection: string | undefined): Wait {
  return { reason: 'PodsRefused', what: `for pod creation to be allowed: ${rejection}` };
}

/** Undefined if none of these pods is on a lost node. */
export function waitForLostNode(pods: readonly Stored<Pod>[]): Wait | undefined {
  const lost = pods.find((pod) => disconnection(pod) !== undefined);
  if (lost === undefined) return undefined;
  return {
    reason: 'NodeLost',
    what: `for node ${lost.spec.nodeName}, which is unreachable and runs ${lost.metadata.name}`,
  };
}

/** Names the replica with the most severe problem. */
export function waitForReadiness(unready: readonly Stored<Pod>[], { now, view, workload }: Rollout): Wait {
  const limits = replicaLimits(workload);
  const states = unready.map((pod) => replicaHealth(pod, limits, view, now));
  const problem = states.find(({ kind }) => kind === 'failing') ?? states.find(({ kind }) => kind === 'degraded');
  const what = `for ${replicaCount(unready.length, 'new')} to become ready`;
  if (problem?.kind === 'failing' || problem?.kind === 'degraded') {
    const { detail, signal } = problem.problem;
    return { reason: signal === 'NeverReady' ? 'CopiesStarting' : signal, what: `${what} (${detail})` };
  }
  const dependent = unready.find((pod) => waitsForWorkloads(pod));
  const missing = findCondition(dependent?.status?.conditions, dependenciesReady)?.message;
  if (missing !== undefined)
    return { reason: 'Dependencies', what: `${what} (${dependent?.metadata.name}: ${missing})` };
  const unschedulable = unready.filter(isUnschedulable).length;
  return unschedulable === 0
    ? { reason: 'CopiesStarting', what }
    : {
        reason: 'NoNode',
        what: `for a node for ${replicaCount(unschedulable, 'new')}: \`berth explain\` shows why no node fits`,
      };
}

export function isUnschedulable({ status }: Pod): boolean {
  return findCondition(status?.conditions, 'PodScheduled')?.reason === 'Unschedulable';
}

/** Sets or removes the condition `Waiting`. The start time of a wait is kept as long as its reason stays the same. */
export function withWait(conditions: Conditions, wait: Wait | undefined, outlook: string, now: Now): Conditions {
  const others = withoutCondition(conditions, waiting);
  if (wait === undefined) return others;
  const { reason, what } = wait;
  const before = findCondition(conditions, waiting);
  const since = (before?.reason === reason ? before.lastTransitionTime : undefined) ?? formatTime(now.wallMs);
  const message = `${what}, since ${since}${outlook}`;
  return [...others, { type: waiting, status: 'True', reason, message, lastTransitionTime: since }];
}

/** What the condition of the workload says that it waits for, as a part of another message. */
export function reportedWait({ status }: Reporting): string | undefined {
  return findCondition(status?.conditions, waiting)?.message?.split(', since ')[0];
}

/**
 * `kubectl describe` does not show condition messages, so a new wait also causes an event, unless its reason is in
 * `reasonsWithoutEvent`.
 */
export function waitEvents(
  about: Reporting,
  conditions: Conditions,
  reasonsWithoutEvent: ReadonlySet<string>,
): readonly Write[] {
  const wait = findCondition(conditions, waiting);
  const before = findCondition(about.status?.conditions, waiting);
  if (wait?.reason === undefined || reasonsWithoutEvent.has(wait.reason) || wait.reason === before?.reason) return [];
  const message = `The rollout is waiting ${wait.message}`;
  return [{ kind: 'event', about, type: 'Normal', reason: 'RolloutWaiting', message }];
}

/** Sets or removes the condition `RolledBack`. `isDown`: the workload wants pods, but none of its target is ready. */
export function withRollback(
  conditions: Conditions,
  rollout: Rollout,
  { isDown }: { readonly isDown: boolean },
): Conditions {
  const { now, serving, workload } = rollout;
  const reason = marksOf(serving.rejected).verdict?.signal;
  if (reason === undefined) return withoutCondition(conditions, rolledBack);
  const advice = followsConfig(workload) ? ': a rollback does not restore ConfigMaps and Secrets, so correct them' : '';
  const message = `${serving.verdict}${isDown ? `, but none of its pods is ready${advice}` : ''}`;
  const lastTransitionTime = formatTime(now.wallMs);
  return withCondition(conditions, { type: rolledBack, status: 'True', reason, message, lastTransitionTime });
}

export function replicaCount(count: number, age: 'new' | 'old'): string {
  // The status that causes a wait can be older than the pods that are counted.
  if (count === 0) return `the ${age} replicas`;
  return `${count} ${age} ${count === 1 ? 'replica' : 'replicas'}`;
}
