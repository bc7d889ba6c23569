import { isFields, isShortListOf, isText, shortListLengthMax } from '../meta/json-annotation.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import { recordedState } from '../text/recorded-state.ts';
import { isLogRecovery, type LogRecovery } from '../wal/log-histories.ts';
import { type HostDirectoryCopy, isHostDirectoryCopy, lastHostBackupsAnnotation } from './host-directories.ts';
import { isPlacement, type VolumePlacement, volumePlacementAnnotation, volumePlacementOf } from './volume-placement.ts';

/** On a pod, followed by a container name. */
export const preBackupPrefix = 'pre-backup.berth.dev/';
export const postBackupPrefix = 'post-backup.berth.dev/';
export const hookTimeoutAnnotation = 'berth.dev/backup-hook-timeout-seconds';
export const backupPauseAnnotation = 'berth.dev/backup-pause-seconds';
/** True while a post hook or the end of a pause keeps failing, or a container is frozen beyond the limit of a pause. */
export const resumeFailedCondition = 'berth.dev/ResumeFailed';
/** The reason of that condition for a frozen container. */
export const frozenReason = 'Frozen';
/** On a claim. */
export const backupExcludeAnnotation = 'berth.dev/exclude-from-backup';
export const lastBackupAnnotation = 'berth.dev/last-backup';
export const lastBackupTimeAnnotation = 'berth.dev/last-backup-time';
export const lastBackupBytesAnnotation = 'berth.dev/last-backup-bytes';
export const lastBackupErrorAnnotation = 'berth.dev/last-backup-error';
export const lastBackupInconsistencyAnnotation = 'berth.dev/last-backup-inconsistency';
export const lastBackupPauseAnnotation = 'berth.dev/last-backup-pause-warning';
export const restoreFromAnnotation = 'berth.dev/restore-from';
export const restoreProgressAnnotation = 'berth.dev/restore-progress';
export const restoreErrorAnnotation = 'berth.dev/restore-error';
/** On an object that a restore has created but not completed: the UID of the original. */
export const restoreIncompleteAnnotation = 'berth.dev/restore-incomplete';
/** On such an object: the UIDs of the owners that the restore has yet to create, separated by commas. */
export const restoreOwnersAnnotation = 'berth.dev/restore-owners';
/** On a Restore with `spec.objects`: its client has written the objects. */
export const objectsWrittenAnnotation = 'berth.dev/objects-written';
/** On a volume: the `RestoreSource` that it is being filled from. No pod can mount it meanwhile. */
export const restoringAnnotation = 'berth.dev/restoring';
/** On a volume: the `id` of the last completed restore. */
export const restoredAnnotation = 'berth.dev/restored';

export const hookTimeoutSecondsMax = 3_600;
const hookTimeoutSecondsDefault = 300;
export const backupPauseSecondsMax = 60;
const backupPauseSecondsDefault = 5;

interface Annotated {
  readonly metadata: ObjectMeta;
}

/** The newest backup that contains the data of a claim. `time` is RFC 3339. */
export function lastBackupOf({ metadata }: Annotated): { readonly name: string; readonly time: string } | undefined {
  const { [lastBackupAnnotation]: name = '', [lastBackupTimeAnnotation]: time } = metadata.annotations ?? {};
  return time === undefined ? undefined : { name, time };
}

interface ClaimBackup {
  readonly name: string;
  readonly time: string;
  /** Without the host paths. */
  readonly bytes: number;
  readonly hostPaths: readonly string[];
  readonly inconsistency: string | undefined;
  readonly pauseWarning?: string | undefined;
}

