// What releases, backups, moves, failovers and stops mean for a stack.

import { isStopped } from '../annotation/stopped-workloads.ts';
import { type Backup, isBackupFinished } from '../berth/v1/backup.ts';
import type { Restore } from '../berth/v1/restore.ts';
import { isMoveFinished, type StackMove } from '../berth/v1/stack-move.ts';
import { isReleaseFinished, type StackRelease } from '../berth/v1/stack-release.ts';
import { type ActiveReleasePhase, releaseActivities } from '../berth/v1/stack-release-status.ts';
import type { PersistentVolume } from '../core/v1/persistent-volume.ts';
import { releaseTitle } from '../health/release-health.ts';
import { trafficText } from '../health/traffic-health.ts';
import type { ApiObject } from '../kind/api-object.ts';
import { departuresOf } from '../storage/v1/volume-departures.ts';
import { formatTime } from '../text/time.ts';
import { lossSinceText } from '../text/write-loss.ts';
import { restoreSourceOf } from '../volume/backup-annotations.ts';
import type { Occurrence } from './occurrence.ts';

/** The present state of a release. Undefined for one that has not begun, or was outdated before it could. */
export function releaseOccurrence(release: StackRelease): Occurrence | undefined {
  const { metadata, status = {} } = release;
  const { backup, finishedAt: endTime, importedClaim, message, phase } = status;
  if (phase === undefined || phase === 'Outdated') return undefined;
  const purpose = backup ? ` (restore of ${backup})` : importedClaim ? ` (import into ${importedClaim})` : '';
  const said = (reason: Occurrence['reason'], what: string): Occurrence => {
    const text = `${releaseTitle(release)}${purpose} ${what}`;
    return { reason, text, cause: metadata.uid ?? '', time: metadata.creationTimestamp, endTime };
  };
  if (!isReleaseFinished(release)) return said('Released', `is ${releaseActivities[phase as ActiveReleasePhase]}`);
  if (phase === 'Succeeded') return said('Released', 'has succeeded');
  if (phase === 'Failed') return said('ReleaseFailed', `has failed: ${message}`);
  if (phase === 'RolledBack') return said('ReleaseFailed', `has failed and was rolled back: ${message}`);
  return said('ReleaseEnded', `has ended early: ${message ?? phase}`);
}

export function releaseOccurrences(before: StackRelease, after: StackRelease): readonly Occurrence[] {
  const ended = isReleaseFinished(after) && !isReleaseFinished(before) ? releaseOccurrence(after) : undefined;
  const { traffic } = after.status ?? {};
  const isNews = traffic?.state !== before.status?.traffic?.state;
  if (!isNews || (traffic?.state !== 'Withdrawn' && traffic?.state !== 'Failing')) return ended ? [ended] : [];
  // More users may read Events than the paths of the request log.
  return [{ reason: 'ReleaseFailed', text: `${releaseTitle(after)} ${trafficText({ ...traffic, paths: [] })}` }];
}

export function backupOccurrences(before: Backup, after: Backup): readonly Occurrence[] {
  if (isBackupFinished(before) || !isBackupFinished(after)) return [];
  const { metadata, spec, status = {} } = after;
  const { finishedAt: endTime, message, phase, startedAt: time } = status;
  const title = `the backup ${metadata.name}${spec.scope === 'Cluster' ? ' of the cluster' : ''}`;
  const series = { time, endTime, cause: `${spec.scope} ${spec.target} ${phase}` };
  // A reader joins successful backups only where nothing lies between them.
  if (phase === 'Completed')
    return [{ reason: 'BackedUp', text: `${title} has completed`, ...series, cause: metadata.uid ?? '' }];
  // The message of a cluster's backup may name the objects of other teams.
  const why = spec.scope === 'Cluster' || !message ? '' : `: ${message}`;
  const text = `${title} has ${phase === 'Failed' ? 'failed' : 'partly failed'}${why}`;
  return [{ reason: 'BackupFailed', text, ...series }];
}

/** The restore of one volume is no release. `nameOf` gives the name of a claim's volume in the Compose file. */
export function restoreOccurrences(
  before: Restore,
  after: Restore,
  nameOf: (claim: string) => string,
): readonly Occurrence[] {
  if (before.status?.phase === 'Completed' || after.status?.phase !== 'Completed') return [];
  return after.spec.claims.flatMap(({ name, source }): Occurrence | readonly [] => {
    // Snapshots and imports belong to releases, which have entries of their own.
    const { backup } = restoreSourceOf(source) ?? {};
    return backup
      ? { reason: 'DataRestored', text: `the volume ${nameOf(name)} has returned to the backup ${backup}` }
      : [];
  });
}

/** The volumes show the switches of an operation that succeeds. */
export function moveOccurrences(before: StackMove, after: StackMove): readonly Occurrence[] {
  const { spec, status = {} } = after;
  if (isMoveFinished(before) || status.phase !== 'Failed') return [];
  const title = `the ${spec.mode === 'Move' ? 'move to' : 'failover from'} server ${status.node}`;
  return [{ reason: 'MoveFailed', text: `${title} has failed: ${status.message}`, time: status.finishedAt }];
}

/** `name` is that of the volume in the Compose file. An automatic failover has no StackMove, so this reads the volume. */
export function volumeOccurrences(
  before: PersistentVolume,
  after: PersistentVolume,
  name: string,
): readonly Occurrence[] {
  const knownMs = departuresOf(before).at(-1)?.generation ?? 0;
  return departuresOf(after)
    .filter(({ generation }) => generation > knownMs)
    .map(({ from, generation, request, to }): Occurrence => {
      const way = `from server ${from} to ${to}`;
      if (request?.kind !== 'failover') return { reason: 'DataMoved', text: `the volume ${name} has moved ${way}` };
      const { copyMs, hadStopped: isLimit, isAutomatic } = request;
      const loss = lossSinceText(formatTime(copyMs), { spanMs: generation - copyMs, isLimit });
      const text = `the volume ${name} has failed over ${isAutomatic ? 'automatically ' : ''}${way}, and has lost ${loss}`;
      return { reason: 'DataFailedOver', text };
    });
}

export function workloadOccurrences(before: ApiObject, after: ApiObject): readonly Occurrence[] {
  const { name: service = '' } = after.metadata;
  if (isStopped(before) === isStopped(after)) return [];
  return isStopped(after)
    ? [{ reason: 'ServiceStopped', text: `${service} was stopped`, service }]
    : [{ reason: 'ServiceResumed', text: `${service} was started again`, service }];
}
