import { type Pod, podClaims, type Stored, sameValue, waitsForWorkloads } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { isProven } from '@berth/api/rollout';
import { findCondition } from '../conditions.ts';
import type { Write } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { isActive, replacementDelayMs } from '../pod-state.ts';
import { revisionOfPod } from '../revision-history.ts';
import { canRollBack } from './rollout.ts';
import type { SetTarget } from './set-rollout.ts';
import {
  type Conditions,
  dependencyPollMs,
  outlookOf,
  replicaCount,
  type Wait,
  waitEvents,
  waitForAdmission,
  waitForLostNode,
  waitForMinReady,
  waitForReadiness,
  waiting,
  withRollback,
  withWait,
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
  /** Without the conditions. */
  readonly status: object;
}

interface SetReport {
  /** The status and its events. */
  readonly writes: readonly Write[];
  /** The times after which the status changes without any object changing. */
  readonly waits: readonly (number | undefined)[];
}

/** `rejection` says why the creation of a pod was just rejected. */
export function setReport(target: SetTarget, counts: SetReplicas, rejection: string | undefined): SetReport {
  const { label, now, phase, pods, replicas, serving, workload: set } = target;
  const wait: TimedWait | undefined = rejection === undefined ? waitOf(target, counts) : waitForAdmission(rejection);
  const isUp = replicas.some(({ pod, servingInMs }) => revisionOfPod(pod) === label && servingInMs !== undefined);
  const noted = withRollback((set.status?.conditions ?? []) as Conditions, target, {
    isDown: counts.wanted > 0 && !isUp,
  });
  const deadlineInMs = canRollBack(target) ? target.deadlineInMs() : undefined;
  // Each rejection may name a different pod, and each status write would trigger an immediate retry.
  const isRepeated = rejection !== undefined && findCondition(noted, waiting)?.reason === wait?.reason;
  // While an old pod stops, the time until the deadline has not begun.
  const isEarly = phase.kind === 'rolling' && canRollBack(target) && deadlineInMs === undefined;
  const conditions = isRepeated
    ? noted
    : withWait(noted, wait, isEarly ? '' : outlookOf(target, wait, deadlineInMs), now);
  const object = { ...set, status: { ...counts.status, ...(conditions.length > 0 && { conditions }) } };
  const status: Write = { kind: 'updateStatus', resource: `${set.kind.toLowerCase()}s.apps`, object };
  const isRolledOut = pods.length >= counts.wanted && pods.every((pod) => revisionOfPod(pod) === label);
  const events = waitEvents(set, conditions, isRolledOut ? quietAfterRollout : quietWaits);
  // Nothing runs, and the stable revision starts if the Job fails.
  const isGated = phase.kind === 'rolling' && isProven(serving.stable) && pods.some(waitsForWorkloads);
  const waits = replicas.map(({ pod, servingInMs }) => servingInMs || replacementDelayMs(pod, now));
  waits.push(deadlineInMs ?? 0, wait?.lastsMs ?? 0, isGated ? dependencyPollMs : (phase.recheckInMs ?? 0));
  return {
    writes: sameValue(set.status, object.status) ? events : [status, ...events],
    waits: waits.filter((ms) => ms > 0),
  };
}

/** `lastsMs` is the time after which the wait gets a different reason. */
type TimedWait = Wait & { readonly lastsMs?: number };

function waitOf(target: SetTarget, { isComplete, notUpdated, wanted }: SetReplicas): TimedWait | undefined {
  const { phase, pods, workload: set } = target;
  const cause = 'wait' in phase ? phase.wait : phase.suspicion;
  if (cause !== undefined) return cause;
  if (isComplete)
    return phase.isUnavailable ? { reason: 'NoNode', what: 'for a node that the template selects' } : undefined;
  const lost = waitForLostNode(pods);
  if (lost !== undefined) return lost;
  const active = target.replicas.filter(({ pod }) => isActive(pod));
  const unready = active.flatMap(({ pod, servingInMs }) => (servingInMs === undefined ? pod : []));
  if (unready.length > 0) return waitForStart(unready, target);
  const proving = active.filter(({ isAvailable }) => !isAvailable).length;
  if (proving > 0) return waitForMinReady(proving);
  const terminating = pods.filter(isDeleting).length;
  if (terminating === 0 && active.length < wanted)
    return { reason: 'CopiesStarting', what: `for ${replicaCount(wanted - active.length, 'new')} to be created` };
  const old = active.filter(({ isUpdated }) => !isUpdated).length;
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

function waitForStart(unready: readonly Stored<Pod>[], target: SetTarget): TimedWait {
  const wait = waitForReadiness(unready, target);
  // A new pod has no node for a moment while its claims are being bound.
  const waitsForClaims = wait.reason === 'NoNode' && unready.some((pod) => podClaims(pod).length > 0);
  if (!reasonsWithoutEvent.has(wait.reason) && !waitsForClaims) return wait;
  const createdMs = Math.min(...unready.map(({ metadata }) => parseTime(metadata.creationTimestamp) ?? 0));
  const lastsMs = createdMs + startMs - target.now.wallMs;
  if (lastsMs > 0) return { ...wait, reason: 'CopiesStarting', lastsMs };
  return waitsForClaims ? wait : { ...wait, reason: 'NotReady' };
}
