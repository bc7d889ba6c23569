import { type Backup, isBackupFinished, isOnlyInconsistent } from '../berth/v1/backup.ts';
import { type BackupSchedule, nextBackupTime, targetUnusableCondition } from '../berth/v1/backup-schedule.ts';
import { hasUnwrittenObjects, isRestoreSwitched, type Restore } from '../berth/v1/restore.ts';
import { restoreCommandOf } from '../berth/v1/restore-objects.ts';
import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import type { ApiObject } from '../kind/api-object.ts';
import * as resources from '../resources.ts';
import { formatAge } from '../text/age.ts';
import { checkDnsSubdomain } from '../text/name-format.ts';
import { formatTime, parseTime } from '../text/time.ts';
import {
  backupExcludeAnnotation,
  lastBackupInconsistencyAnnotation,
  lastBackupOf,
  lastBackupPauseAnnotation,
  restoreErrorAnnotation,
} from '../volume/backup-annotations.ts';
import { type HealthProblem, healthProblem, type ListObjects, type ProblemSubject } from './health-problem.ts';

/** A backup takes time of its own, which matters with short intervals. */
const overdueMarginMs = 10 * 60_000;

export function backupProblems(list: ListObjects, nowMs: number): readonly HealthProblem[] {
  return [
    ...failedBackups(list(resources.backups)),
    ...list(resources.restores).flatMap(unfinishedRestore),
    ...list(resources.backupSchedules).flatMap(unusableTarget),
    ...list(resources.backupSchedules).flatMap((schedule) =>
      overdue(schedule, nowMs).map((each) => withSelection(each, schedule)),
    ),
    ...list(resources.persistentVolumeClaims).flatMap((claim) => {
      const error = claim.metadata.annotations?.[restoreErrorAnnotation];
      const subject = subjectOf('PersistentVolumeClaim', claim);
      return error === undefined ? [] : [healthProblem('VolumeRestoreFailed', subject, error)];
    }),
    ...list(resources.persistentVolumeClaims).flatMap(captureProblem),
  ];
}

/** Gives the first command of the action the scope and the target of the object. No other backup ends its problem. */
function withSelection(problem: HealthProblem, { metadata, spec }: Backup | BackupSchedule): HealthProblem {
  const namespace = ` -n ${metadata.namespace}`;
  const target = spec.target === 'default' ? '' : ` --target ${argument(spec.target, 'TARGET')}`;
  return {
    ...problem,
    action: problem.action.replace(namespace, (spec.scope === 'Cluster' ? '' : namespace) + target),
  };
}

/** Names the newest backup of the claim in the action, if it has one. */
export function withLastBackup(problem: HealthProblem, claim: PersistentVolumeClaim): HealthProblem {
  return { ...problem, action: problem.action.replace('BACKUP', argument(lastBackupOf(claim)?.name, 'BACKUP')) };
}

/** An administrator may paste the command, so a user's text gets into it only if it is a name. */
function argument(text: string | undefined, placeholder: string): string {
  return text && checkDnsSubdomain(text) === undefined ? text : placeholder;
}

function unfinishedRestore(restore: Restore): readonly HealthProblem[] {
  const { metadata, spec } = restore;
  if (spec.objects === undefined || !isRestoreSwitched(restore) || !hasUnwrittenObjects(restore)) return [];
  const message = `the restored volumes stay locked until "${restoreCommandOf(spec.objects, metadata.namespace ?? '')}" has written the objects`;
  return [healthProblem('RestoreUnfinished', subjectOf('Restore', restore), message)];
}

/** Reads the claim, because a team cannot see the Backups of the cluster. */
function captureProblem(claim: ApiObject): readonly HealthProblem[] {
  const annotations = claim.metadata.annotations ?? {};
  const { [lastBackupInconsistencyAnnotation]: reason, [lastBackupPauseAnnotation]: warning } = annotations;
  const last = lastBackupOf(claim);
  if (last === undefined || annotations[backupExcludeAnnotation] === 'true') return [];
  const subject = subjectOf('PersistentVolumeClaim', claim);
  const copy = `its copy in the backup ${last.name}`;
  if (reason !== undefined)
    return [healthProblem('BackupInconsistent', subject, `${copy} is not consistent: ${reason}`, last.time)];
  if (warning === undefined) return [];
  return [healthProblem('BackupPauseNearLimit', subject, `${copy} is consistent, but ${warning}`, last.time)];
}

/** Only the newest finished backup of the same content to the same target counts. */
function failedBackups(backups: readonly Backup[]): readonly HealthProblem[] {
  const finishedMs = ({ status }: Backup): number => parseTime(status?.finishedAt ?? '') ?? 0;
  const order = (a: Backup, b: Backup): number =>
    finishedMs(a) - finishedMs(b) || Number(a.metadata.resourceVersion) - Number(b.metadata.resourceVersion);
  const series = Map.groupBy(
    backups.filter(isBackupFinished).toSorted(order),
    ({ metadata, spec }) => `${metadata.namespace} ${spec.scope} ${spec.target}`,
  );
  return [...series.values()].flatMap((alike) =>
    alike.slice(-1).flatMap((newest) => {
      const { finishedAt, message, phase, warning } = newest.status ?? {};
      // Each claim reports its own inconsistent copy.
      const text = phase === 'Completed' || isOnlyInconsistent(newest.status) ? warning : (message ?? phase);
      return text === undefined
        ? []
        : [withSelection(healthProblem('BackupFailed', subjectOf('Backup', newest), text, finishedAt), newest)];
    }),
  );
}

/** Reads the schedule, because a team cannot see the targets. */
function unusableTarget(schedule: BackupSchedule): readonly HealthProblem[] {
  const found = schedule.status?.conditions?.find(({ type }) => type === targetUnusableCondition);
  if (found === undefined || schedule.spec.suspend === true) return [];
  const subject = subjectOf('BackupSchedule', schedule);
  return [healthProblem('BackupTargetUnusable', subject, found.message, found.lastTransitionTime)];
}

function overdue(schedule: BackupSchedule, nowMs: number): readonly HealthProblem[] {
  const last = schedule.status?.lastSuccessfulTime;
  const isSuspended = schedule.spec.suspend === true;
  // A restore creates a schedule suspended, which its user may have overlooked.
  if (isSuspended && last !== undefined) return [];
  const firstMs = nextBackupTime(schedule, parseTime(last ?? schedule.metadata.creationTimestamp ?? '') ?? nowMs);
  if (firstMs === undefined) {
    const message = `spec.schedule ${JSON.stringify(schedule.spec.schedule)} matches no date`;
    return [healthProblem('BackupOverdue', subjectOf('BackupSchedule', schedule), message)];
  }
  const secondMs = nextBackupTime(schedule, firstMs);
  if (secondMs === undefined || nowMs < secondMs + overdueMarginMs) return [];
  const isInconsistent = schedule.status?.conditions?.some(({ reason }) => reason === 'Inconsistent') === true;
  const [none, quality] = isInconsistent ? ['no consistent backup', 'consistent'] : ['no backup', 'complete'];
  const message =
    last === undefined
      ? `${none} has completed yet${isSuspended ? ', and spec.suspend is true' : ''}`
      : `the last ${quality} backup is ${formatAge(last, nowMs)} old`;
  return [healthProblem('BackupOverdue', subjectOf('BackupSchedule', schedule), message, formatTime(secondMs))];
}

function subjectOf(kind: string, { metadata: { name = '', namespace = '' } }: ApiObject): ProblemSubject {
  return { kind, namespace, name };
}
