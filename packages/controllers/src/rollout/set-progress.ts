import { formatTime, type Pod, parseTime, podClaims, type Stored } from '@berth/api';
import { findCondition, withCondition, withoutCondition } from '../conditions.ts';
import type { Now, Plan, View, Write } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { availableInMs, isActive, isReady, replacementDelayMs } from '../pod-state.ts';
import { revisionOfPod } from '../revision-history.ts';
import { rollbackMessage, rolledBack } from './rollback-annotations.ts';
import { type RevisionedSet, type RolloutState, readySecondsOf } from './set-rollout.ts';
import {
  deadlineOutlook,
  outlooks,
  replicaCount,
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

export interface SetRollout {
  readonly set: RevisionedSet;
  readonly rolloutState: RolloutState;
  readonly pods: readonly Stored<Pod>[];
  readonly wanted: number;
  /** Exactly the desired number of replicas exists, and all are available and updated. */
  readonly isComplete: boolean;
  /** The number of old replicas that the update strategy leaves for the user to replace. */
  readonly notUpdated: number;
  /** Why the creation of a pod was just rejected. */
  readonly rejection: string | undefined;
}

export interface SetProgress {
  /** Part of the status. */
  readonly status: { readonly conditions?: readonly WorkloadCondition[] };
  readonly events: readonly Write[];
  /** Part of the plan: when the result changes without any object changing. */
  readonly requeue: Pick<Plan, 'requeueAfterMs'>;
}

/** Reports what the rollout of a StatefulSet or DaemonSet waits for, and whether it was rolled back. */
export function progressOf(rollout: SetRollout, view: View, now: Now): SetProgress {
  const { isComplete, pods, rolloutState, set } = rollout;
  const { state } = rolloutState;
  const wait = isComplete && state.kind !== 'suspect' ? undefined : waitOf(rollout, view, now);
  const conditions = withWaitingCondition(
    withRollbackConditions(set.status?.conditions ?? [], rollout, now),
    wait,
    rolloutState,
    now,
  );
  const waits = [
    ...pods.map(
      (pod) => availableInMs(pod, readySecondsOf(set, rolloutState, pod), now) || replacementDelayMs(pod, now),
    ),
    'deadlineInMs' in state ? state.deadlineInMs : 0,
    'recheckInMs' in state ? (state.recheckInMs ?? 0) : 0,
    wait?.lastsMs ?? 0,
    rolloutState.pollMs ?? 0,
  ].filter((ms) => ms > 0);
  const isRolledOut = pods.length >= rollout.wanted && pods.every((pod) => revisionOfPod(pod) === rolloutState.label);
  return {
    status: conditions.length === 0 ? {} : { conditions },
    events: waitEvents(set, conditions, isRolledOut ? quietAfterRollout : quietWaits),
    requeue: waits.length === 0 ? {} : { requeueAfterMs: Math.min(...waits) },
  };
}

type Conditions = readonly WorkloadCondition[];

function withRollbackConditions(
  conditions: Conditions,
  { pods, rolloutState, set, wanted }: SetRollout,
  now: Now,
): Conditions {
  const { label, state } = rolloutState;
  if (state.kind !== 'rollback') return withoutCondition(conditions, rolledBack);
  const isDown = wanted > 0 && !pods.some((pod) => revisionOfPod(pod) === label && isReady(pod));
  const lastTransitionTime = formatTime(now.wallMs);
  return withCondition(conditions, {
    type: rolledBack,
    status: 'True',
    reason: state.signal,
    message: rollbackMessage(set, state, { isDown }),
    lastTransitionTime,
  });
}

function withWaitingCondition(
  conditions: Conditions,
  wait: Wait | undefined,
  { state }: RolloutState,
  now: Now,
): Conditions {
  const others = withoutCondition(conditions, waiting);
  if (wait === undefined) return others;
  // Each rejection may name a different pod, and each status write would trigger an immediate retry.
  if (wait.reason === 'PodsRefused' && findCondition(conditions, waiting)?.reason === wait.reason) return conditions;
  const outlook =
    'deadlineInMs' in state
      ? deadlineOutlook(wait, state.deadlineInMs, { canRollBack: true }, now)
      : outlooks[state.kind === 'rollback' ? 'rollback' : 'endless'];
  return [...others, waitCondition(wait, outlook, conditions, now)];
}

/** `lastsMs` is the time after which the wait gets a different reason. */
type TimedWait = Wait & { readonly lastsMs?: number };

function waitOf(
  { pods, rejection, rolloutState, set, notUpdated, wanted }: SetRollout,
  view: View,
  now: Now,
): TimedWait {
  if (rejection !== undefined) return waitForAdmission(rejection);
  if (rolloutState.state.kind === 'suspect' || rolloutState.state.kind === 'held') return rolloutState.state.wait;
  const lost = waitForLostNode(pods);
  if (lost !== undefined) return lost;
  const active = pods.filter(isActive);
  const unready = active.filter((pod) => !isReady(pod));
  if (unready.length > 0) return waitForStart(unready, rolloutState, view, now);
  const proving = active.filter((pod) => availableInMs(pod, readySecondsOf(set, rolloutState, pod), now) !== 0).length;
  if (proving > 0) return waitForMinReady(proving);
  const terminating = pods.filter(isDeleting).length;
  if (terminating === 0 && active.length < wanted)
    return { reason: 'CopiesStarting', what: `for ${replicaCount(wanted - active.length, 'new')} to be created` };
  const old = active.filter((pod) => revisionOfPod(pod) !== rolloutState.label).length;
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

function waitForStart(unready: readonly Stored<Pod>[], { limits }: RolloutState, view: View, now: Now): TimedWait {
  const wait = waitForReadiness(unready, limits, view, now);
  // A new pod has no node for a moment while its claims are being bound.
  const waitsForClaims = wait.reason === 'NoNode' && unready.some((pod) => podClaims(pod).length > 0);
  if (!reasonsWithoutEvent.has(wait.reason) && !waitsForClaims) return wait;
  const createdMs = Math.min(...unready.map(({ metadata }) => parseTime(metadata.creationTimestamp) ?? 0));
  const lastsMs = createdMs + startMs - now.wallMs;
  if (lastsMs > 0) return { ...wait, reason: 'CopiesStarting', lastsMs };
  return waitsForClaims ? wait : { ...wait, reason: 'NotReady' };
}
