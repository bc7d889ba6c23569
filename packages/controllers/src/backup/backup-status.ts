import { formatTime, given } from '@berth/api';
import type { Backup, BackupStatus, BackupVolume } from '@berth/api/backup';
import { findCondition, withCondition } from '../conditions.ts';

/** A message names this many volumes and counts the others. */
const volumesShownMax = 5;

/** Leaves out volumes that the backup does not cover, because a role may allow a team to write the status. */
export function volumesOf({ metadata, spec, status }: Backup): readonly BackupVolume[] {
  return (status?.volumes ?? []).filter(
    ({ namespace }) => spec.scope === 'Cluster' || namespace === metadata.namespace,
  );
}

export function inState(...states: readonly BackupVolume['state'][]): (volume: BackupVolume) => boolean {
  return ({ state }) => states.includes(state);
}

export function isInProgress(volume: BackupVolume): boolean {
  return inState('Preparing', 'Prepared', 'Copying', 'Uploaded')(volume);
}

/** Replaces the message too. */
export function withState(volume: BackupVolume, state: BackupVolume['state'], message?: string): BackupVolume {
  return given({ ...volume, state, message });
}

/** Undefined unless the backup is running. */
export function stepOf({ status }: Backup): BackupStatus['step'] {
  return status?.phase === 'Running' ? status.step : undefined;
}

/** The namespaces to whose repositories these backups are writing. */
export function namespacesInProgress(backups: readonly Backup[]): ReadonlySet<string> {
  const volumes = backups.filter((backup) => stepOf(backup) === 'Copying').flatMap(volumesOf);
  return new Set(volumes.filter(isInProgress).map(({ namespace }) => namespace));
}

export function withBackupCondition(
  status: BackupStatus,
  type: 'Complete' | 'Consistent' | 'Stored' | 'Verified',
  [value, reason, message]: readonly ['False' | 'True' | 'Unknown', string, string],
  nowMs: number,
): BackupStatus {
  const next = { type, status: value, reason, message, lastTransitionTime: formatTime(nowMs) };
  return { ...status, conditions: withCondition(status.conditions, next) };
}

/** `failure` names the first part that could not be restored, and the cause. */
export function withVerification(status: BackupStatus, failure: string | undefined, nowMs: number): BackupStatus {
  const { verifiedAt: _verifiedAt, warning: _warning, ...rest } = status;
  if (failure === undefined) {
    const passed = ['True', 'Verified', 'everything that is stored was restored and compared'] as const;
    return withBackupCondition({ ...rest, verifiedAt: formatTime(nowMs) }, 'Verified', passed, nowMs);
  }
  const warning = `the verification failed for ${failure}`;
  return withBackupCondition({ ...rest, warning }, 'Verified', ['False', 'VerificationFailed', warning], nowMs);
}

export function withConsistency(status: BackupStatus, nowMs: number): BackupStatus {
  const doubtful = (status.volumes ?? []).filter(inState('Stored')).filter((each) => each.consistency !== 'Consistent');
  if (doubtful.length === 0)
    return withBackupCondition(status, 'Consistent', ['True', 'Consistent', 'each copy shows one instant'], nowMs);
  const message = listed(doubtful, (volume) =>
    volume.consistency === 'Inconsistent'
      ? `the copy of ${dataTitle(volume)} is not consistent: ${volume.inconsistency}`
      : `the agent of node ${volume.node} is too old to say whether the copy of ${dataTitle(volume)} is consistent`,
  );
  const isKnown = doubtful.some(({ consistency }) => consistency === 'Inconsistent');
  const verdict = isKnown ? (['False', 'Inconsistent'] as const) : (['Unknown', 'NotReported'] as const);
  return withBackupCondition(status, 'Consistent', [...verdict, message], nowMs);
}

/** Ends the backup. Its phase follows from what is stored. */
export function finished(status: BackupStatus, nowMs: number): BackupStatus {
  const { progress: _progress, step: _step, ...rest } = status;
  const stored = findCondition(status.conditions, 'Stored');
  const isPartial =
    stored?.reason === 'ImagesMissing' || stored?.reason === 'MountsMissing' || status.volumes?.some(inState('Failed'));
  const isInconsistent = findCondition(status.conditions, 'Consistent')?.status === 'False';
  const phase = stored?.status === 'True' ? (isPartial || isInconsistent ? 'PartiallyFailed' : 'Completed') : 'Failed';
  const reason = phase === 'PartiallyFailed' && !isPartial ? 'Inconsistent' : phase;
  const verdict = [phase === 'Completed' ? 'True' : 'False', reason, status.message ?? phase] as const;
  return withBackupCondition({ ...rest, phase, finishedAt: formatTime(nowMs) }, 'Complete', verdict, nowMs);
}

function dataTitle({ claim, hostPaths, namespace }: BackupVolume): string {
  return `claim ${namespace}/${claim}${hostPaths === undefined ? '' : ` with ${hostPaths.join(', ')}`}`;
}

export function failureText(volumes: readonly BackupVolume[]): string {
  const failed = volumes.filter(inState('Failed'));
  return listed(failed, (volume) => {
    const isRepeated = volume.message !== undefined && failed[failed.indexOf(volume) - 1]?.message === volume.message;
    return `${dataTitle(volume)} was not backed up${isRepeated ? ' for the same reason' : `: ${volume.message}`}`;
  });
}

const stepTexts: Readonly<Record<NonNullable<BackupStatus['step']>, string>> = {
  Opening: 'opening the target and saving the objects',
  Copying: 'waiting for other backups of the same volumes',
  Storing: 'storing the objects and the loaded images',
  VerifyingObjects: 'verifying the objects',
  VerifyingVolumes: 'verifying the volumes',
  Expiring: 'removing expired backups',
};

export function withProgress(status: BackupStatus): BackupStatus {
  if (status.step === undefined) return status;
  const active = (status.volumes ?? []).filter((each) => isInProgress(each) || each.state === 'Verifying');
  const text = listed(active, ({ claim, message, namespace, state }) =>
    [`${namespace}/${claim}`, message ?? state.toLowerCase()].join(': '),
  );
  return { ...status, progress: text || stepTexts[status.step] };
}

function listed(volumes: readonly BackupVolume[], describe: (volume: BackupVolume) => string): string {
  const more = volumes.length - volumesShownMax;
  return [...volumes.slice(0, volumesShownMax).map(describe), ...(more > 0 ? [`${more} more claims`] : [])].join('; ');
}
