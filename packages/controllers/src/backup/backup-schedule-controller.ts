import { type Condition, formatTime, given, resources, type Stored } from '@berth/api';
import {
  type Backup,
  type BackupSchedule,
  isBackupFinished,
  isOnlyInconsistent,
  nextBackupTime,
  targetUnusableCondition,
  targetWriteObstacle,
} from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import { findCondition, withCondition, withoutCondition } from '../conditions.ts';
import type { Controller, Now, Write } from '../controller.ts';
import { compareAge, keyOf, objectKey } from '../object-key.ts';
import { statusWrites } from '../status-write.ts';
import { blocksSuccessors } from './backup-controller.ts';

const { backups, backupSchedules, backupTargets } = resources;
/** Older Backup objects of a schedule that failed are deleted. */
const failedObjectsKept = 3;
/** A correction of the clock is noticed after this time. */
const recheckMaxMs = 60_000;
/** A time that is further ahead came from a wrong clock, and would stop the schedule until then. */
const aheadMaxMs = 5 * 60_000;

type Status = NonNullable<BackupSchedule['status']>;

/** Creates the Backups of schedules. Times that were missed, for example during an outage, result in one backup. */
export const backupScheduleController: Controller = {
  name: 'backup-schedule',
  watches: [
    { resource: backupSchedules.resource, keys: (schedule) => [objectKey(schedule)] },
    {
      resource: backupTargets.resource,
      keys: (_target, view) => view.of(backupSchedules).list().map(objectKey),
    },
    {
      resource: backups.resource,
      keys(object) {
        const { metadata, spec } = object as Stored<Backup>;
        return spec.schedule === undefined ? [] : [keyOf(metadata.namespace, spec.schedule)];
      },
    },
  ],
  reconcile(view, key, now) {
    const schedule = view.of(backupSchedules).get(key);
    if (schedule === undefined || schedule.metadata.deletionTimestamp !== undefined) return { writes: [] };
    const { creationTimestamp, name, namespace } = schedule.metadata;
    const own = view
      .of(backups)
      .list(namespace)
      .filter(({ spec }) => spec.schedule === name)
      .toSorted(compareAge);
    const status = statusOf(
      schedule,
      own.filter(({ metadata }) => unlessAhead(metadata.creationTimestamp, now) !== undefined),
      now,
    );
    const dueMs = nextBackupTime(
      schedule,
      parseTime(status.lastScheduleTime ?? unlessAhead(creationTimestamp, now) ?? '') ?? 0,
    );
    const { target } = schedule.spec;
    const obstacle = targetWriteObstacle(view.of(backupTargets).get(target), target, namespace);
    const writes = [
      ...statusWrites(backupSchedules, schedule, withObstacle(status, obstacle, now)),
      ...oldFailures(own),
    ];
    if (dueMs === undefined || schedule.spec.suspend === true || own.some(blocksSuccessors)) return { writes };
    return dueMs <= now.wallMs
      ? { writes: [creation(schedule, now), ...writes] }
      : { writes, requeueAfterMs: Math.min(dueMs - now.wallMs, recheckMaxMs) };
  },
};

/** It follows from the Backups, so a leader that stops after creating one does not cause a second one. */
function statusOf(
  { metadata: { name }, spec, status = {} }: Stored<BackupSchedule>,
  own: readonly Stored<Backup>[],
  now: Now,
): Status {
  const scheduled = own.findLast(({ metadata }) => /^-\d{8}-\d{6}$/.test(metadata.name.replace(name, '')));
  const ended = own
    .filter((each) => each.spec.scope === spec.scope && each.spec.target === spec.target)
    .filter(isBackupFinished);
  const newest = ended.at(-1);
  return given({
    lastScheduleTime: later(unlessAhead(status.lastScheduleTime, now), scheduled?.metadata.creationTimestamp),
    lastSuccessfulTime: later(
      unlessAhead(status.lastSuccessfulTime, now),
      ended.findLast(hasSucceeded)?.status?.startedAt,
    ),
    conditions: newest === undefined ? status.conditions : withCondition(status.conditions, resultOf(newest, now)),
  });
}

function withObstacle({ conditions, ...status }: Status, message: string | undefined, now: Now): Status {
  const type = targetUnusableCondition;
  const lastTransitionTime = formatTime(now.wallMs);
  const next =
    message === undefined
      ? withoutCondition(conditions, type)
      : withCondition(conditions, { type, status: 'True', reason: type, message, lastTransitionTime });
  return next.length === 0 ? status : { ...status, conditions: next };
}

function unlessAhead(time: string | undefined, now: Now): string | undefined {
  return (parseTime(time ?? '') ?? 0) > now.wallMs + aheadMaxMs ? undefined : time;
}

function later(recorded: string | undefined, found: string | undefined): string | undefined {
  return (found ?? '') > (recorded ?? '') ? found : recorded;
}

function hasSucceeded(backup: Backup): boolean {
  return flawOf(backup) === undefined;
}

/** Why a finished backup does not count as a success. */
function flawOf({ spec, status = {} }: Backup): { readonly reason: string; readonly text: string } | undefined {
  const { conditions, message, phase = 'Failed', verifiedAt, warning } = status;
  if (phase !== 'Completed' && !isOnlyInconsistent(status)) return { reason: phase, text: message ?? phase };
  if (spec.verify === true && verifiedAt === undefined) return { reason: 'NotVerified', text: warning ?? phase };
  const consistent = findCondition(conditions, 'Consistent');
  return consistent?.status === 'False' ? { reason: 'Inconsistent', text: consistent.message } : undefined;
}

function resultOf(backup: Backup, now: Now): Condition {
  const flaw = flawOf(backup);
  return {
    type: 'LastBackupSucceeded',
    status: flaw === undefined ? 'True' : 'False',
    reason: flaw?.reason ?? 'Completed',
    message: `backup ${backup.metadata.name}: ${flaw?.text ?? backup.status?.message ?? 'Completed'}`,
    lastTransitionTime: formatTime(now.wallMs),
  };
}

function creation({ metadata: { name, namespace = '' }, spec }: Stored<BackupSchedule>, now: Now): Write {
  const time = formatTime(now.wallMs).replace(/[-:Z]/g, '').replace('T', '-');
  const object = {
    apiVersion: backups.apiVersion,
    kind: backups.kind,
    metadata: { namespace, name: `${name}-${time}` },
    spec: given({ target: spec.target, scope: spec.scope, verify: spec.verify, schedule: name }),
  };
  return { kind: 'create', resource: backups.resource, object };
}

function oldFailures(own: readonly Stored<Backup>[]): readonly Write[] {
  return own
    .filter(({ metadata, status }) => status?.phase === 'Failed' && metadata.deletionTimestamp === undefined)
    .slice(0, -failedObjectsKept)
    .map((old) => ({ kind: 'delete', resource: backups.resource, key: objectKey(old), uid: old.metadata.uid }));
}
