import { type Backup, type BackupStatus, type BackupVolume, formatTime, unreachable } from '@berth/api';
import {
  failureText,
  finished,
  inState,
  stepOf,
  volumesOf,
  withBackupCondition,
  withConsistency,
  withProgress,
  withState,
  withVerification,
} from './backup-status.ts';

type TargetWork =
  /** Checks the target and saves the objects. The result has the volumes to copy. */
  | { readonly kind: 'open' }
  /** Checks or creates the repository of a namespace. */
  | { readonly kind: 'prepare'; readonly namespace: string }
  /** Writes the backup to the catalog. The result has the volumes that are now `Stored` or `Failed`. */
  | { readonly kind: 'interim' | 'store' }
  /** Reads the objects from the target. */
  | { readonly kind: 'verify' }
  /** Applies the retention of the backup's schedule. */
  | { readonly kind: 'expire' };

/** What the leader does with the target of a Backup. Each task can be repeated, so a new leader starts it again. */
export type TargetTask = TargetWork & { readonly id: string };

export interface TargetResult {
  readonly error?: string;
  readonly volumes?: readonly BackupVolume[];
  /** What is now in the catalog. It is absent if no volume of a namespace's backup could be stored. */
  readonly stored?: string;
}

export function targetTasks(backup: Backup): readonly TargetTask[] {
  const step = stepOf(backup);
  if (step === undefined) return [];
  const preparing = new Set(volumesOf(backup).flatMap((each) => (each.state === 'Preparing' ? each.namespace : [])));
  const work: Readonly<Record<typeof step, readonly TargetWork[]>> = {
    Opening: [{ kind: 'open' }],
    Copying: [
      ...[...preparing].map((namespace) => ({ kind: 'prepare', namespace }) as const),
      ...(backup.status?.storesInterim === true ? [{ kind: 'interim' } as const] : []),
    ],
    Storing: [{ kind: 'store' }],
    VerifyingObjects: [{ kind: 'verify' }],
    VerifyingVolumes: [],
    Expiring: [{ kind: 'expire' }],
  };
  const attempt = [backup.metadata.uid, backup.status?.attempts];
  return work[step].map((each) => ({ ...each, id: [...attempt, ...Object.values(each)].join('-') }));
}

/** Undefined if the backup no longer has the task. */
export function withTargetResult(backup: Backup, id: string, result: TargetResult, nowMs: number): Backup | undefined {
  const task = targetTasks(backup).find((each) => each.id === id);
  return task && { ...backup, status: withProgress(statusAfter(backup, task, result, nowMs)) };
}

function statusAfter(backup: Backup, task: TargetTask, result: TargetResult, nowMs: number): BackupStatus {
  const { error } = result;
  const byUid = new Map([...volumesOf(backup), ...(result.volumes ?? [])].map((each) => [each.claimUid, each]));
  const status = { ...backup.status, volumes: [...byUid.values()] };
  switch (task.kind) {
    case 'open':
      return error === undefined ? { ...status, step: 'Copying' } : finished({ ...status, message: error }, nowMs);
    case 'prepare': {
      const state = error === undefined ? 'Prepared' : 'Failed';
      const isOwn = (each: BackupVolume): boolean => each.namespace === task.namespace && each.state === 'Preparing';
      return { ...status, volumes: status.volumes.map((each) => (isOwn(each) ? withState(each, state, error) : each)) };
    }
    case 'interim': {
      const { storesInterim: _storesInterim, ...rest } = { ...status, interimAt: formatTime(nowMs) };
      const reason = error === undefined ? 'Interim' : 'InterimFailed';
      return withBackupCondition(rest, 'Stored', ['False', reason, error ?? `${result.stored} so far`], nowMs);
    }
    case 'store':
      return afterStoring({ ...backup, status }, result, nowMs);
    case 'verify':
      // A backup that cannot be read must not displace an earlier one, so nothing expires.
      return error === undefined
        ? { ...status, step: 'VerifyingVolumes' }
        : finished(withVerification(status, `the objects: ${error}`, nowMs), nowMs);
    case 'expire': {
      const warning = `expired backups could not be removed: ${error}`;
      return finished(error === undefined ? status : { warning, ...status }, nowMs);
    }
    default:
      return unreachable(task);
  }
}

function afterStoring(backup: Backup, { error, stored }: TargetResult, nowMs: number): BackupStatus {
  const message = [failureText(volumesOf(backup)), error ?? stored].filter(Boolean).join('; ');
  // The retention also runs after a failure, which makes room on a full target once the schedule keeps less.
  const status = { ...backup.status, message, step: 'Expiring' } as const;
  if (stored === undefined) return withBackupCondition(status, 'Stored', ['False', 'Failed', message], nowMs);
  const reason = volumesOf(backup).some(inState('Failed')) ? 'VolumesMissing' : 'Stored';
  const next = withConsistency(withBackupCondition(status, 'Stored', ['True', reason, stored], nowMs), nowMs);
  return backup.spec.verify === true ? { ...next, step: 'VerifyingObjects' } : next;
}
