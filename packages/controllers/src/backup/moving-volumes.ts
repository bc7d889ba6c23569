import { conflictOf, formatTime, given, switchReason, volumeAccess } from '@berth/api';
import type { BackupVolume } from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import type { Now, View } from '../controller.ts';
import { remainingDelayMs } from '../stored-time.ts';
import { presentClaim } from './backup-claims.ts';
import { inState, withState } from './backup-status.ts';

/** A claim whose copy is interrupted more often fails. */
const repeatsMax = 3;
/** A claim whose volume stays locked for longer fails. */
const waitMinutesMax = 30;

/** Why no pod can use the volume now, because a move or a failover is switching it. */
function lockOf(view: View, volume: BackupVolume): string | undefined {
  const local = presentClaim(view, volume);
  return local && switchReason(volumeAccess(local.volume));
}

/** A move stops the pods, which fails their hooks and their pause, and then removes the directory. */
function isInterrupted(view: View, volume: BackupVolume): boolean {
  const local = presentClaim(view, volume);
  if (local === undefined || volume.node === undefined || (volume.repeats ?? 0) >= repeatsMax) return false;
  if (local.nodeName !== volume.node || local.directory !== volume.directory) return true;
  const mayBeGood = volume.state === 'Copying' || volume.consistency === 'Consistent';
  return !mayBeGood && switchReason(volumeAccess(local.volume)) !== undefined;
}

/** Lets the copies of one namespace begin again if a move or a failover has interrupted them, each group as a whole. */
export function withRepeats(view: View, volumes: readonly BackupVolume[]): readonly BackupVolume[] {
  const begun = volumes.filter(inState('Copying', 'Uploaded', 'Failed'));
  const groups = Map.groupBy(begun, ({ message, node, state }) => `${state} ${node} ${message}`);
  const repeated = new Set(
    [...groups.values()].filter((group) => group.some((each) => isInterrupted(view, each))).flat(),
  );
  return volumes.map((each) => {
    if (!repeated.has(each)) return each;
    const { claim, claimUid, namespace, repeats = 0, startedAt } = each;
    return given({ namespace, claim, claimUid, startedAt, state: 'Prepared' as const, repeats: repeats + 1 });
  });
}

/** Marks a prepared claim whose volume is being switched with `waitingSince`, or fails it after the time limit. */
export function withWait(view: View, volume: BackupVolume, now: Now): BackupVolume {
  const lock = lockOf(view, volume);
  const { waitingSince = formatTime(now.wallMs), ...rest } = volume;
  if (lock === undefined) return withState(rest, 'Prepared');
  const local = presentClaim(view, volume);
  // Only an administrator ends a conflict, and the other claims must not wait for that.
  if (local && conflictOf(volumeAccess(local.volume))) return withState(rest, 'Failed', `its volume ${lock}`);
  return remainingDelayMs(parseTime(waitingSince) ?? 0, waitMinutesMax * 60_000, now) > 0
    ? withState({ ...rest, waitingSince }, 'Prepared', `waiting, because its volume ${lock}`)
    : withState(rest, 'Failed', `its volume ${lock}, which did not end within ${waitMinutesMax} minutes`);
}
