import { formatTime, resources } from '@berth/api';
import { type Backup, type BackupStatus, isBackupFinished } from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import type { Controller, Now, View } from '../controller.ts';
import { compareAge, objectKey } from '../object-key.ts';
import { statusWrites } from '../status-write.ts';
import { remainingDelayMs } from '../stored-time.ts';
import { freeSlots, targetQueueOf } from './backup-slots.ts';
import { finished, inState, volumesOf, withBackupCondition, withProgress, withVerification } from './backup-status.ts';
import { copiedVolumes, isUncopied, verifiedVolumes } from './volume-steps.ts';

/** A backup that leaders of an older version have started this often fails. */
const attemptsMax = 3;
/** A backup of the cluster stores what it has at this interval, while it waits for slow namespaces. */
const interimIntervalMs = 120_000;
const recheckMs = 5_000;

/** Decides when a backup and each of its volumes proceed. Nodes and the leader derive their tasks from the status. */
export const backupController: Controller = {
  name: 'backup',
  watches: [{ resource: resources.backups.resource, keys: (_object, view) => activeBackups(view).map(objectKey) }],
  reconcile(view, key, now) {
    const backup = view.of(resources.backups).get(key);
    if (backup === undefined || isBackupFinished(backup)) return { writes: [] };
    const status = nextStatus(view, backup, now);
    const writes = status === undefined ? [] : statusWrites(resources.backups, backup, withProgress(status));
    return { writes, requeueAfterMs: recheckMs };
  },
};

/** Whether later backups of the same content wait for this one. */
export function blocksSuccessors(backup: Backup): boolean {
  const { batches: { waitingNamespaces = 0 } = {}, interimAt } = backup.status ?? {};
  return (
    !isBackupFinished(backup) && (backup.spec.scope !== 'Cluster' || interimAt === undefined || waitingNamespaces > 0)
  );
}

function isRunning({ status }: Backup): boolean {
  return status?.phase === 'Running';
}

/** The running backups, and those that are next in their target for their namespace or for the cluster. Oldest first. */
function activeBackups(view: View): readonly Backup[] {
  const unfinished = view
    .of(resources.backups)
    .list()
    .filter((each) => !isBackupFinished(each))
    .toSorted(compareAge);
  const queues = Map.groupBy(
    unfinished.filter(blocksSuccessors),
    (each) => `${each.spec.scope} ${each.metadata.namespace} ${targetQueueOf(view, each)}`,
  );
  const next = new Set([...queues.values()].filter((queue) => !queue.some(isRunning)).map(([first]) => first));
  return unfinished.filter((each) => isRunning(each) || next.has(each));
}

function activeInTarget(view: View, backup: Backup): readonly Backup[] {
  return activeBackups(view).filter((each) => targetQueueOf(view, each) === targetQueueOf(view, backup));
}

/** Undefined while the backup waits for its turn or for a task of the leader. */
function nextStatus(view: View, backup: Backup, now: Now): BackupStatus | undefined {
  const { status = {} } = backup;
  if (!isRunning(backup)) return mayStart(view, backup, now) ? started(status, now) : undefined;
  // Leaders of older versions record no steps.
  if (status.step === undefined) return started(status, now);
  if (status.step === 'Copying') return whileCopying(view, backup, now);
  return status.step === 'VerifyingVolumes' ? whileVerifying(backup, now) : undefined;
}

/** Backups of the cluster need no slot, so that no namespace can delay them. */
function mayStart(view: View, backup: Backup, now: Now): boolean {
  const { metadata, spec } = backup;
  const alike = activeInTarget(view, backup).filter((each) => each.spec.scope === spec.scope);
  const startTimes = alike.filter(isRunning).map(({ status }) => status?.startedAt);
  return alike
    .filter((each) => !isRunning(each))
    .slice(0, spec.scope === 'Cluster' ? 1 : freeSlots(startTimes, now))
    .some((each) => each.metadata.uid === metadata.uid);
}

function started({ attempts = 0 }: BackupStatus, { wallMs }: Now): BackupStatus {
  const status = { phase: 'Running', step: 'Opening', attempts: attempts + 1, startedAt: formatTime(wallMs) } as const;
  return attempts < attemptsMax
    ? withBackupCondition(status, 'Complete', ['False', 'Running', 'the backup is running'], wallMs)
    : finished(
        { ...status, message: `the backup was interrupted ${attemptsMax} times by a change of the leader` },
        wallMs,
      );
}

function whileCopying(view: View, backup: Backup, now: Now): BackupStatus {
  const others = activeInTarget(view, backup).filter(
    (each) => isRunning(each) && each.metadata.uid !== backup.metadata.uid,
  );
  const status = { ...backup.status, volumes: copiedVolumes(view, backup, others, now) };
  if (status.storesInterim === true) return status;
  const { waitingClaims = 0 } = status.batches ?? {};
  if (!status.volumes.some(isUncopied))
    return waitingClaims > 0 ? { ...status, storesInterim: true } : { ...status, step: 'Storing' };
  const isDue =
    remainingDelayMs(parseTime(status.interimAt ?? status.startedAt ?? '') ?? 0, interimIntervalMs, now) === 0;
  const isStateStored = status.conditions?.some(({ reason }) => reason === 'Interim') === true;
  const hasMore = !isStateStored || status.volumes.some(inState('Copied')) || waitingClaims > 0;
  return backup.spec.scope === 'Cluster' && isDue && hasMore ? { ...status, storesInterim: true } : status;
}

function whileVerifying(backup: Backup, now: Now): BackupStatus {
  const status = { ...backup.status, volumes: verifiedVolumes(volumesOf(backup)) };
  if (status.volumes.some(inState('Verifying'))) return status;
  const failed = status.volumes.find(inState('VerificationFailed'));
  if (failed === undefined && (status.batches?.unverifiedClaims ?? 0) > 0)
    return { ...status, step: 'VerifyingObjects' };
  const failure = failed && `claim ${failed.namespace}/${failed.claim}: ${failed.message}`;
  return { ...withVerification(status, failure, now.wallMs), step: 'Expiring' };
}
