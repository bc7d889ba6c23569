import {
  backupExcludeAnnotation,
  backupHookError,
  backupPauseAnnotation,
  backupPauseSecondsMax,
  hookTimeoutAnnotation,
  hookTimeoutSecondsMax,
  lastBackupAnnotation,
  lastBackupBytesAnnotation,
  lastBackupErrorAnnotation,
  lastBackupInconsistencyAnnotation,
  lastBackupPauseAnnotation,
  lastBackupTimeAnnotation,
  objectsWrittenAnnotation,
  postBackupPrefix,
  preBackupPrefix,
  recoveredAtAnnotation,
  restoredAnnotation,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoreIncompleteAnnotation,
  restoreOwnersAnnotation,
  restoreProgressAnnotation,
  restoringAnnotation,
} from '../volume/backup-annotations.ts';
import { excludedMountsAnnotation, parseExcludedMounts } from '../volume/disposable-data.ts';
import {
  hostDirectoriesAnnotation,
  lastHostBackupsAnnotation,
  parseHostDirectories,
} from '../volume/host-directories.ts';
import { safeBackupsAnnotation } from '../volume/safe-backups.ts';
import { type AnnotationRule, integer, kept, oneOf, state } from './annotation-rule.ts';

const claim = ['PersistentVolumeClaim'];
const volume = ['PersistentVolume'];
const byWriter = { onInvalid: 'refuse', setBy: 'writer' } as const;

/** Immutable, so that the permission to annotate a pod is not a permission to run commands in it. */
function hook(key: string, effect: string): AnnotationRule {
  const schema = { description: 'a command as a JSON list', validate: backupHookError };
  return { key, kinds: ['Pod'], schema, effect, ...byWriter, isImmutable: true };
}

export const backupRules: readonly AnnotationRule[] = [
  hook(
    preBackupPrefix,
    'Runs in the container [before a backup](../operations/backup-restore.md#consistent-databases) copies the volumes of the pod.',
  ),
  hook(postBackupPrefix, 'Runs in the container after the local copy, also if the backup fails or is interrupted.'),
  {
    key: hookTimeoutAnnotation,
    kinds: ['Pod'],
    schema: integer(1, hookTimeoutSecondsMax),
    effect: 'Limits the duration of each backup hook. The default is 300.',
    ...byWriter,
  },
  {
    key: backupPauseAnnotation,
    kinds: ['Pod', 'VolumeSnapshot'],
    schema: integer(0, backupPauseSecondsMax),
    effect:
      'Limits how long a backup [pauses the containers](volume-captures.md). The default is 5, and 0 never pauses.',
    ...byWriter,
  },
  {
    key: backupExcludeAnnotation,
    kinds: claim,
    schema: oneOf('true', 'false'),
    effect: 'The data of the claim is [disposable](host-directories.md#disposable-data), so backups leave it out.',
    ...byWriter,
  },
  {
    key: excludedMountsAnnotation,
    kinds: ['Deployment', 'StatefulSet', 'DaemonSet', 'Job', 'CronJob', 'Pod', ...claim],
    schema: {
      description: 'a JSON list of host paths and other sources',
      validate: (value) =>
        parseExcludedMounts(value) === undefined ? 'must be a JSON list of strings, such as ["/var/log"]' : undefined,
    },
    effect:
      'The data of these mounts is [disposable](host-directories.md#without-a-stack). On a claim, it applies to its pods.',
    ...byWriter,
  },
  {
    key: hostDirectoriesAnnotation,
    kinds: claim,
    schema: {
      description: 'a JSON list of absolute paths',
      validate: (value) =>
        parseHostDirectories(value) === undefined
          ? 'must be a JSON list of absolute, normalized paths outside /dev, /proc, /run and /sys, such as ["/srv/data"]'
          : undefined,
    },
    effect: 'These [directories and files of its node](host-directories.md) are backed up and restored with the claim.',
    ...byWriter,
  },
  kept(lastBackupAnnotation, claim, 'The name of the newest backup with its data.'),
  kept(lastBackupTimeAnnotation, claim, 'When that backup began.'),
  kept(lastBackupBytesAnnotation, claim, 'The size of its files in that backup.'),
  kept(lastHostBackupsAnnotation, claim, 'The host directories in that backup, each with its time.'),
  kept(
    safeBackupsAnnotation,
    claim,
    'When the newest backups on another disk began, for its volume and each host path.',
  ),
  kept(lastBackupInconsistencyAnnotation, claim, 'Why its copy in the newest backup is not consistent.'),
  kept(lastBackupPauseAnnotation, claim, 'The pause of the newest backup was near its limit.'),
  kept(lastBackupErrorAnnotation, claim, 'Why a later backup could not copy its data.'),
  state(restoreFromAnnotation, claim, 'The data in a backup that the claim waits for, signed by a server.'),
  state(restoreProgressAnnotation, claim, 'The progress of that restore.'),
  state(restoreErrorAnnotation, claim, 'Why the last restore failed.'),
  state(
    restoreIncompleteAnnotation,
    ['any kind'],
    'A restore has created the object, and completes it when it is repeated.',
  ),
  state(
    restoreOwnersAnnotation,
    ['any kind'],
    'Owners that a restore has yet to create. Their absence deletes nothing.',
  ),
  state(
    'berth.dev/restore-revisions',
    ['Deployment', 'StatefulSet', 'DaemonSet'],
    'Its controller waits until a restore has written its revisions.',
  ),
  state(objectsWrittenAnnotation, ['Restore'], 'With `true`, the Restore no longer waits for its objects.'),
  kept(restoringAnnotation, volume, 'No pod can mount the volume until it is filled from a backup.'),
  kept(restoredAnnotation, volume, 'Identifies the last completed restore.'),
  {
    ...state(recoveredAtAnnotation, ['BackupTarget'], 'Earlier backups [stay for 7 days](restores.md#what-changes).'),
    kept: 'unless-named',
  },
];