/** The annotations that record a backup as the last one of a claim. Undefined removes an annotation. */
export function lastBackupAnnotations(backup: ClaimBackup): Readonly<Record<string, string | undefined>> {
  const { bytes, hostPaths, inconsistency, name, pauseWarning, time } = backup;
  return {
    [lastBackupAnnotation]: name,
    [lastBackupTimeAnnotation]: time,
    [lastBackupBytesAnnotation]: String(bytes),
    [lastHostBackupsAnnotation]:
      hostPaths.length === 0 ? undefined : JSON.stringify(Object.fromEntries(hostPaths.map((path) => [path, time]))),
    [lastBackupInconsistencyAnnotation]: inconsistency,
    [lastBackupPauseAnnotation]: pauseWarning,
    [lastBackupErrorAnnotation]: undefined,
  };
}

/** Removes the record of a backup that has been deleted. */
export function noLastBackup(): Readonly<Record<string, undefined>> {
  const keys = Object.keys(lastBackupAnnotations({ name: '', time: '', bytes: 0, hostPaths: [], inconsistency: '' }));
  return Object.fromEntries(keys.map((key) => [key, undefined]));
}

/** The commands that run in one container before and after its pod's volumes are copied. */
export interface BackupHook {
  readonly container: string;
  readonly pre: readonly string[] | undefined;
  readonly post: readonly string[] | undefined;
  readonly timeoutMs: number;
}

/** Ordered by container name. */
export function backupHooksOf({ metadata: { annotations = {} } }: Annotated): readonly BackupHook[] {
  const containers = Object.keys(annotations)
    .filter((key) => key.startsWith(preBackupPrefix) || key.startsWith(postBackupPrefix))
    .map((key) => key.slice(key.indexOf('/') + 1));
  const seconds = Number(annotations[hookTimeoutAnnotation]);
  const timeoutMs = 1_000 * (seconds >= 1 ? Math.min(seconds, hookTimeoutSecondsMax) : hookTimeoutSecondsDefault);
  return [...new Set(containers)].toSorted().map((container) => ({
    container,
    pre: recordedState(annotations[preBackupPrefix + container], isCommand),
    post: recordedState(annotations[postBackupPrefix + container], isCommand),
    timeoutMs,
  }));
}

/** How long a backup may pause pods that share volumes: the shortest time that any of them allows. */
export function backupPauseSecondsOf(pods: readonly Annotated[]): number {
  const allowed = pods.map(({ metadata }) => {
    const seconds = Number.parseInt(metadata.annotations?.[backupPauseAnnotation] ?? '', 10);
    return seconds >= 0 ? seconds : backupPauseSecondsDefault;
  });
  return pods.length === 0 ? backupPauseSecondsDefault : Math.min(backupPauseSecondsMax, ...allowed);
}

export function backupHookError(text: string): string | undefined {
  return recordedState(text, isCommand) === undefined
    ? `must be a command as a JSON list of strings, such as ["sh", "-c", "sync"], with at most ${shortListLengthMax} items`
    : undefined;
}

function isCommand(value: unknown): value is readonly string[] {
  return isShortListOf(value, isText) && value.length > 0;
}

/** What a user has to know before the copy of a claim is restored. */
export interface CopyCaveats {
  /** Why the copy is not consistent. */
  readonly inconsistency?: string;
  /** The other claims that the claim's pods mount, and whose data belongs in a backup. */
  readonly usedWith?: readonly string[];
}

/**
 * A VolumeSnapshot in the namespace of the Restore, or a tar archive that its client sends. With `isCopy`, `name` is the
 * namespace of a copy that refills this one, and has a snapshot for each claim and directory. `atMs` is the moment of a
 * rollback with `--at`.
 */
export type LocalSource =
  | { readonly kind: 'snapshot'; readonly name: string; readonly isCopy?: boolean; readonly atMs?: number }
  | { readonly kind: 'upload' };

function isLocalSource(value: unknown): value is LocalSource {
  return isFields(value) && (value['kind'] === 'upload' || (value['kind'] === 'snapshot' && isText(value['name'])));
}

