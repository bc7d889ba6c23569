import { type Pod, parseTime, podClaims, type Stored } from '@berth/api';
import { findCondition, withCondition, withoutCondition } from '../conditions.ts';
import type { Now, Plan, View, Write } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { availableInMs, isActive, isReady, replacementDelayMs } from '../pod-state.ts';
import { replicaLimits } from '../replica-health.ts';
import { revisionOfPod } from '../revision-history.ts';
import { readySecondsOf, type SetTarget } from './set-rollout.ts';
import {
  deadlineOutlook,
  outlooks,
  replicaCount,
  rollbackCondition,
  rolledBack,
  type Wait,
  type WorkloadCondition,
  waitCondition,
  waitEvents,
  waitForAdmission,
  waitForLostNode,
  waitForMinReady,
  waitForReadiness,
  waiting,
} from './wait-condition.ts';

/**
 * These waits need no event. `kubectl describe` shows no conditions for these kinds, but it shows the pod creations and
 * deletions that cause them.
 */
const reasonsWithoutEvent: ReadonlySet<string> = new Set(['CopiesStarting', 'CopiesReplaced']);
/** These need no event either: the user has requested the last two. */
const quietWaits: ReadonlySet<string> = new Set([...reasonsWithoutEvent, 'OnDelete', 'Partition']);
/** Once all pods have the desired revision, an unready pod does not block a rollout. */
const quietAfterRollout: ReadonlySet<string> = new Set([...quietWaits, 'NotReady']);
/** A replica that is not ready after this time causes an event. */
const startMs = 10_000;

export interface SetReplicas {
  readonly wanted: number;
  /** Exactly the desired number of replicas exists, and all are available and updated. */
  readonly isComplete: boolean;
  /** The number of old replicas that the update strategy leaves for the user to replace. */
  readonly notUpdated: number;
}

export interface SetProgress {
  /** Part of the status. */
  readonly status: { readonly conditions?: readonly WorkloadCondition[] };
  readonly events: readonly Write[];
  /** Part of the plan: when the result changes without any object changing. */
  readonly requeue: Pick<Plan, 'requeueAfterMs'>;
}

/** Reports what the rollout of a StatefulSet or DaemonSet waits for, and whether it was rolled back. */
export function progressOf(
  target: SetTarget,
  replicas: SetReplicas,
  { recheckInMs = 0, rejection }: { readonly rejection: string | undefined; readonly recheckInMs: number | undefined },
  view: View,
  now: Now,
): SetProgress {
  const { label, pace, rollout } = target;
  const { pods, serving, workload: set } = rollout;
  const isDone = replicas.isComplete && pace.kind !== 'suspect';
  const wait: TimedWait | undefined = isDone
    ? undefined
    : rejection === undefined
      ? waitOf(target, replicas, view, now)
      : waitForAdmission(rejection);
  const isDown = replicas.wanted > 0 && !pods.some((pod) => revisionOfPod(pod) === label && isReady(pod));
  const rollback = rollbackCondition(rollout, { isDown }, now);
  const before: Conditions = set.status?.conditions ?? [];
  const deadlineInMs = serving.rejected === undefined && pace.kind !== 'held' ? rollout.deadlineInMs : undefined;
  const noted = rollback ? withCondition(before, rollback) : withoutCondition(before, rolledBack);
  const conditions = withWaitingCondition(noted, wait, deadlineInMs, now);
  const waits = [
    ...pods.map((pod) => availableInMs(pod, readySecondsOf(target, pod), now) || replacementDelayMs(pod, now)),
    deadlineInMs ?? 0,
    recheckInMs,
    wait?.lastsMs ?? 0,
  ].filter((ms) => ms > 0);
  const isRolledOut = pods.length >= replicas.wanted && pods.every((pod) => revisionOfPod(pod) === label);
  return {
    status: conditions.length === 0 ? {} : { conditions },
    events: waitEvents(set, conditions, isRolledOut ? quietAfterRollout : quietWaits),
    requeue: waits.length === 0 ? {} : { requeueAfterMs: Math.min(...waits) },
  };
}

type Conditions = readonly WorkloadCondition[];

function withWaitingCondition(
  conditions: Conditions,
  wait: Wait | undefined,
  deadlineInMs: number | undefined,
  now: Now,
): Conditions {
  const others = withoutCondition(conditions, waiting);
  if (wait === undefined) return others;
  // Each rejection may name a different pod, and each status write would trigger an immediate retry.
  if (wait.reason === 'PodsRefused' && findCondition(conditions, waiting)?.reason === wait.reason) return conditions;
  const outlook =
    deadlineInMs === undefined
      ? outlooks[findCondition(conditions, rolledBack) ? 'rollback' : 'endless']
      : deadlineOutlook(wait, deadlineInMs, { canRollBack: true }, now);
  return [...others, waitCondition(wait, outlook, conditions, now)];
}

/** `lastsMs` is the time after which the wait gets a different reason. */
type TimedWait = Wait & { readonly lastsMs?: number };

function waitOf(target: SetTarget, { notUpdated, wanted }: SetReplicas, view: View, now: Now): TimedWait {
  if (target.pace.kind !== 'free') return target.pace.wait;
  const { pods, workload: set } = target.rollout;
  const lost = waitForLostNode(pods);
  if (lost !== undefined) return lost;
  const active = pods.filter(isActive);
  const unready = active.filter((pod) => !isReady(pod));
  if (unready.length > 0) return waitForStart(unready, target, view, now);
  const proving = active.filter((pod) => availableInMs(pod, readySecondsOf(target, pod), now) !== 0).length;
  if (proving > 0) return waitForMinReady(proving);
  const terminating = pods.filter(isDeleting).length;
  if (terminating === 0 && active.length < wanted)
    return { reason: 'CopiesStarting', what: `for ${replicaCount(wanted - active.length, 'new')} to be created` };
  const old = active.filter((pod) => revisionOfPod(pod) !== target.label).length;
  const leaving = terminating + Math.max(old - notUpdated, active.length - wanted);
  if (leaving > 0 || notUpdated === 0)
    return { reason: 'CopiesReplaced', what: `for ${replicaCount(leaving, 'old')} to terminate` };
  return set.spec.updateStrategy?.type === 'OnDelete'
    ? {
        reason: 'OnDelete',
        what: `for the user to delete ${replicaCount(notUpdated, 'old')}: the strategy is OnDelete`,
      }
    : { reason: 'Partition', what: `for a lower partition: it keeps ${replicaCount(notUpdated, 'old')}` };
}

function waitForStart(unready: readonly Stored<Pod>[], { rollout }: SetTarget, view: View, now: Now): TimedWait {
  const wait = waitForReadiness(unready, replicaLimits(rollout.workload), view, now);
  // A new pod has no node for a moment while its claims are being bound.
  const waitsForClaims = wait.reason === 'NoNode' && unready.some((pod) => podClaims(pod).length > 0);
  if (!reasonsWithoutEvent.has(wait.reason) && !waitsForClaims) return wait;
  const createdMs = Math.min(...unready.map(({ metadata }) => parseTime(metadata.creationTimestamp) ?? 0));
  const lastsMs = createdMs + startMs - now.wallMs;
  if (lastsMs > 0) return { ...wait, reason: 'CopiesStarting', lastsMs };
  return waitsForClaims ? wait : { ...wait, reason: 'NotReady' };
}
