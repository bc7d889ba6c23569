import { type Backup, type BackupSchedule, type StoredBackup, storedBackupNote } from '@berth/api/backup';
import { storedBackupPhase } from '@berth/api/internal';
import type { Condition } from './health.ts';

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
