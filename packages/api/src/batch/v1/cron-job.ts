import { type ObjectReference, objectReference } from '../../core/v1/object-reference.ts';
import { warnOfPodNames } from '../../core/v1/pod-warnings.ts';
import { templateColumns } from '../../core/v1/template-columns.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, none, numberColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { flag, int32, int64, list, nested, text, time } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { formatAge } from '../../text/age.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkCronJob } from './cron-job-rules.ts';
import { type JobTemplateSpec, jobTemplateSpec } from './job-spec.ts';

export interface CronJobSpec {
  readonly schedule: string;
  readonly startingDeadlineSeconds?: Int64;
  readonly concurrencyPolicy?: string;
  readonly suspend?: boolean;
  readonly jobTemplate: JobTemplateSpec;
  readonly successfulJobsHistoryLimit?: number;
  readonly failedJobsHistoryLimit?: number;
  readonly timeZone?: string;
}

const cronJobSpec: Message<CronJobSpec> = message({
  name: 'batch.v1.CronJobSpec',
  description: 'The schedule and Job template of a CronJob.',
  fields: {
    schedule: required(text(1, 'The schedule in cron format, e.g. 0 3 * * *.')),
    startingDeadlineSeconds: int64(2, 'A run that is more than this many seconds late is skipped.', {
      keepZero: true,
      min: 0,
    }),
    concurrencyPolicy: text(3, 'What to do if the previous Job is still running.', {
      default: 'Allow',
      values: ['Allow', 'Forbid', 'Replace'],
    }),
    suspend: flag(4, 'Whether the creation of new Jobs is suspended.', { keepZero: true, default: false }),
    jobTemplate: required(nested(5, 'The template for new Jobs.', jobTemplateSpec)),
    successfulJobsHistoryLimit: int32(6, 'The number of successful Jobs to keep.', {
      keepZero: true,
      default: 3,
      min: 0,
    }),
    failedJobsHistoryLimit: int32(7, 'The number of failed Jobs to keep.', { keepZero: true, default: 1, min: 0 }),
    timeZone: text(8, 'The time zone of the schedule; UTC when absent.', { keepZero: true }),
  },
  check: checkCronJob,
});

export interface CronJobStatus {
  readonly active?: readonly ObjectReference[];
  readonly lastScheduleTime?: string;
  readonly lastSuccessfulTime?: string;
}

const cronJobStatus: Message<CronJobStatus> = message({
  name: 'batch.v1.CronJobStatus',
  description: 'The observed state of a CronJob.',
  fields: {
    active: list(1, 'References to the running Jobs.', objectReference, atomicList),
    lastScheduleTime: time(4, 'The time at which a Job was last scheduled.'),
    lastSuccessfulTime: time(5, 'The time at which a Job last succeeded.'),
  },
});

export interface CronJob extends ApiObject {
  readonly spec: CronJobSpec;
  readonly status?: CronJobStatus;
}

const cronJobMessage: Message<CronJob> = message({
  name: 'batch.v1.CronJob',
  description: 'Creates Jobs on a recurring schedule.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The schedule and the Job template.', cronJobSpec)),
    status: nested(3, 'The observed state of the CronJob.', cronJobStatus, { default: {} }),
  },
});

/** Written by the controller: the time at which the current schedule and time zone took effect. */
export const scheduleSinceAnnotation = 'berth.dev/schedule-since';

/** The name of a Job adds a dash and ten characters to the name of its CronJob. */
const nameLengthMax = 52;

export const cronJob: Kind<CronJob> = kind({
  group: 'batch',
  version: 'v1',
  kind: 'CronJob',
  plural: 'cronjobs',
  singular: 'cronjob',
  shortNames: ['cj'],
  categories: ['all'],
  namespaced: true,
  message: cronJobMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameError: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = {};
  },
  prepareForUpdate: ({ metadata }, old) => {
    // A replacement of the whole object must not hide from the controller that the schedule has changed.
    const since = old.metadata.annotations?.[scheduleSinceAnnotation];
    if (since !== undefined) metadata.annotations = { ...metadata.annotations, [scheduleSinceAnnotation]: since };
  },
  specChanged: specDiffers,
  warnOnCreate: warnOfPodNames,
  checkCreate: ({ metadata: { name = '' } }, errors) => {
    if (name.length > nameLengthMax)
      errors.invalid('metadata.name', name, `must be no more than ${nameLengthMax} characters`);
  },
  columns: [
    nameColumn,
    textColumn('Schedule', 'The schedule in cron format.', ({ spec }) => spec.schedule),
    textColumn('Timezone', 'The time zone of the schedule.', ({ spec }) => spec.timeZone ?? none),
    textColumn('Suspend', 'Whether the CronJob is suspended.', ({ spec }) =>
      spec.suspend === true ? 'True' : 'False',
    ),
    numberColumn('Active', 'The number of running Jobs.', ({ status }) => status?.active?.length ?? 0),
    textColumn('Last Schedule', 'The time since a Job was last scheduled.', ({ status }, nowMs) =>
      status?.lastScheduleTime === undefined ? none : formatAge(status.lastScheduleTime, nowMs),
    ),
    ageColumn,
    ...templateColumns.map((column) => ({
      ...column,
      cell: ({ spec }: CronJob, nowMs: number) => column.cell({ spec: spec.jobTemplate.spec }, nowMs),
    })),
  ],
});
