import {
  failoverFromAnnotation,
  moveFromAnnotation,
  moveToAnnotation,
  movingCondition,
  type Pod,
  podClaims,
  resources,
  type Stored,
  volumeAccess,
  zoneOfNode,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { copyStateOf } from '@berth/api/volume-copy';
import { findCondition } from '../conditions.ts';
import type { AnyObject, Controller, Now, ObjectKey, Plan, View, Write } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { remainingDelayMs } from '../stored-time.ts';
import {
  type Claim,
  type ClaimedVolume,
  claimedVolume,
  conditionWrites,
  copiesWrite,
  isReady,
  newAttempt,
  newDirectory,
  resultConditionWrites,
  type Volume,
} from './claimed-volume.ts';
import { chooseNode, type NodeChoice } from './copy-placement.ts';
import { removableCopies } from './last-copies.ts';
import { moveGroupOf } from './move-group.ts';
import { commitWrites, type MoveStep, type MovingVolume, moveStep, moveWrite, waiting, write } from './move-steps.ts';
import { moveRequests, requestEndWrites } from './request-results.ts';

const { nodes, persistentVolumeClaims, persistentVolumes, podDisruptionBudgets, pods } = resources;

/** A move also depends on nodes, and on the pods of other namespaces. Those change too often to be watched. */
const recheckMs = 1_000;
/** The condition of a finished move or failover stays this long, so that clients can read the result. */
const resultKeptMs = 60_000;
const failureKeptMs = 3_600_000;

/**
 * Moves local volumes to the node that a claim's annotation asks for. The key is the claim with the request; the state
 * of the move is in each PersistentVolume. Until the write that switches a volume, its source is the valid copy.
 */
export const volumeMoveController: Controller = {
  name: 'volume-move',
  watches: [
    {
      resource: persistentVolumeClaims.resource,
      keys: (claim) => (isConcerned(claim as Claim) ? [objectKey(claim)] : []),
    },
    { resource: persistentVolumes.resource, keys: (volume) => requesterOf(volume as Volume) },
    { resource: pods.resource, whileAny: [persistentVolumeClaims.resource], keys: requestersOfPod },
    {
      resource: podDisruptionBudgets.resource,
      keys: ({ metadata }, view) =>
        view.of(persistentVolumeClaims).list(metadata.namespace).filter(hasRequest).map(objectKey),
    },
  ],
  reconcile(view, key, now): Plan {
    const claim = view.of(persistentVolumeClaims).get(key);
    const moving = view
      .of(persistentVolumeClaims)
      .list(key.split('/')[0])
      .flatMap((each) => asMoving(claimedVolume(each, view)))
      .filter(({ volume }) => requesterOf(volume)[0] === key);
    if (moving.some(({ move }) => move.phase === 'Committing')) return { writes: finishCommit(moving, view, now) };
    if (claim !== undefined && hasRequest(claim) && !isDeleting(claim)) return requestedPlan(claim, moving, view, now);
    const writes = cancellations(moving, view);
    const condition = findCondition(claim?.status?.conditions, movingCondition);
    if (claim === undefined || awaitsFailover(claim) || condition === undefined) return { writes };
    if (condition.status === 'True')
      return { writes: [...writes, ...resultConditionWrites(claim, 'Cancelled', 'the move was cancelled', now)] };
    const keptMs = condition.reason === 'Moved' || condition.reason === 'Cancelled' ? resultKeptMs : failureKeptMs;
    const requeueAfterMs = Math.max(
      remainingDelayMs(parseTime(condition.lastTransitionTime ?? '') ?? 0, keptMs, now),
      // A client may not have reached a server since the result was written.
      now.observingSinceMonotonicMs + resultKeptMs - now.monotonicMs,
    );
    if (requeueAfterMs > 0) return { writes, requeueAfterMs };
    return { writes: [...writes, ...conditionWrites(claim, movingCondition, undefined, now)] };
  },
};

function hasRequest({ metadata: { annotations } }: Claim): boolean {
  return (annotations?.[moveToAnnotation] ?? annotations?.[moveFromAnnotation]) !== undefined;
}

/** The standby controller then writes the condition. */
function awaitsFailover({ metadata }: Claim): boolean {
  return metadata.annotations?.[failoverFromAnnotation] !== undefined;
}

function isConcerned(claim: Claim): boolean {
  return hasRequest(claim) || findCondition(claim.status?.conditions, movingCondition) !== undefined;
}

function requesterOf(volume: Volume | undefined): readonly ObjectKey[] {
  const move = volume && copyStateOf(volume).move;
  return move === undefined ? [] : [keyOf(volume?.spec?.claimRef?.namespace, move.claim)];
}

function requestersOfPod(pod: AnyObject, view: View): readonly ObjectKey[] {
  return podClaims(pod as Stored<Pod>).flatMap(({ name }) => {
    const claim = view.of(persistentVolumeClaims).get(keyOf(pod.metadata.namespace, name));
    return requesterOf(view.of(persistentVolumes).get(claim?.spec?.volumeName ?? ''));
  });
}

function asMoving(member: ClaimedVolume | undefined): readonly MovingVolume[] {
  return member?.copies.move === undefined ? [] : [{ ...member, move: member.copies.move }];
}

function cancellations(moving: readonly MovingVolume[], view: View): readonly Write[] {
  return moving.map(({ copies: { obsolete = [] }, move, volume }) =>
    copiesWrite(volume, { move: undefined, obsolete: [...obsolete, ...removableCopies(volume, [move.target], view)] }),
  );
}

/** All volumes are marked before the first is switched, so that an interruption cannot separate them. */
function finishCommit(moving: readonly MovingVolume[], view: View, now: Now): readonly Write[] {
  const unmarked = moving.filter(({ move }) => move.phase !== 'Committing');
  if (unmarked.length > 0) return unmarked.map((member) => moveWrite(member, { phase: 'Committing' }));
  const writes = commitWrites(moving, view, now);
  // The target was removed from the cluster.
  return writes.length === 0 ? cancellations(moving, view) : writes;
}

function requestedPlan(claim: Claim, moving: readonly MovingVolume[], view: View, now: Now): Plan {
  const end = (reason: 'Moved' | 'Failed' | 'Rejected', message: string): Plan => {
    const result = { reason, message, warning: reason === 'Moved' ? undefined : 'VolumeMoveFailed' };
    return { writes: [...cancellations(moving, view), ...requestEndWrites(claim, moveRequests, result, now)] };
  };
  const own = claimedVolume(claim, view);
  if (own === undefined) return end('Rejected', 'only a claim that is bound to a local volume can be moved');
  if (controllerOf(claim)?.kind === 'Pod')
    return end('Rejected', 'an ephemeral volume is deleted with its pod, and cannot be moved');
  const { [moveToAnnotation]: to, [moveFromAnnotation]: from } = claim.metadata.annotations ?? {};
  const { nodeName } = own.location;
  if (to === undefined ? nodeName !== from : nodeName === to) return end('Moved', `the volume is on node ${nodeName}`);
  if (to !== undefined && view.of(nodes).get(to) === undefined) return end('Rejected', `there is no node ${to}`);
  const step = nextStep(own, moving, to, view, now);
  if (step.kind === 'fail') return end('Failed', step.message);
  if (step.kind === 'write') return { writes: step.writes };
  const { forMs = recheckMs, message, reason } = step;
  const writes = awaitsFailover(claim)
    ? []
    : conditionWrites(claim, movingCondition, { status: 'True', reason, message }, now);
  return { writes, requeueAfterMs: Math.min(forMs, recheckMs) };
}

function nextStep(
  own: ClaimedVolume,
  moving: readonly MovingVolume[],
  to: string | undefined,
  view: View,
  now: Now,
): MoveStep {
  const { name } = own.claim.metadata;
  const companions = moveGroupOf(own, to, view);
  if (companions.some(({ volume }) => volumeAccess(volume).state === 'failingOver'))
    return waiting('a failover is in progress');
  const other = companions.find(({ copies }) => (copies.move?.claim ?? name) !== name)?.copies.move?.claim;
  // Giving way keeps two requests for the same volumes from waiting for each other.
  if (other !== undefined && other < name && moving.length > 0) return write(cancellations(moving, view));
  if (other !== undefined) return waiting(`the move that claim ${other} has requested includes this volume`);
  const current = moving[0]?.move.target.nodeName;
  const choice = to === undefined ? targetOf(own, companions, current, view) : { nodeName: to };
  if ('obstacle' in choice) return waiting(`no node can take the volume: ${choice.obstacle}`);
  const misdirected = moving.filter(({ move }) => move.target.nodeName !== choice.nodeName);
  if (misdirected.length > 0) return write(cancellations(misdirected, view));
  const idle = companions.filter(({ copies }) => copies.move === undefined);
  if (idle.length === 0) return moveStep(moving, choice.nodeName, view, now);
  return write(
    idle.map(({ volume }) => {
      const target = { nodeName: choice.nodeName, directory: newDirectory(volume, 'moved', now) };
      const attempt = newAttempt(volume, 'first', now);
      return copiesWrite(volume, { move: { claim: name, target, phase: 'Copying', attempt, passes: 0, failures: 0 } });
    }),
  );
}

/** For `move-from`: keeps the current target unless it has failed and there is another. */
function targetOf(
  own: ClaimedVolume,
  members: readonly ClaimedVolume[],
  current: string | undefined,
  view: View,
): NodeChoice {
  if (current !== undefined && isReady(current, view) && view.of(nodes).get(current)?.spec?.unschedulable !== true)
    return { nodeName: current };
  const source = view.of(nodes).get(own.location.nodeName);
  const others = view
    .of(nodes)
    .list()
    .filter((node) => node !== source);
  const choice = chooseNode(others, members, view, { preferredZone: source && zoneOfNode(source), isOptional: true });
  return 'obstacle' in choice && current !== undefined ? { nodeName: current } : choice;
}
