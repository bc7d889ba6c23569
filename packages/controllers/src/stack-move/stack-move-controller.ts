import {
  failoverForceAnnotation,
  failoverFromAnnotation,
  formatTime,
  moveToAnnotation,
  movingCondition,
  parseTime,
  resources,
  type Stored,
  unreachable,
  volumeAccess,
} from '@berth/api';
import { isMoveFinished, type StackMove, type StackMoveStatus, type StackMoveVolume } from '@berth/api/internal';
import { findCondition } from '../conditions.ts';
import type { AnyObject, Controller, Now, Plan, View, Write } from '../controller.ts';
import { compareText, keyOf, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { statusWrites } from '../status-write.ts';
import { remainingDelayMs } from '../stored-time.ts';
import { type ClaimedVolume, claimedVolume, requestRemoval } from '../volume-copy/claimed-volume.ts';
import { copyOf, plannedStatus } from './stack-move-plan.ts';
import { lostPodWrites, restartWrites, unreadyServices } from './stack-services.ts';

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

/** The planned volumes that have not left their node. */
function remaining(move: Move, view: View): readonly (readonly [StackMoveVolume, ClaimedVolume])[] {
  return (move.status?.volumes ?? []).flatMap((entry) => {
    const own = volumeOf(move, entry, view);
    return own === undefined || entry.obstacle !== undefined || hasSwitched(move, entry, own)
      ? []
      : [[entry, own] as const];
  });
}

function hasSwitched({ spec }: Move, { from, to }: StackMoveVolume, { location }: ClaimedVolume): boolean {
  return spec.mode === 'Move' ? location.nodeName === to : location.nodeName !== from;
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
  const asked = mode === 'Move' ? volumes.slice(0, 1) : volumes;
  const writes = asked.map(([, { claim }]): Write => {
    const metadata = { ...claim.metadata, annotations: { ...claim.metadata.annotations, ...request } };
    return { kind: 'update', resource: persistentVolumeClaims.resource, object: { ...claim, metadata } };
  });
  return [...writes, ...changed(move, { phase: 'Switching', startedAt: formatTime(now.wallMs) })];
}

function isPending({ spec, status }: Move, { claim, copies, volume }: ClaimedVolume): boolean {
  const { annotations = {} } = claim.metadata;
  return spec.mode === 'Move'
    ? annotations[moveToAnnotation] === status?.node || copies.move !== undefined
    : annotations[failoverFromAnnotation] === status?.node || volumeAccess(volume).state === 'failingOver';
}

function reportOf({ claim }: ClaimedVolume, status: 'True' | 'False'): string | undefined {
  const condition = findCondition(claim.status?.conditions, movingCondition);
  return condition?.status === status && condition.reason !== 'Moved' ? condition.message : undefined;
}

function switchWrites(move: Move, view: View, now: Now): readonly Write[] {
  const left = remaining(move, view).map(([, own]) => own);
  const requests = left.filter(({ claim }) => claim.metadata.annotations?.[moveToAnnotation] === move.status?.node);
  if (move.spec.cancelled && requests.length > 0)
    return requests.map(({ claim }) => requestRemoval(claim, [moveToAnnotation]));
  const pending = left.filter((own) => isPending(move, own));
  if (pending.length > 0) {
    const [message = 'switching the volumes'] = pending.flatMap((own) => reportOf(own, 'True') ?? []);
    return changed(move, { message });
  }
  const [cause = 'the request was removed'] = left.flatMap((own) => reportOf(own, 'False') ?? []);
  const volumes = (move.status?.volumes ?? []).map((entry): StackMoveVolume => {
    const own = volumeOf(move, entry, view);
    if (own === undefined) return { ...entry, obstacle: 'it was deleted' };
    if (!hasSwitched(move, entry, own))
      return { ...entry, obstacle: entry.obstacle ?? reportOf(own, 'False') ?? cause };
    const { obstacle: _, ...rest } = entry;
    return { ...rest, switched: true };
  });
  const time = formatTime(now.wallMs);
  const stayed = volumes.find(({ switched }) => !switched);
  const restarts = volumes.some(({ switched }) => switched)
    ? [...lostPodWrites(move, view), ...restartWrites(move, view)]
    : [];
  if (stayed === undefined) return [...restarts, ...changed(move, { phase: 'Starting', volumes, switchedAt: time })];
  const end: StackMoveStatus = move.spec.cancelled
    ? { phase: 'Cancelled', message: 'the move was cancelled' }
    : { phase: 'Failed', message: `volume ${stayed.name} stays on node ${stayed.from}: ${stayed.obstacle}` };
  return [...restarts, ...changed(move, { ...end, volumes, finishedAt: time })];
}

function startWrites(move: Move, view: View, now: Now): readonly Write[] {
  const finishedAt = formatTime(now.wallMs);
  const unready = unreadyServices(move, view).join(', ');
  if (unready === '') return changed(move, { phase: 'Succeeded', finishedAt });
  if (remainingDelayMs(parseTime(move.status?.switchedAt ?? '') ?? 0, startMs, now) > 0)
    return changed(move, { message: `waiting for ${unready}` });
  const message = `the volumes have switched, but these services are not ready: ${unready}`;
  return changed(move, { phase: 'Failed', message, finishedAt });
}
