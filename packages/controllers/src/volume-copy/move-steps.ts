import { formatBytes, resources } from '@berth/api';
import { hasSucceeded, type Standby, type VolumeMove, withAttempt, withChecks } from '@berth/api/volume-copy';
import type { Now, View, Write } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import { remainingDelayMs } from '../stored-time.ts';
import {
  type ClaimedVolume,
  copiesWrite,
  isReady,
  newAttempt,
  relocated,
  runningUsers,
  sourceObstacle,
} from './claimed-volume.ts';
import { placementObstacle } from './copy-placement.ts';
import { planStop } from './pod-stopping.ts';

/** The pause after a failed attempt. */
const retryMs = 5_000;
/** A pass that took longer leaves many changes behind, so another one shortens the downtime. */
const longPassMs = 15_000;
const passesMax = 3;
/** While a move waits, its copy is refreshed when it is older than this. */
const copyAgeMaxMs = 60_000;
/** Each failed verification has stopped the pods in vain. The move is given up after this many. */
const failuresMax = 3;

export interface MovingVolume extends ClaimedVolume {
  readonly move: VolumeMove;
}

/** The next writes of a move, or the state in which it waits. */
export type MoveStep =
  | { readonly kind: 'write'; readonly writes: readonly Write[] }
  | { readonly kind: 'wait'; readonly reason: string; readonly message: string; readonly forMs?: number }
  | { readonly kind: 'fail'; readonly message: string };

/** Advances volumes that move together to `targetName`. None is switched before all are verified. */
export function moveStep(members: readonly MovingVolume[], targetName: string, view: View, now: Now): MoveStep {
  const isLocked = members.some(({ move }) => move.phase !== 'Copying');
  return isLocked ? lockedStep(members, targetName, view, now) : copyingStep(members, targetName, view, now);
}

function copyingStep(members: readonly MovingVolume[], targetName: string, view: View, now: Now): MoveStep {
  const exhausted = members.find(({ move }) => move.failures >= failuresMax);
  if (exhausted !== undefined)
    return { kind: 'fail', message: `the final copy failed ${failuresMax} times: ${exhausted.move.lastError}` };
  const unreachable = unreachableNode(members, targetName, view);
  if (unreachable !== undefined) return waiting(unreachable);
  const due = members.filter(({ move }) => nextPassInMs(move, now) === 0);
  if (due.length > 0) return write(due.map((member) => copyAgain(member, member.move.attempt.error, now)));
  const forMs = Math.min(...members.map(({ move }) => nextPassInMs(move, now)));
  const copying = members.find(({ move }) => !hasSucceeded(move.attempt));
  if (copying !== undefined) return { ...progress(copying, 'Copying', `copying to node ${targetName}`), forMs };
  const target = view.of(resources.nodes).get(targetName);
  const stop = planStop(runningUsers(members, view), '', view, now);
  const obstacle =
    (target && placementObstacle(target, members, view)) ?? ('obstacle' in stop ? stop.obstacle : undefined);
  if (obstacle !== undefined) return { ...waiting(obstacle), forMs };
  return write(members.map((member) => moveWrite(member, { phase: 'Stopping' })));
}

function nextPassInMs({ attempt: { endedMs, error, startedMs }, passes }: VolumeMove, now: Now): number {
  if (endedMs === undefined) return Number.POSITIVE_INFINITY;
  if (error !== undefined) return remainingDelayMs(endedMs, retryMs, now);
  if (endedMs - startedMs > longPassMs && passes + 1 < passesMax) return 0;
  // Relative to the duration, so that volumes that move together are all fresh at some time.
  return remainingDelayMs(endedMs, Math.max(copyAgeMaxMs, 4 * (endedMs - startedMs)), now);
}

