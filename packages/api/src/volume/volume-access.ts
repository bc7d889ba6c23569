import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { restoringAnnotation } from './backup-annotations.ts';
import { copyStateOf } from './standby-state.ts';
import { hasSucceeded } from './volume-copies.ts';
import { type CopyLocation, type VolumeConflict, volumeHistoryOf } from './volume-history.ts';

interface Lock {
  /** Why no pod may mount the volume, as the rest of a sentence about it. */
  readonly reason: string;
  /** The `RestoreSource` of a restore that has locked the volume, as text. It can coincide with each other lock. */
  readonly restore: string | undefined;
}

/** Whether a volume may be used. Of several locks, the first in this list is the state. */
export type VolumeAccess =
  /** The directory must be neither used nor copied, until the volume has switched to an adopted one. */
  | (Lock & {
      readonly state: 'outdated';
      readonly conflict: VolumeConflict | undefined;
      readonly adoption: CopyLocation | undefined;
    })
  /** `successor` is the complete copy that may become the valid one now. A move has none before its verification. */
  | (Lock & { readonly state: 'failingOver' | 'moving'; readonly successor: CopyLocation | undefined })
  | (Lock & { readonly state: 'restoring'; readonly restore: string })
  | { readonly state: 'open'; readonly reason?: undefined; readonly restore?: undefined };

/** The only reader of a volume's locks. A volume stays open during the first copies of a move. */
export function volumeAccess(volume: { readonly metadata: ObjectMeta }): VolumeAccess {
  const restore = volume.metadata.annotations?.[restoringAnnotation];
  const { adoption, conflict } = volumeHistoryOf(volume);
  if (adoption !== undefined || conflict !== undefined) {
    const reason = adoption
      ? `is switching to the directory ${adoption.directory} on node ${adoption.nodeName}`
      : 'names a directory that may not have its latest data (see "berth status")';
    return { state: 'outdated', reason, restore, adoption, conflict };
  }
  const { move, standby } = copyStateOf(volume);
  if (standby?.activity === 'failingOver') {
    const { complete, nodeName } = standby;
    const successor = complete && { nodeName, directory: complete.directory };
    return { state: 'failingOver', reason: `is failing over to node ${nodeName}`, restore, successor };
  }
  if (move !== undefined && move.phase !== 'Copying') {
    const successor = move.phase !== 'Stopping' && hasSucceeded(move.attempt) ? move.target : undefined;
    return { state: 'moving', reason: `is moving to node ${move.target.nodeName}`, restore, successor };
  }
  return restore === undefined
    ? { state: 'open' }
    : { state: 'restoring', reason: 'is being restored from a backup', restore };
}

/**
 * The reason of a lock that can end on another node, so that no pod may be scheduled meanwhile. The pods of a volume
 * that is only being restored are scheduled, and wait on their node.
 */
export function switchReason(access: VolumeAccess): string | undefined {
  return access.state === 'restoring' ? undefined : access.reason;
}

/** The contradiction between a node's record and the stored volume, which only an adoption ends. */
export function conflictOf(access: VolumeAccess): VolumeConflict | undefined {
  return access.state === 'outdated' ? access.conflict : undefined;
}

/** The directory to which an administrator has asked to switch. */
export function adoptionOf(access: VolumeAccess): CopyLocation | undefined {
  return access.state === 'outdated' ? access.adoption : undefined;
}

/** The only location to which the volume's spec may be changed now, apart from the new directory of a restore. */
export function successorCopy(access: VolumeAccess): CopyLocation | undefined {
  return 'successor' in access ? access.successor : adoptionOf(access);
}
