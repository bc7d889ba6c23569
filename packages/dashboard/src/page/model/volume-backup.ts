import {
  formatDuration,
  isStandbyOlderThanRestore,
  type PersistentVolumeClaim,
  standbyCondition,
  standbyRequestOf,
  standbyTimeMs,
} from '@berth/api';
import {
  backupExcludeAnnotation,
  hostDirectoriesOf,
  isPinClaim,
  lastBackupBytesAnnotation,
  lastBackupErrorAnnotation,
  lastBackupInconsistencyAnnotation,
  lastBackupOf,
  lastHostBackupOf,
  restoreFromAnnotation,
  restoreSourceOf,
} from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import { counted } from '@berth/scenario';
import type { Condition } from './health.ts';

/** The backup state of a claim. Its `label` is a short text such as `3h ago` or `No backup`. */
export interface VolumeBackup extends Condition {
  /** `none`: it needs a backup and has none. `failed`: the last attempt failed. `skipped`: backups leave it out. */
  readonly state: 'stored' | 'none' | 'failed' | 'skipped';
  /** The newest backup with the claim's data. `bytes` is unknown for backups of earlier releases. */
  readonly last: { readonly name: string; readonly time: string; readonly bytes: number | undefined } | undefined;
  /** Why the last attempt failed or was not consistent, or why backups leave the claim out. */
  readonly reason: string | undefined;
}

/** Reads only the claim: the servers record the result of each backup in its annotations. */
export function volumeBackup(claim: PersistentVolumeClaim, nowMs: number): VolumeBackup {
  const { [lastBackupBytesAnnotation]: size = '', [lastBackupErrorAnnotation]: error } =
    claim.metadata.annotations ?? {};
  const isWhole = hostDirectoriesOf(claim).every((path) => lastHostBackupOf(claim, path) !== undefined);
  const named = isWhole || !isPinClaim(claim) ? lastBackupOf(claim) : undefined;
  const last = named && { ...named, bytes: /^\d+$/.test(size) && !isPinClaim(claim) ? Number(size) : undefined };
  if (isUnfilled(claim)) return { state: 'none', health: 'bad', label: 'Not filled yet', last, reason: unfilled };
  const skipped = skipReason(claim);
  if (skipped !== undefined) return { state: 'skipped', health: 'ended', last, ...skipped };
  const age = last && agoText(last.time, nowMs);
  if (error !== undefined) {
    const label = age === undefined ? 'Failed, no backup' : `Failed, last ${age}`;
    return { state: 'failed', health: 'bad', label, last, reason: error };
  }
  const reason = claim.metadata.annotations?.[lastBackupInconsistencyAnnotation];
  if (age !== undefined && reason !== undefined)
    return { state: 'stored', health: 'waiting', label: `Inconsistent, ${age}`, last, reason };
  return age === undefined
    ? { state: 'none', health: 'bad', label: 'No backup', last, reason: undefined }
    : { state: 'stored', health: 'good', label: age, last, reason: undefined };
}

const unfilled = 'Backups are incomplete until a service mounts it, or you delete it.';

/** A new claim gets the data of a backup with its first pod. */
function isUnfilled({ metadata: { annotations = {} }, spec }: PersistentVolumeClaim): boolean {
  const isCovered = annotations[backupExcludeAnnotation] !== 'true';
  const source = restoreSourceOf(annotations[restoreFromAnnotation]);
  return isCovered && spec?.volumeName === undefined && source !== undefined && source.local === undefined;
}

/** Such as `3 of 4 claims backed up, 1 failing`. */
export function backupHeading(claims: readonly PersistentVolumeClaim[], nowMs: number): string {
  const states = claims.map((claim) => volumeBackup(claim, nowMs)).filter(({ state }) => state !== 'skipped');
  if (states.length === 0) return 'Backups';
  const saved = states.filter(({ last }) => last !== undefined).length;
  const failed = states.filter(({ state }) => state === 'failed').length;
  return `${saved} of ${counted(states.length, 'claim')} backed up${failed === 0 ? '' : `, ${failed} failing`}`;
}

function skipReason(claim: PersistentVolumeClaim): { label: string; reason: string } | undefined {
  const { metadata, spec } = claim;
  if (isPinClaim(claim) && hostDirectoriesOf(claim).length === 0)
    return {
      label: 'No data',
      reason: 'The claim only keeps a service on its node. Backups leave out its bind mounts.',
    };
  if (metadata.annotations?.[backupExcludeAnnotation] === 'true')
    return { label: 'Excluded', reason: `The claim has the annotation ${backupExcludeAnnotation}.` };
  if (metadata.ownerReferences?.some(({ controller, kind }) => kind === 'Pod' && controller === true))
    return { label: 'Ephemeral', reason: 'The volume is deleted with its pod.' };
  return spec?.volumeName === undefined ? { label: 'No data yet', reason: 'The claim has no volume.' } : undefined;
}

/** The standby copy of a claim; undefined if it asks for none. A copy is stale at twice its interval. */
export function standbyCopy(
  claim: PersistentVolumeClaim,
  nowMs: number,
): (Condition & { readonly message: string }) | undefined {
  const request = standbyRequestOf(claim);
  if (request === undefined) return undefined;
  const { message = '', reason } = claim.status?.conditions?.find(({ type }) => type === standbyCondition) ?? {};
  const copyMs = standbyTimeMs(claim);
  if (copyMs === undefined)
    return { health: reason === 'Unavailable' ? 'bad' : 'waiting', label: 'No copy yet', message };
  if (isStandbyOlderThanRestore(claim)) return { health: 'bad', label: 'Older than the restore', message };
  const age = `${formatDuration(Math.max(0, nowMs - copyMs))} old`;
  if (nowMs - copyMs > 2_000 * request.intervalSeconds) return { health: 'bad', label: `Stale, ${age}`, message };
  return reason === 'FilesChanged'
    ? { health: 'waiting', label: `Inconsistent, ${age}`, message }
    : { health: 'good', label: age, message };
}

/** `3h ago`. The browser's clock may be behind the server's, so a future time counts as now. */
export function agoText(time: string, nowMs: number): string {
  const timeMs = parseTime(time);
  return timeMs === undefined ? 'at an unknown time' : `${formatDuration(Math.max(0, nowMs - timeMs))} ago`;
}