/** Whatever goes wrong here unlocks the volumes, so that their pods start again where they were. */
function lockedStep(members: readonly MovingVolume[], targetName: string, view: View, now: Now): MoveStep {
  if (
    members.every(({ move }) => move.phase === 'Verifying' && hasSucceeded(move.attempt)) &&
    isReady(targetName, view)
  )
    return write(
      members.length === 1
        ? commitWrites(members, view, now)
        : members.map((member) => moveWrite(member, { phase: 'Committing' })),
    );
  const locked = members.filter(({ move }) => move.phase !== 'Copying');
  const unlock = (why?: string) =>
    write(locked.map((member) => copyAgain(member, member.move.attempt.error ?? why, now)));
  const unreachable = unreachableNode(members, targetName, view);
  if (unreachable !== undefined) return unlock(unreachable);
  const unlocked = members.filter(({ move }) => move.phase === 'Copying');
  if (
    locked.some(({ move }) => move.attempt.error !== undefined) ||
    unlocked.some(({ move }) => !hasSucceeded(move.attempt))
  )
    return unlock();
  if (unlocked.length > 0) return write(unlocked.map((member) => moveWrite(member, { phase: 'Stopping' })));
  const stopping = members.filter(({ move }) => move.phase === 'Stopping');
  if (stopping.length === 0) {
    const verifying = members.find(({ move }) => !hasSucceeded(move.attempt)) ?? members[0];
    return progress(verifying, 'Verifying', `copying the last changes to node ${targetName} and comparing checksums`);
  }
  const users = runningUsers(members, view);
  if (users.length === 0)
    return write(
      stopping.map((each) => moveWrite(each, { phase: 'Verifying', attempt: newAttempt(each.volume, 'final', now) })),
    );
  if (users.every(isDeleting))
    return { kind: 'wait', reason: 'Stopping', message: `waiting for pod ${users[0]?.metadata.name} to stop` };
  const stop = planStop(users, `The pod's volume is moving to node ${targetName}`, view, now);
  return 'obstacle' in stop ? unlock() : write(stop.writes);
}

/** Makes the verified copies the valid ones, each with a single write. */
export function commitWrites(members: readonly MovingVolume[], view: View, now: Now): readonly Write[] {
  return members.flatMap(({ claim, copies, location, move, volume }) => {
    const node = view.of(resources.nodes).get(move.target.nodeName);
    if (node === undefined) return [];
    const message = `moved from node ${location.nodeName} to node ${move.target.nodeName}`;
    return copiesWrite(
      relocated(volume, node, { directory: move.target.directory, cause: 'copy', request: { kind: 'move' } }, now),
      {
        move: undefined,
        standby: copies.standby && afterMove(copies.standby),
        obsolete: [...(copies.obsolete ?? []), ...(move.keepsSource ? [] : [{ ...location, wasValid: true }])],
      },
      { about: claim, type: 'Normal', reason: 'VolumeMoved', message },
    );
  });
}

/** Drops what concerns the old node. A finished refresh stays, because other volumes may already use its generation. */
export function afterMove(before: Standby): Standby {
  const standby = { ...withChecks(before, { check: undefined }), fence: undefined };
  return standby.attempt && hasSucceeded(standby.attempt) ? standby : withAttempt(standby, undefined);
}

function unreachableNode(members: readonly MovingVolume[], targetName: string, view: View): string | undefined {
  if (!isReady(targetName, view)) return `node ${targetName} is not ready`;
  return members.map((member) => sourceObstacle(member, view)).find((obstacle) => obstacle !== undefined);
}

function copyAgain({ move, volume }: MovingVolume, error: string | undefined, now: Now): Write {
  const { attempt, claim, failures, passes, phase, target } = move;
  const next: VolumeMove = {
    claim,
    target,
    phase: 'Copying',
    attempt: newAttempt(volume, 'first', now),
    passes: passes + Number(hasSucceeded(attempt)),
    failures: failures + Number(phase === 'Verifying' && attempt.error !== undefined),
    ...(error !== undefined && { lastError: error }),
  };
  return copiesWrite(volume, { move: next });
}

export function moveWrite({ move, volume }: MovingVolume, changes: Partial<VolumeMove>): Write {
  return copiesWrite(volume, { move: { ...move, ...changes } });
}

function progress(member: MovingVolume | undefined, reason: string, activity: string): MoveStep & { kind: 'wait' } {
  const { bytes, error = member?.move.lastError, percent } = member?.move.attempt ?? {};
  const amount = bytes === undefined ? '' : `: ${formatBytes(bytes)}, ${percent} %`;
  const failure = error === undefined || reason !== 'Copying' ? '' : `; the last attempt failed: ${error}`;
  return { kind: 'wait', reason, message: `${activity}${amount}${failure}` };
}

export function waiting(message: string): MoveStep & { kind: 'wait' } {
  return { kind: 'wait', reason: 'Waiting', message };
}

export function write(writes: readonly Write[]): MoveStep {
  return { kind: 'write', writes };
}
