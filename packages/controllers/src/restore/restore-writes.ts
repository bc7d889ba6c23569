import { formatTime, resources, type Stored } from '@berth/api';
import {
  lastBackupAnnotations,
  lastBackupOf,
  type Restore,
  type RestoreStatus,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoreProgressAnnotation,
} from '@berth/api/backup';
import { withCondition } from '../conditions.ts';
import type { AnyObject, Now, Write } from '../controller.ts';
import { statusWrites } from '../status-write.ts';
import type { ClaimedVolume } from '../volume-copy/claimed-volume.ts';
import type { Member } from './restore-member.ts';

/** Undefined removes an annotation. */
type Annotations = Readonly<Record<string, string | undefined>>;

/** A message about many claims is truncated. */
const messageLengthMax = 2_000;

function annotate(resource: string, object: AnyObject, values: Annotations): readonly Write[] {
  const before = object.metadata.annotations ?? {};
  const annotations = Object.fromEntries(
    Object.entries({ ...before, ...values }).flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
  );
  if (JSON.stringify(annotations) === JSON.stringify(before)) return [];
  return [{ kind: 'update', resource, object: { ...object, metadata: { ...object.metadata, annotations } } }];
}

export function annotateClaim({ claim }: ClaimedVolume, values: Annotations): readonly Write[] {
  return annotate(resources.persistentVolumeClaims.resource, claim, values);
}

export function annotateVolume({ volume }: Pick<ClaimedVolume, 'volume'>, values: Annotations): readonly Write[] {
  return annotate(resources.persistentVolumes.resource, volume, values);
}

/** A claim that a restore has created again has no record of its backups, and gets that of the one that filled it. */
export function restoredBackup({ claim, source }: Member): Annotations {
  const { backup: name, backupTime: time, bytes, hostDirectories = [], inconsistency } = source;
  if (time === undefined || lastBackupOf(claim) !== undefined) return {};
  const hostPaths = hostDirectories.map(({ path }) => path);
  return lastBackupAnnotations({ name, time, bytes, hostPaths, inconsistency });
}

export function endRequest(own: ClaimedVolume, error?: string, others: Annotations = {}): readonly Write[] {
  return annotateClaim(own, {
    ...others,
    [restoreFromAnnotation]: undefined,
    [restoreProgressAnnotation]: undefined,
    [restoreErrorAnnotation]: error,
  });
}

/** Changes fields of the status, and derives the conditions from the phase. */
export function restoreStatus(restore: Stored<Restore>, changes: RestoreStatus, now: Now): readonly Write[] {
  const { claims = [], podUids = [], ...status } = { ...restore.status, ...changes };
  const { phase = 'Waiting' } = status;
  const message = (status.message ?? '').slice(0, messageLengthMax);
  const time = formatTime(now.wallMs);
  const conditionOf = (type: string, truePhase: string) => ({
    type,
    status: phase === truePhase ? 'True' : 'False',
    reason: phase,
    message,
    lastTransitionTime: time,
  });
  const complete = withCondition(status.conditions, conditionOf('Complete', 'Completed'));
  return statusWrites(resources.restores, restore, {
    ...status,
    message,
    ...(claims.length > 0 && { claims }),
    ...(podUids.length > 0 && { podUids }),
    ...((phase === 'Completed' || phase === 'Failed') && { finishedAt: time }),
    conditions: withCondition(complete, conditionOf('Failed', 'Failed')),
  });
}
