import {
  type AssignedTask,
  localVolumeLocation,
  type ResticTask,
  resources,
  type Stored,
  switchReason,
  volumeAccess,
} from '@berth/api';
import { type Restore, replacementDirectory, restoreSourceOf, restoreTaskOf } from '@berth/api/backup';
import type { BackupContext } from './backup-context.ts';
import { isSigned } from './backup-references.ts';
import { findTarget } from './opened-target.ts';

/** A node works only on the volume of the Restore's own claim, and only with data that a server signed for it. */
export function checkRestoreTask(
  restore: Stored<Restore>,
  { id, nodeName, task }: AssignedTask<ResticTask>,
  context: BackupContext,
): void {
  const { cache } = context.dependencies;
  const { namespace = '' } = restore.metadata;
  const { name = '' } = restore.status?.claims?.find((each) => restoreTaskOf(restore, each)?.id === id) ?? {};
  const claim = cache.of(resources.persistentVolumeClaims).get(`${namespace}/${name}`);
  const volume = cache.of(resources.persistentVolumes).get(claim?.spec?.volumeName ?? '');
  const source = restoreSourceOf(restore.spec.claims.find((each) => each.name === name)?.source);
  if (source === undefined || volume === undefined || volume.spec?.claimRef?.uid !== claim?.metadata.uid)
    throw new Error(`claim ${name} has no volume`);
  const location = localVolumeLocation(volume);
  const directory = 'directory' in task ? task.directory : '';
  const isOwn = location?.directory === directory && location.nodeName === nodeName;
  const isLost = location !== undefined && cache.of(resources.nodes).get(location.nodeName) === undefined;
  const isReplacement =
    directory === replacementDirectory(restore, volume.metadata.name) &&
    (task.kind === 'discard' || (task.kind !== 'commit' && (isLost || location?.nodeName === nodeName)));
  if (!isOwn && !isReplacement) throw new Error('the volume was moved meanwhile');
  if (task.kind === 'commit') {
    const access = volumeAccess(volume);
    const lock = switchReason(access);
    if (lock !== undefined) throw new Error(`the volume ${lock}`);
    if (restoreSourceOf(access.restore)?.id !== source.id) throw new Error('the volume is not locked for this restore');
  }
  // `localRestoreTask` checks the sources that have no signature.
  if (source.local !== undefined) return;
  // The other steps take only their host paths from the source.
  if (task.kind !== 'stage' && source.hostDirectories === undefined) return;
  const target = context.open(findTarget(cache, source.target), AbortSignal.abort());
  const namespaceUid = cache.of(resources.namespaces).get(namespace)?.metadata.uid ?? '';
  if (!isSigned(target, source, namespaceUid, name))
    throw new Error(
      'the source was not issued for this claim, or the target has another password now: run "berth backup restore" again',
    );
}
