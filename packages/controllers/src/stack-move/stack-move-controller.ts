import {
  failoverForceAnnotation,
  failoverFromAnnotation,
  formatTime,
  moveToAnnotation,
  movingCondition,
  resources,
  type Stored,
  unreachable,
  volumeAccess,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { isMoveFinished, type StackMove, type StackMoveStatus, type StackMoveVolume } from '@berth/api/stack';
import { findCondition } from '../conditions.ts';
import type { AnyObject, Controller, Now, Plan, View, Write } from '../controller.ts';
import { compareText, keyOf, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { statusWrites } from '../status-write.ts';
import { remainingDelayMs } from '../stored-time.ts';
import { type ClaimedVolume, claimedVolume, requestRemoval } from '../volume-copy/claimed-volume.ts';
import { copyOf, plannedStatus } from './stack-move-plan.ts';
import { lostPodWrites, restartWrites, unreadyServices } from './stack-services.ts';
import { withOutcome } from './volume-outcomes.ts';

const { persistentVolumeClaims, stackMoves } = resources;

type Move = Stored<StackMove>;

/** Pods and nodes are polled, because few stacks move at a time. */
const recheckMs = 500;
/** A plan that was not confirmed, or was refused, is deleted after this time. */
const planKeptMs = 3_600_000;
/** The operation has failed if a service has no ready replica this long after the switch. */
const startMs = 600_000;
/** As many as releases. Older ones are deleted. */
const historyMax = 10;

/**
 * Takes all volumes of a stack through a failover or a move. It only writes the requests that a user could write on
 * the claims, so the controllers of volumes still decide about every switch.
 */
export const stackMoveController: Controller = {
  name: 'stack-move',
  watches: [
    { resource: stackMoves.resource, keys: (move) => [objectKey(move)] },
    { resource: persistentVolumeClaims.resource, whileAny: [stackMoves.resource], keys: activeMoves },
  ],
  reconcile(view, key, now): Plan {
    const move = view.of(stackMoves).get(key);
    if (move === undefined || isDeleting(move)) return { writes: [] };
    const { phase } = move.status ?? {};
    switch (phase) {
      case undefined:
        return { writes: statusWrites(stackMoves, move, plannedStatus(move, view)) };
      case 'Planned':
        return move.spec.confirmed ? { writes: requestWrites(move, view, now) } : expiry(move, now);
      case 'Switching':
        return { writes: switchWrites(move, view, now), requeueAfterMs: recheckMs };
      case 'Starting':
        return { writes: startWrites(move, view, now), requeueAfterMs: recheckMs };
      case 'Refused':
        return expiry(move, now);
      case 'Succeeded':
      case 'Failed':
      case 'Cancelled':
        return { writes: historyWrites(move, view) };
      default:
        return unreachable(phase);
    }
  },
};

function activeMoves({ metadata }: AnyObject, view: View): readonly string[] {
  const all = view.of(stackMoves).list(metadata.namespace);
  return all.filter((move) => !isMoveFinished(move)).map(objectKey);
}

function deletion(move: Move): Write {
  return { kind: 'delete', resource: stackMoves.resource, key: objectKey(move), uid: move.metadata.uid };
}

function expiry(move: Move, now: Now): Plan {
  const requeueAfterMs = remainingDelayMs(parseTime(move.metadata.creationTimestamp) ?? 0, planKeptMs, now);
  return requeueAfterMs > 0 ? { writes: [], requeueAfterMs } : { writes: [deletion(move)] };
}

function historyWrites({ metadata, spec }: Move, view: View): readonly Write[] {
  return view
    .of(stackMoves)
    .list(metadata.namespace)
    .filter((each) => each.spec.stack === spec.stack && each.status?.finishedAt !== undefined && !isDeleting(each))
    .toSorted((a, b) => compareText(a.status?.finishedAt ?? '', b.status?.finishedAt ?? ''))
    .slice(0, -historyMax)
    .map(deletion);
}

function changed(move: Move, changes: StackMoveStatus): readonly Write[] {
  const { message: _, ...status } = move.status ?? {};
  return statusWrites(stackMoves, move, { ...status, ...changes });
}

function volumeOf({ metadata }: Move, { claim }: StackMoveVolume, view: View): ClaimedVolume | undefined {
  return claimedVolume(view.of(persistentVolumeClaims).get(keyOf(metadata.namespace, claim)), view);
}

function outcomesOf(move: Move, view: View): readonly StackMoveVolume[] {
  return (move.status?.volumes ?? []).map((entry) => withOutcome(move, entry, volumeOf(move, entry, view)));
}

/** The planned volumes that the operation can still take from their node. */
function remaining(move: Move, view: View): readonly (readonly [StackMoveVolume, ClaimedVolume])[] {
  return outcomesOf(move, view).flatMap((entry) => {
    const own = volumeOf(move, entry, view);
    return own === undefined || entry.obstacle !== undefined || entry.switched ? [] : [[entry, own] as const];
  });
}

/** Whether a failover would lose no more than the user has confirmed. */
function isAsAnnounced(move: Move, entry: StackMoveVolume, own: ClaimedVolume, view: View): boolean {
  const { copyTime = '', predatesRestore } = copyOf(own, move, view);
  return copyTime >= (entry.copyTime ?? '') && (entry.predatesRestore === true || predatesRestore !== true);
}

/** The requests are written once. One that stayed after a rejection would take effect at some later outage. */
function requestWrites(move: Move, view: View, now: Now): readonly Write[] {
  const { force, mode } = move.spec;
  const { node = '' } = move.status ?? {};
  const volumes = remaining(move, view);
  const isBegun = volumes.some(([, own]) => isPending(move, own));
  const worse = volumes.find(([entry, own]) => mode === 'Failover' && !isAsAnnounced(move, entry, own, view));
  if (worse !== undefined && !isBegun) {
    const message = `the standby copy of volume ${worse[0].name} has changed since the plan: run the command again`;
    return changed(move, { phase: 'Refused', message });
  }
  const request =
    mode === 'Move'
      ? { [moveToAnnotation]: node }
      : { [failoverFromAnnotation]: node, ...(force && { [failoverForceAnnotation]: node }) };
  // The request of one claim moves all planned volumes as one group.
  const asked = mode === 'Failover' ? volumes : isOvertaken(move, view) ? [] : volumes.slice(0, 1);
  const writes = asked.map(([, { claim }]): Write => {
    const metadata = { ...claim.metadata, annotations: { ...claim.metadata.annotations, ...request } };
    return { kind: 'update', resource: persistentVolumeClaims.resource, object: { ...claim, metadata } };
  });
  const startedAt = formatTime(now.wallMs);
  return [...writes, ...changed(move, { phase: 'Switching', startedAt, volumes: outcomesOf(move, view) })];
}

function isOvertaken(move: Move, view: View): boolean {
  return outcomesOf(move, view).some(({ overtaken }) => overtaken);
}

function isPending({ spec, status }: Move, { claim, copies, volume }: ClaimedVolume): boolean {
  const { annotations = {} } = claim.metadata;
  // Also a move waits for a failover that has begun, and then reports its loss.
  if (volumeAccess(volume).state === 'failingOver') return true;
  if (spec.mode === 'Failover') return annotations[failoverFromAnnotation] === status?.node;
  return annotations[moveToAnnotation] === status?.node || copies.move?.target.nodeName === status?.node;
}

function reportOf({ claim }: ClaimedVolume, status: 'True' | 'False'): string | undefined {
  const condition = findCondition(claim.status?.conditions, movingCondition);
  return condition?.status === status && condition.reason !== 'Moved' ? condition.message : undefined;
}

function switchWrites(move: Move, view: View, now: Now): readonly Write[] {
  const left = remaining(move, view).map(([, own]) => own);
  // The other volumes of a failover still need it. Those of a move would only separate the stack's data.
  const isSuperseded = move.spec.mode === 'Move' && isOvertaken(move, view);
  const requests = (move.status?.volumes ?? [])
    .flatMap((entry) => volumeOf(move, entry, view) ?? [])
    .filter(({ claim }) => claim.metadata.annotations?.[moveToAnnotation] === move.status?.node);
  if ((move.spec.cancelled || isSuperseded) && requests.length > 0)
    return requests.map(({ claim }) => requestRemoval(claim, [moveToAnnotation]));
  const pending = left.filter((own) => isPending(move, own));
  if (pending.length > 0) {
    const [message = 'switching the volumes'] = pending.flatMap((own) => reportOf(own, 'True') ?? []);
    return changed(move, { message });
  }
  const [cause = 'the request was removed'] = left.flatMap((own) => reportOf(own, 'False') ?? []);
  const volumes = outcomesOf(move, view).map((entry): StackMoveVolume => {
    const own = volumeOf(move, entry, view);
    return entry.switched ? entry : { ...entry, obstacle: entry.obstacle ?? (own && reportOf(own, 'False')) ?? cause };
  });
  const time = formatTime(now.wallMs);
  const restarts = volumes.some(({ lostSince, switched }) => switched || lostSince)
    ? [...lostPodWrites(move, view), ...restartWrites(move, view)]
    : [];
  const end = failureOf(move, volumes);
  const next: StackMoveStatus = end ? { ...end, finishedAt: time } : { phase: 'Starting', switchedAt: time };
  return [...restarts, ...changed(move, { ...next, volumes })];
}

function failureOf({ spec }: Move, volumes: readonly StackMoveVolume[]): StackMoveStatus | undefined {
  const overtaken = volumes.filter((each) => each.overtaken).map(({ obstacle }) => obstacle);
  if (overtaken.length > 0) {
    const message = `the ${spec.mode.toLowerCase()} was superseded: ${overtaken.join('; ')}`;
    return { phase: 'Failed', reason: 'Superseded', message };
  }
  const stayed = volumes.find(({ switched }) => !switched);
  if (stayed === undefined) return undefined;
  return spec.cancelled
    ? { phase: 'Cancelled', message: 'the move was cancelled' }
    : { phase: 'Failed', message: `volume ${stayed.name} stays on node ${stayed.from}: ${stayed.obstacle}` };
}

function startWrites(move: Move, view: View, now: Now): readonly Write[] {
  const finishedAt = formatTime(now.wallMs);
  const unready = unreadyServices(move, view, now).join(', ');
  if (unready === '') return changed(move, { phase: 'Succeeded', finishedAt });
  if (remainingDelayMs(parseTime(move.status?.switchedAt ?? '') ?? 0, startMs, now) > 0)
    return changed(move, { message: `waiting for ${unready}` });
  const message = `the volumes have switched, but these services are not ready: ${unready}`;
  return changed(move, { phase: 'Failed', message, finishedAt });
}
