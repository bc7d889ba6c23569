import { parseCronSchedule } from '../../batch/cron-schedule.ts';
import { nextCronTime } from '../../batch/cron-time.ts';
import { checkCronJob } from '../../batch/v1/cron-job-rules.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { required } from '../../schema/field.ts';
import { flag, int32, list, nested, text, texts, time } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { formatAge } from '../../text/age.ts';
import { checkDnsLabel } from '../../text/name-format.ts';
import { type BackupContent, backupContentFields, checkScope } from './backup.ts';
import { type ReleaseAuthor, releaseAuthor } from './stack-release.ts';

/** The condition of a schedule whose target is missing, read-only or not for its namespace. */
export const targetUnusableCondition = 'TargetUnusable';

export interface BackupRetention {
  readonly last?: number;
  readonly daily?: number;
  readonly weekly?: number;
  readonly monthly?: number;
}

export interface BackupScheduleSpec extends BackupContent {
  readonly schedule: string;
  readonly timeZone?: string;
  readonly suspend?: boolean;
  readonly keep: BackupRetention;
  readonly verify?: boolean;
  readonly start?: { readonly acceptedLosses?: readonly string[]; readonly author?: ReleaseAuthor };
}

export interface BackupScheduleStatus {
  readonly lastScheduleTime?: string;
  readonly lastSuccessfulTime?: string;
  readonly conditions?: readonly Condition[];
}

export interface BackupSchedule extends ApiObject {
  readonly spec: BackupScheduleSpec;
  readonly status?: BackupScheduleStatus;
}

const retention: Message<BackupRetention> = message({
  name: 'berth.v1.BackupRetention',
  description: 'Which backups are kept. A backup stays if any field selects it. Periods are in UTC.',
  fields: {
    last: int32(1, 'Keeps this many of the newest backups.', { min: 0 }),
    daily: int32(2, 'Keeps the newest backup of this many days that have one.', { min: 0 }),
    weekly: int32(3, 'Keeps the newest backup of this many weeks that have one.', { min: 0 }),
    monthly: int32(4, 'Keeps the newest backup of this many months that have one.', { min: 0 }),
  },
});

const start: Message<NonNullable<BackupScheduleSpec['start']>> = message({
  name: 'berth.v1.ScheduledProofs',
  description: 'How the stacks are started from each backup.',
  fields: {
    acceptedLosses: texts(
      1,
      'The tables, databases, services and volumes that may be empty, missing or damaged.',
      atomicList,
    ),
    author: nested(2, 'The user who has last written the spec. The server sets it.', releaseAuthor),
  },
});

const spec: Message<BackupScheduleSpec> = message({
  name: 'berth.v1.BackupScheduleSpec',
  description: 'When backups are made, and how long they are kept.',
  fields: {
    ...backupContentFields,
    schedule: required(text(3, 'The schedule in the format of a CronJob.')),
    timeZone: text(4, 'The time zone of the schedule. The default is UTC.'),
    suspend: flag(5, 'Starts no further backups.'),
    keep: required(nested(6, 'Which backups of this schedule are kept.', retention)),
    verify: flag(7, 'Verifies each backup before older ones expire.'),
    start: nested(8, 'Starts each stack with data from each backup, in a sealed copy.', start),
  },
});

const status: Message<BackupScheduleStatus> = message({
  name: 'berth.v1.BackupScheduleStatus',
  description: 'The last backups of a schedule.',
  fields: {
    lastScheduleTime: time(1, 'When a backup was last due.'),
    lastSuccessfulTime: time(2, 'When the last complete backup began.'),
    conditions: list(3, 'LastBackupSucceeded, and TargetUnusable while that is true.', condition, {
      listType: 'map',
      mapKeys: ['type'],
    }),
  },
});

const backupScheduleMessage: Message<BackupSchedule> = message({
  name: 'berth.v1.BackupSchedule',
  description: 'Creates Backups periodically, and removes expired ones from the target.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The schedule and the retention.', spec)),
    status: nested(3, 'The last backups.', status),
  },
});

/** The first time after `afterMs` at which a backup is due. */
export function nextBackupTime({ spec }: BackupSchedule, afterMs: number): number | undefined {
  const schedule = parseCronSchedule(spec.schedule);
  return typeof schedule === 'string' ? undefined : nextCronTime(schedule, spec.timeZone ?? 'UTC', afterMs);
}

function checkBackupSchedule(object: BackupSchedule, errors: FieldErrorList): void {
  checkScope(object, errors);
  errors.within('spec', () => checkCronJob(object.spec, errors));
  if (!Object.values(object.spec.keep).some((count) => count > 0))
    errors.required('spec.keep', 'at least one of last, daily, weekly and monthly must be greater than 0');
}

export const backupSchedule: Kind<BackupSchedule> = kind({
  group: 'berth.dev',
  version: 'v1',
  kind: 'BackupSchedule',
  plural: 'backupschedules',
  singular: 'backupschedule',
  namespaced: true,
  message: backupScheduleMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  jsonOnly: true,
  nameError: checkDnsLabel,
  prepareForCreate: (object) => {
    object.status = {};
  },
  checkCreate: checkBackupSchedule,
  checkUpdate: (object, _old, errors) => checkBackupSchedule(object, errors),
  columns: [
    nameColumn,
    textColumn('Scope', 'What the backups cover.', ({ spec }) => spec.scope),
    textColumn('Schedule', 'When backups are made.', ({ spec }) => (spec.suspend ? '<suspended>' : spec.schedule)),
    textColumn('Keep', 'Which backups are kept.', ({ spec }) =>
      Object.entries(spec.keep)
        .map(([period, count]) => `${period}=${count}`)
        .join(','),
    ),
    textColumn('Last Success', 'Time since the last complete backup.', ({ status }, nowMs) =>
      status?.lastSuccessfulTime === undefined ? '<none>' : formatAge(status.lastSuccessfulTime, nowMs),
    ),
    ageColumn,
  ],
});
