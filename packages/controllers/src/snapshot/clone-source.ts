import { given, localVolumeDriver, resourceAmount, resources, switchReason, volumeAccess } from '@berth/api';
import { backupPauseSecondsOf } from '@berth/api/backup';
import {
  awaitsClone,
  type CloneRecord,
  cloneRecordOf,
  type MemberMoment,
  type SnapshotPart,
  snapshotResources,
  type TaskOwner,
} from '@berth/api/volume-copy';
import type { View } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { type ClaimedVolume, claimedVolume, sourceObstacle, usersOf } from '../volume-copy/claimed-volume.ts';
import { contentOf, isLocalContent } from './snapshot-binding.ts';

/** An object that waits for a source, or for a copy to end, is reconciled this often. */
export const recheckMs = 2_000;

/** A directory that can be copied now. */
export interface CloneSource {
  readonly nodeName: string;
  readonly directory: string;
  readonly pauseSeconds: number;
  /** The capacity of the original volume; 0 if it is not known. */
  readonly sizeBytes: number;
  readonly parts?: readonly SnapshotPart[];
  readonly moments?: readonly MemberMoment[];
  /** The directory is renamed instead. */
  readonly isTaken?: true;
}

export function localClaim(
  namespace: string | undefined,
  name: string,
  view: Pick<View, 'of'>,
): ClaimedVolume | undefined {
  return claimedVolume(view.of(resources.persistentVolumeClaims).get(keyOf(namespace, name)), view);
}

/** A string says why the claim cannot be copied now. */
export function claimSource(namespace: string | undefined, name: string, view: Pick<View, 'of'>): CloneSource | string {
  if (view.of(resources.persistentVolumeClaims).get(keyOf(namespace, name)) === undefined)
    return `claim ${name} does not exist in namespace ${namespace}`;
  const claimed = localClaim(namespace, name, view);
  if (claimed === undefined || awaitsClone(claimed.volume)) return `claim ${name} is not bound to a local volume`;
  const lock = switchReason(volumeAccess(claimed.volume));
  const obstacle = lock === undefined ? sourceObstacle(claimed, view) : `its volume ${lock}`;
  if (obstacle !== undefined) return `claim ${name} cannot be copied yet: ${obstacle}`;
  return {
    ...claimed.location,
    pauseSeconds: backupPauseSecondsOf(usersOf([claimed], view)),
    sizeBytes: resourceAmount('storage', claimed.volume.spec?.capacity?.['storage'] ?? '0'),
  };
}

/** A string says why the snapshot cannot be copied now. */
export function snapshotSource(
  namespace: string | undefined,
  name: string,
  view: Pick<View, 'of'>,
): CloneSource | string {
  const snapshot = view.of(snapshotResources.snapshots).get(keyOf(namespace, name));
  if (snapshot === undefined) return `VolumeSnapshot ${name} does not exist in namespace ${namespace}`;
  if (isDeleting(snapshot)) return `VolumeSnapshot ${name} is being deleted`;
  const content = contentOf(snapshot, view);
  if (content !== undefined && !isLocalContent(content))
    return `VolumeSnapshot ${name} has the driver ${content.spec?.driver}, expected ${localVolumeDriver}: use a StorageClass of that driver`;
  const record = content && cloneRecordOf(content);
  if (record === undefined || content?.status?.readyToUse !== true)
    return `VolumeSnapshot ${name} is not ready to use: ${content?.status?.error?.message ?? 'its status has the details'}`;
  const { nodeName, task } = record;
  return { nodeName, directory: task.directory, pauseSeconds: 0, sizeBytes: content.status.restoreSize ?? 0 };
}

export function cloneOf(
  from: CloneSource,
  directory: string,
  owner: TaskOwner,
): Pick<CloneRecord, 'nodeName' | 'task'> {
  if (from.isTaken)
    return { nodeName: from.nodeName, task: { kind: 'clone', directory, takes: from.directory, owner } };
  const source = { directory: from.directory, pauseSeconds: from.pauseSeconds };
  return {
    nodeName: from.nodeName,
    task: { kind: 'clone', directory, source, owner, ...given({ parts: from.parts, moments: from.moments }) },
  };
}

/** The directory that a running task reads. */
export function directoryReadBy(record: CloneRecord | undefined): string | undefined {
  return record?.task.kind === 'clone' && record.outcome === undefined ? record.task.source?.directory : undefined;
}

/** Why a running copy can no longer give the data of its source claim. */
export function lostSource(record: CloneRecord, source: ClaimedVolume | undefined): string | undefined {
  if (source === undefined) return 'the source claim was deleted during the copy';
  const { location, volume } = source;
  if (volumeAccess(volume).restore !== undefined) return 'a restore of the source claim began during the copy';
  return location.nodeName === record.nodeName && location.directory === directoryReadBy(record)
    ? undefined
    : `the source claim moved to node ${location.nodeName} during the copy`;
}

export function lostNode({ nodeName }: Pick<CloneRecord, 'nodeName'>, view: View): string | undefined {
  return view.of(resources.nodes).get(nodeName) === undefined
    ? `node ${nodeName}, which stores the data, was removed`
    : undefined;
}
