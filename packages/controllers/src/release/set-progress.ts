import { formatTime, type Pod, parseTime, podClaims, type Stored } from '@berth/api';
import { findCondition, withCondition, withoutCondition } from '../conditions.ts';
import type { Now, Plan, View, Write } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { availableInMs, isActive, isReady, restAfterEndMs } from '../pod-state.ts';
import { revisionOfPod } from '../revision-history.ts';
import {
  copies,
  deadlineOutlook,
  outlooks,
  type Wait,
  type WorkloadCondition,
  waitCondition,
  waitEvents,
  waitForAdmission,
  waitForLostNode,
  waitForProbes,
  waitForProof,
  waitForReadiness,
  waiting,
} from './copy-wait.ts';
import { rollbackMessage, rolledBack } from './release-marks.ts';
import { type RevisedSet, readySecondsOf, type SetRelease } from './set-release.ts';

/**
 * These waits need no event. `kubectl describe` shows no conditions for these kinds, but it shows the pod creations and
 * deletions that cause them.
 */
const inPassing: ReadonlySet<string> = new Set(['CopiesStarting', 'CopiesReplaced']);
/** These need no event either: the user has requested the last two. */
const quietWaits: ReadonlySet<string> = new Set([...inPassing, 'OnDelete', 'Partition']);
/** Once all pods have the desired revision, an unready pod does not block a rollout. */
const quietAfterRollout: ReadonlySet<string> = new Set([...quietWaits, 'NotReady']);
/** A replica that is not ready after this time causes an event. */
const startMs = 10_000;

export interface SetRollout {
  readonly set: RevisedSet;
  readonly release: SetRelease;
  readonly pods: readonly Stored<Pod>[];
  readonly wanted: number;
  /** Exactly the desired number of replicas exists, and all are available and updated. */
  readonly isComplete: boolean;
  /** The number of old replicas that the update strategy leaves for the user to replace. */
  readonly spared: number;
  /** Why the creation of a pod was just rejected. */
  readonly refusal: string | undefined;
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
  const { isComplete, pods, release, set } = rollout;
  const { state } = release;
  const wait = isComplete ? undefined : waitOf(rollout, view, now);
  const conditions = noteWait(noteUndone(set.status?.conditions ?? [], rollout, now), wait, release, now);
  const waits = [
    ...pods.map((pod) => availableInMs(pod, readySecondsOf(set, release, pod), now) || restAfterEndMs(pod, now)),
    ...('deadlineInMs' in state ? [state.deadlineInMs, state.lookAgainMs ?? 0] : []),
    wait?.lastsMs ?? 0,
  ].filter((ms) => ms > 0);
  const isRolledOut = pods.length >= rollout.wanted && pods.every((pod) => revisionOfPod(pod) === release.label);
  return {
    status: conditions.length === 0 ? {} : { conditions },
    events: waitEvents(set, conditions, isRolledOut ? quietAfterRollout : quietWaits),
    requeue: waits.length === 0 ? {} : { requeueAfterMs: Math.min(...waits) },
  };
}

type Conditions = readonly WorkloadCondition[];

function noteUndone(conditions: Conditions, { pods, release, set, wanted }: SetRollout, now: Now): Conditions {
  const { label, state } = release;
  if (state.kind !== 'undone') return withoutCondition(conditions, rolledBack);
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

function noteWait(conditions: Conditions, wait: Wait | undefined, { state }: SetRelease, now: Now): Conditions {
  const others = withoutCondition(conditions, waiting);
  if (wait === undefined) return others;
  // Each rejection may name a different pod, and each status write would trigger an immediate retry.
  if (wait.reason === 'PodsRefused' && findCondition(conditions, waiting)?.reason === wait.reason) return conditions;
  const outlook =
    'deadlineInMs' in state
      ? deadlineOutlook(state.deadlineInMs, { mayBeUndone: true }, now)
      : outlooks[state.kind === 'undone' ? 'undone' : 'endless'];
  return [...others, waitCondition(wait, outlook, conditions, now)];
}

/** `lastsMs` is the time after which the wait gets a different reason. */
type TimedWait = Wait & { readonly lastsMs?: number };

function waitOf({ pods, refusal, release, set, spared, wanted }: SetRollout, view: View, now: Now): TimedWait {
  if (refusal !== undefined) return waitForAdmission(refusal);
  if (release.state.kind === 'suspect') return waitForProbes;
  const lost = waitForLostNode(pods);
  if (lost !== undefined) return lost;
  const active = pods.filter(isActive);
  const unready = active.filter((pod) => !isReady(pod));
  if (unready.length > 0) return waitForStart(unready, release, view, now);
  const proving = active.filter((pod) => availableInMs(pod, readySecondsOf(set, release, pod), now) !== 0).length;
  if (proving > 0) return waitForProof(proving);
  const ending = pods.filter(isDeleting).length;
  if (ending === 0 && active.length < wanted)
    return { reason: 'CopiesStarting', what: `for ${copies(wanted - active.length, 'new')} to be created` };
  const old = active.filter((pod) => revisionOfPod(pod) !== release.label).length;
  const going = ending + Math.max(old - spared, active.length - wanted);
  if (going > 0 || spared === 0) return { reason: 'CopiesReplaced', what: `for ${copies(going, 'old')} to terminate` };
  return set.spec.updateStrategy?.type === 'OnDelete'
    ? { reason: 'OnDelete', what: `for the user to delete ${copies(spared, 'old')}: the strategy is OnDelete` }
    : { reason: 'Partition', what: `for a lower partition: it keeps ${copies(spared, 'old')}` };
}

function waitForStart(unready: readonly Stored<Pod>[], { limits }: SetRelease, view: View, now: Now): TimedWait {
  const wait = waitForReadiness(unready, limits, view, now);
  // A new pod has no node for a moment while its claims are being bound.
  const waitsForClaims = wait.reason === 'NoNode' && unready.some((pod) => podClaims(pod).length > 0);
  if (!inPassing.has(wait.reason) && !waitsForClaims) return wait;
  const madeMs = Math.min(...unready.map(({ metadata }) => parseTime(metadata.creationTimestamp) ?? 0));
  const lastsMs = madeMs + startMs - now.wallMs;
  if (lastsMs > 0) return { ...wait, reason: 'CopiesStarting', lastsMs };
  return waitsForClaims ? wait : { ...wait, reason: 'NotReady' };
}
