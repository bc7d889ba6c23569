import { formatTime, given, unreachable } from '@berth/api';
import type { Backup, BackupBatches, BackupStatus, BackupVolume } from '@berth/api/backup';
import { firstProblems } from './backup-batches.ts';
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
import { isUncopied } from './volume-steps.ts';

type TargetWork =
  /** Checks the target and saves the objects. The result has the volumes to copy. */
  | { readonly kind: 'open' }
  /** Checks or creates the repository of a namespace. */
  | { readonly kind: 'prepare'; readonly namespace: string }
  /** Writes the backup to the catalog. The result has the volumes that are now `Stored` or `Failed`, and the next batch. */
  | { readonly kind: 'interim' | 'store' }
  /** Reads the objects from the target. The result has the next batch to verify. */
  | { readonly kind: 'verify' }
  /** Applies the retention of the backup's schedule. */
  | { readonly kind: 'expire' };

/** What the leader does with the target of a Backup. Each task can be repeated, so a new leader starts it again. */
export type TargetTask = TargetWork & { readonly id: string };

export interface TargetResult {
  readonly error?: string;
  readonly volumes?: readonly BackupVolume[];
  readonly batches?: BackupBatches;
  /** What is now in the catalog. It is absent if no volume of a namespace's backup could be stored. */
  readonly stored?: string;
  /** The backup lacks a loaded image of a workload. `stored` names it. */
  readonly lacksImages?: boolean;
  /** The backup lacks writable mounts that nobody has excluded. `stored` names them. */
  readonly lacksMounts?: boolean;
  /** Says that the namespace has more backups than its target allows. */
  readonly warning?: string;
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
  const { batches, error } = result;
  const byUid = new Map([...volumesOf(backup), ...(result.volumes ?? [])].map((each) => [each.claimUid, each]));
  // From then on, only the target keeps the tables of the servers.
  const isStored = task.kind === 'store' || task.kind === 'verify';
  const known = [...byUid.values()].map((each) => (isStored ? given({ ...each, servers: undefined }) : each));
  const status = { ...backup.status, ...(batches && { batches }), volumes: known };
  switch (task.kind) {
    case 'open':
      return error === undefined ? { ...status, step: 'Copying' } : finished({ ...status, message: error }, nowMs);
    case 'prepare': {
      const state = error === undefined ? 'Prepared' : 'Failed';
      const isOwn = (each: BackupVolume): boolean => each.namespace === task.namespace && each.state === 'Preparing';
      return { ...status, volumes: status.volumes.map((each) => (isOwn(each) ? withState(each, state, error) : each)) };
    }
    case 'interim':
      return afterInterim(status, result, nowMs);
    case 'store': {
      const next = afterStoring({ ...backup, status }, result, nowMs);
      return batches === undefined ? next : { ...next, volumes: firstProblems(status.volumes) };
    }
    case 'verify': {
      const volumes =
        batches === undefined
          ? status.volumes
          : [...status.volumes.filter(inState('Failed')), ...(result.volumes ?? [])];
      // A backup that cannot be read must not displace an earlier one, so nothing expires.
      return error === undefined
        ? { ...status, volumes, step: 'VerifyingVolumes' }
        : finished(withVerification(status, `the objects: ${error}`, nowMs), nowMs);
    }
    case 'expire': {
      const warning = error === undefined ? result.warning : `expired backups could not be removed: ${error}`;
      return finished(warning === undefined ? status : { warning, ...status }, nowMs);
    }
    default:
      return unreachable(task);
  }
}

function afterInterim(status: BackupStatus, result: TargetResult, nowMs: number): BackupStatus {
  const { storesInterim: _storesInterim, volumes: listed = [], ...rest } = status;
  // Only results that the target has may leave the status.
  const recorded = new Set(result.batches && result.volumes?.filter(inState('Stored', 'Failed')));
  const next = { ...rest, volumes: listed.filter((each) => !recorded.has(each)), interimAt: formatTime(nowMs) };
  if (result.error === undefined)
    return withBackupCondition(next, 'Stored', ['False', 'Interim', `${result.stored} so far`], nowMs);
  // No further batch can begin without the target, so the backup ends with what it has.
  const step = listed.some(isUncopied) ? 'Copying' : 'Storing';
  return withBackupCondition({ ...next, step }, 'Stored', ['False', 'InterimFailed', result.error], nowMs);
}

function afterStoring(backup: Backup, result: TargetResult, nowMs: number): BackupStatus {
  const { error, lacksImages, lacksMounts, stored } = result;
  const message = [failureText(volumesOf(backup)), error ?? stored].filter(Boolean).join('; ');
  // The retention also runs after a failure, which makes room on a full target once the schedule keeps less.
  const status = { ...backup.status, message, step: 'Expiring' } as const;
  if (stored === undefined) return withBackupCondition(status, 'Stored', ['False', 'Failed', message], nowMs);
  const lack = lacksImages ? 'ImagesMissing' : lacksMounts ? 'MountsMissing' : 'Stored';
  const reason = volumesOf(backup).some(inState('Failed')) ? 'VolumesMissing' : lack;
  const next = withConsistency(withBackupCondition(status, 'Stored', ['True', reason, stored], nowMs), nowMs);
  return backup.spec.verify === true ? { ...next, step: 'VerifyingObjects' } : next;
}