/** The text of a source that is not a backup. It needs no signature, because it reaches only its own namespace. */
export function localRestoreSource(
  local: LocalSource,
  fields: Partial<RestoreSource> & Pick<RestoreSource, 'id' | 'replaces'>,
): string {
  const noBackup = { target: '', backup: '', backupUid: '', namespace: '', snapshot: '', directory: '', signature: '' };
  return JSON.stringify({ ...noBackup, bytes: 0, ...fields, local } satisfies RestoreSource);
}

/** The data in a backup that a claim is to be filled with. A server signs it for one claim, except for the caveats. */
export interface RestoreSource extends CopyCaveats {
  /** Present if the data is not in a backup. The fields of the backup and the signature are then empty. */
  readonly local?: LocalSource;
  /** Identifies this restore. */
  readonly id: string;
  readonly target: string;
  readonly backup: string;
  readonly backupUid: string;
  /** The namespace that was backed up. */
  readonly namespace: string;
  /** The ID of the restic snapshot, and the directory in it. */
  readonly snapshot: string;
  readonly directory: string;
  readonly bytes: number;
  /** The UID of the claim whose present data may be replaced. Empty for a new claim. */
  readonly replaces: string;
  readonly hostDirectories?: readonly HostDirectoryCopy[];
  /** Present with `hostDirectories`. Sources that were issued together have the same, and restore a directory once. */
  readonly groupId?: string;
  /** Present if PostgreSQL's archived log continues the backup. */
  readonly log?: LogRecovery;
  readonly signature: string;
  /** When the backup began. Absent for a copy in another namespace or under another name. It is not signed. */
  readonly backupTime?: string;
  /** The claims on whose node a new volume is created. This field and the next are not signed. */
  readonly placedWith?: readonly string[];
  /** What the pods of all these claims need of that node. */
  readonly needs?: Pick<VolumePlacement, 'requests' | 'requirements'>;
}

export function restoreSourceOf(text: string | undefined): RestoreSource | undefined {
  return recordedState(text, (value): value is RestoreSource => {
    const texts = [
      'id',
      'target',
      'backup',
      'backupUid',
      'namespace',
      'snapshot',
      'directory',
      'replaces',
      'signature',
    ];
    return (
      isFields(value) &&
      typeof value['bytes'] === 'number' &&
      texts.every((key) => typeof value[key] === 'string') &&
      ['backupTime', 'inconsistency'].every((key) => typeof (value[key] ?? '') === 'string') &&
      isShortListOf(value['hostDirectories'] ?? [], isHostDirectoryCopy) &&
      (value['local'] === undefined || isLocalSource(value['local'])) &&
      (value['log'] === undefined || isLogRecovery(value['log'])) &&
      isPlacement(value['needs'] ?? {}) &&
      ['usedWith', 'placedWith'].every((key) => isShortListOf(value[key] ?? [], isText))
    );
  });
}

/** Whether a claim waits for data from a backup. For a volume, use `volumeAccess`. */
export function awaitsRestore({ metadata: { annotations } }: Annotated): boolean {
  return (annotations?.[restoreFromAnnotation] ?? annotations?.[restoringAnnotation]) !== undefined;
}

/** Describes the binding, the node or the backups of a claim's present volume. */
const volumeState =
  /^(?:(?:pv|volume(?:\.beta)?)\.kubernetes\.io\/(?!storage-class$)|berth\.dev\/(?:last-backup|restore-|move-|failover-(?:from|force)))/;

/** The annotations for a claim that gets a new volume, possibly on other machines. */
export function withoutVolumeState(annotations: ObjectMeta['annotations'] = {}): Readonly<Record<string, string>> {
  const kept = Object.fromEntries(Object.entries(annotations).filter(([key]) => !volumeState.test(key)));
  const { node, ...placement } = volumePlacementOf({ metadata: { annotations } }) ?? {};
  return node === undefined ? kept : { ...kept, [volumePlacementAnnotation]: JSON.stringify(placement) };
}

/** On a BackupTarget: when the last epoch began. */
export const recoveredAtAnnotation = 'berth.dev/recovered-at';
/** For this long, schedules remove no backup from before that time. */
export const recoveryRetentionDays = 7;
