// Data without a recent backup on another disk is a problem, until its owner declares it disposable.
import { type BackupSchedule, nextBackupTime } from '../berth/v1/backup-schedule.ts';
import { targetLocation, targetWriteObstacle } from '../berth/v1/backup-target.ts';
import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import * as resources from '../resources.ts';
import { stackLabel } from '../stack/stack-names.ts';
import { holdsData, type NamedVolume, namedVolumes } from '../stack/volume-lookup.ts';
import { directoryCreatedAnnotation, localVolumeLocation } from '../storage/v1/local-volume.ts';
import { formatAge } from '../text/age.ts';
import { parseTime } from '../text/time.ts';
import { backupExcludeAnnotation, lastBackupOf } from '../volume/backup-annotations.ts';
import { isExcludedClaim } from '../volume/disposable-data.ts';
import { isWithin, lastHostBackupOf } from '../volume/host-directories.ts';
import { ownVolume, safeBackupsOf } from '../volume/safe-backups.ts';
import { type HealthProblem, healthProblem, type ListObjects } from './health-problem.ts';

const recentMs = 2 * 86_400_000;
/** The time that the next backup of a schedule gets to finish. */
const scheduleSlackMs = 12 * 3_600_000;
const namesShownMax = 5;

/**
 * One problem for each namespace. `list` has the claims that the user may see. `listAll` has the volumes, schedules and
 * targets of the whole cluster, so that a team gets the same verdict as an administrator.
 */
export function missingBackups(list: ListObjects, listAll: ListObjects, nowMs: number): readonly HealthProblem[] {
  const filled = new Set(
    listAll(resources.persistentVolumes)
      .filter((volume) => localVolumeLocation(volume) && volume.metadata.annotations?.[directoryCreatedAnnotation])
      .map(({ spec }) => spec?.claimRef?.uid),
  );
  const claims = list(resources.persistentVolumeClaims).filter((each) => filled.has(each.metadata.uid) && isKept(each));
  // Backups of 0.6.0 and restores have measured no disk, which only a directory can share with the data.
  const isRemote = listAll(resources.backupTargets).every(({ spec }) => targetLocation(spec.url)?.kind !== 'directory');
  return [...Map.groupBy(claims, ({ metadata }) => metadata.namespace ?? '')].flatMap(([namespace, own]) => {
    const schedules = listAll(resources.backupSchedules).filter(
      ({ metadata, spec }) => spec.suspend !== true && (spec.scope === 'Cluster' || metadata.namespace === namespace),
    );
    const isRecent = (time: string | undefined): boolean => time !== undefined && nowMs < dueMs(time, schedules);
    const lacking = namedVolumes(own)
      .filter(holdsData)
      .map((volume) => ({ volume, last: lastTime(volume), safe: safeTime(volume, isRemote) }))
      .filter(({ safe }) => !isRecent(safe));
    const [first] = lacking;
    if (first === undefined) return [];
    const names = lacking.map(({ volume }) => volume.shownName);
    const more = names.length > namesShownMax ? ` and ${names.length - namesShownMax} more` : '';
    const isOnSameDisk = isRecent(first.last) && safeBackupsOf(first.volume.claim) !== undefined;
    const age = first.safe === undefined ? '' : `: the last one is ${formatAge(first.safe, nowMs)} old`;
    const cause = isOnSameDisk ? ': the backups are on the same disk as the data' : age;
    const message = `the data of ${names.slice(0, namesShownMax).join(', ')}${more} has no recent backup on another disk${cause}`;
    const state = { namespace, isOnSameDisk, isScheduled: schedules.length > 0, claim: first.volume.claim };
    const problem = healthProblem('BackupMissing', { kind: 'Namespace', namespace, name: namespace }, message);
    return { ...problem, action: actionOf(state, listAll) };
  });
}

function isKept(claim: PersistentVolumeClaim): boolean {
  const { deletionTimestamp, ownerReferences = [] } = claim.metadata;
  const isEphemeral = ownerReferences.some(({ controller, kind }) => kind === 'Pod' && controller === true);
  return deletionTimestamp === undefined && !isEphemeral && !isExcludedClaim(claim);
}

function lastTime({ claim, isDirectory, storedName }: NamedVolume): string | undefined {
  return isDirectory ? lastHostBackupOf(claim, storedName) : lastBackupOf(claim)?.time;
}

function safeTime(volume: NamedVolume, isRemote: boolean): string | undefined {
  const times = safeBackupsOf(volume.claim);
  if (times === undefined) return isRemote ? lastTime(volume) : undefined;
  if (!volume.isDirectory) return times[ownVolume];
  const own = Object.entries(times).flatMap(([path, time]) => (isWithin(path, volume.storedName) ? time : []));
  return own.toSorted().at(-1);
}

function dueMs(time: string, schedules: readonly BackupSchedule[]): number {
  const startMs = parseTime(time) ?? 0;
  const next = schedules.flatMap((schedule) => nextBackupTime(schedule, startMs) ?? []);
  return Math.max(startMs + recentMs, next.length === 0 ? 0 : Math.min(...next) + scheduleSlackMs);
}

interface NamespaceState {
  readonly namespace: string;
  readonly isOnSameDisk: boolean;
  readonly isScheduled: boolean;
  /** One of the claims without a backup. */
  readonly claim: PersistentVolumeClaim;
}

/** Only the commands that are still needed. */
function actionOf({ claim, isOnSameDisk, isScheduled, namespace }: NamespaceState, listAll: ListObjects): string {
  const targets = listAll(resources.backupTargets);
  const usable = targets.filter((each) => targetWriteObstacle(each, '', namespace) === undefined);
  const readOnly = targets.find(({ spec }) => spec.readOnly === true)?.metadata.name;
  const isNew = isOnSameDisk || (usable.length === 0 && readOnly === undefined);
  const known = usable.some(({ metadata }) => metadata.name === 'default') ? 'default' : usable[0]?.metadata.name;
  const newName =
    targets.some(({ metadata }) => metadata.name === 'default') && known !== 'default' ? namespace : 'default';
  const name = isNew ? newName : (known ?? readOnly);
  const flag = (option: string): string => (name === 'default' ? '' : ` ${option} ${name}`);
  const where = `-n ${namespace}${flag('--target')}`;
  const setUp = isNew
    ? `An administrator runs "berth backup target set /mnt/backups --password-file backup.password${flag('--name')}", with a directory on another disk or an SFTP or S3 location. Then run`
    : known === undefined
      ? `An administrator runs "berth backup target enable${flag('--name')}", unless this cluster is a trial. Then run`
      : 'Run';
  const schedule = isScheduled ? '' : ` and "berth backup schedule nightly --cron @daily ${where}"`;
  const exclusion =
    claim.metadata.labels?.[stackLabel] === undefined
      ? `run "kubectl annotate pvc ${claim.metadata.name} -n ${namespace} ${backupExcludeAnnotation}=true"`
      : 'add "x-berth-backup: false" to its volume or to the top of the Compose file, and deploy';
  return `${setUp} "berth backup create ${where}"${schedule}. If the data is disposable, ${exclusion}.`;
}
