import type { PersistentVolumeClaim } from '@berth/api';
import {
  type Backup,
  type BackupSchedule,
  hasBackupName,
  type Restore,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoreProgressAnnotation,
  restoreSourceOf,
  type StoredBackup,
  storedBackupNote,
  storedBackupPhase,
} from '@berth/api/backup';
import type { Condition } from './health.ts';
import { agoText } from './volume-backup.ts';

/** A backup in a target, or a Backup object that has not stored one. */
export interface BackupRow extends Condition {
  readonly name: string;
  readonly namespace: string;
  readonly isOfCluster: boolean;
  readonly time: string;
  readonly stored: StoredBackup | undefined;
  readonly note: string;
}

const phases: Readonly<Record<string, Condition>> = {
  Running: { health: 'waiting', label: 'Running' },
  Completed: { health: 'good', label: 'Completed' },
  PartiallyFailed: { health: 'bad', label: 'Partially failed' },
  Failed: { health: 'bad', label: 'Failed' },
};

/** The newest first. `stored` is undefined while the content of the target is not known. */
export function backupRows(
  stored: readonly StoredBackup[] | undefined,
  objects: readonly Backup[],
): readonly BackupRow[] {
  const byKey = new Map(objects.map((object) => [`${object.metadata.namespace}/${object.metadata.name}`, object]));
  const rows = (stored ?? []).map((entry): BackupRow => {
    const { name, namespace, scope, time } = entry;
    const { status = {} } = byKey.get(`${namespace}/${name}`) ?? {};
    const note = storedBackupNote(entry, status);
    byKey.delete(`${namespace}/${name}`);
    const phase = storedBackupPhase(entry, status);
    const condition = phases[phase] as Condition;
    return {
      ...(phase === 'Completed' && note !== undefined ? { ...condition, health: 'waiting' } : condition),
      ...{ name, namespace, time, isOfCluster: scope === 'Cluster', stored: entry },
      note: note ?? (status.verifiedAt === undefined ? '' : `verified at ${status.verifiedAt}`),
    };
  });
  for (const { metadata, spec, status = {} } of byKey.values()) {
    const { creationTimestamp = '', name = '', namespace = '' } = metadata;
    const isGone = stored !== undefined && (status.phase === 'Completed' || status.phase === 'PartiallyFailed');
    rows.push({
      ...(isGone
        ? { health: 'bad', label: 'Missing' }
        : (phases[status.phase ?? ''] ?? { health: 'waiting', label: 'Waiting' })),
      ...{ name, namespace, isOfCluster: spec.scope === 'Cluster', stored: undefined },
      time: status.startedAt ?? creationTimestamp,
      note: isGone ? 'it is not in the target' : (status.progress ?? status.message ?? ''),
    });
  }
  return rows.sort((a, b) => b.time.localeCompare(a.time));
}

/** The active schedules whose backups include the claims of a namespace. */
export function schedulesFor<T extends BackupSchedule>(
  schedules: readonly T[],
  namespace: string | undefined,
): readonly T[] {
  return schedules.filter(
    ({ metadata, spec }) => spec.suspend !== true && (spec.scope === 'Cluster' || metadata.namespace === namespace),
  );
}

export interface BackupChoice {
  /** Undefined while the user has chosen none. */
  readonly backup?: string | undefined;
  /** Undefined for the last backup of a claim, which records only its name and `time`. */
  readonly target?: string | undefined;
  readonly time?: string | undefined;
}

/** The chosen backup among those of all targets. It is never replaced by another one. */
export function chosenBackup(
  all: readonly StoredBackup[],
  { backup, target, time }: BackupChoice,
): StoredBackup | undefined {
  const named = all.filter((each) => hasBackupName(each, backup) && each.target === (target ?? each.target));
  if (named.length <= 1 || time === undefined) return named[0];
  return named.find((each) => Date.parse(each.time) === Date.parse(time));
}

/** The progress or the result of a claim's last restore. `wasRestoring`: the page has seen one in progress. */
export function restoreState(
  { metadata, spec }: PersistentVolumeClaim,
  restores: readonly Restore[],
  { nowMs, wasRestoring }: { readonly nowMs: number; readonly wasRestoring: boolean },
): (Condition & { readonly note: string }) | undefined {
  const {
    [restoreErrorAnnotation]: error,
    [restoreFromAnnotation]: source,
    [restoreProgressAnnotation]: progress = 'starting',
  } = metadata.annotations ?? {};
  if (error !== undefined) return { health: 'bad', label: 'Restore failed', note: error };
  if (source !== undefined)
    return spec?.volumeName === undefined
      ? { health: 'waiting', label: 'Waits for a service', note: 'it is filled when a service mounts it' }
      : { health: 'waiting', label: 'Restoring', note: progress };
  const sourceIn = (restore: Restore) =>
    restore.spec.claims.map((each) => restoreSourceOf(each.source)).find((each) => each?.replaces === metadata.uid);
  const last = restores
    .filter((each) => sourceIn(each) !== undefined)
    .toSorted((a, b) => (a.metadata.creationTimestamp ?? '').localeCompare(b.metadata.creationTimestamp ?? ''))
    .at(-1);
  if (last === undefined) return wasRestoring ? { health: 'good', label: 'Restored', note: '' } : undefined;
  const { finishedAt = '', message = 'starting', phase } = last.status ?? {};
  if (phase === 'Failed') return { health: 'bad', label: 'Restore failed', note: message };
  if (phase !== 'Completed') return { health: 'waiting', label: 'Restoring', note: message };
  const { backup, local } = sourceIn(last) ?? {};
  return { health: 'good', label: `Restored ${agoText(finishedAt, nowMs)}`, note: local ? '' : `from ${backup}` };
}
