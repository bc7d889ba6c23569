import * as resources from '../resources.ts';
import { spaceRefusalText } from '../storage/v1/volume-faults.ts';
import { parseTime } from '../text/time.ts';
import { type HealthProblem, healthProblem, type ListObjects } from './health-problem.ts';

/** A snapshot is not tried again, so its refusal is reported for this long. */
const snapshotReportMs = 15 * 60_000;

/** Moves, standby copies, clones and snapshots that a node has refused. Backups and restores have their own problems. */
export function refusedCopies(list: ListObjects, nowMs: number): readonly HealthProblem[] {
  const claims = list(resources.persistentVolumeClaims).flatMap(({ metadata: { name, namespace = '' }, status }) => {
    const { message } = status?.conditions?.find((each) => each.message?.includes(spaceRefusalText)) ?? {};
    const subject = { kind: 'PersistentVolumeClaim', namespace, name };
    return message === undefined ? [] : healthProblem('VolumeCopyRefused', subject, message);
  });
  const snapshots = list(resources.events).flatMap(
    ({ involvedObject, lastTimestamp, message = '', metadata, reason }) => {
      const { kind, name = '' } = involvedObject ?? {};
      if (kind !== 'VolumeSnapshot' || reason !== 'SnapshotRefused') return [];
      if (nowMs - (parseTime(lastTimestamp ?? '') ?? 0) > snapshotReportMs) return [];
      return healthProblem(
        'VolumeCopyRefused',
        { kind, namespace: metadata.namespace ?? '', name },
        message,
        lastTimestamp,
      );
    },
  );
  return [...claims, ...snapshots];
}
