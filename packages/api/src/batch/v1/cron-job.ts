import { templateColumns } from '../../apps/v1/template-columns.ts';
import { type ObjectReference, objectReference } from '../../core/v1/object-reference.ts';
import { warnOfPodNames } from '../../core/v1/pod-warnings.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, none, numberColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { flag, int32, int64, list, nested, text, time } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-facts.ts';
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
  description: 'What is to be done at which times.',
  fields: {
    schedule: required(text(1, 'When, in the form of cron, e.g. 0 3 * * *.')),
    startingDeadlineSeconds: int64(2, 'How late a Job may begin; later it is passed over.', { keepZero: true, min: 0 }),
    concurrencyPolicy: text(3, 'What happens when the last Job still works.', {
      default: 'Allow',
      values: ['Allow', 'Forbid', 'Replace'],
    }),
    suspend: flag(4, 'Whether it waits.', { keepZero: true, default: false }),
    jobTemplate: required(nested(5, 'What the Jobs are made from.', jobTemplateSpec)),
    successfulJobsHistoryLimit: int32(6, 'How many Jobs that succeeded are kept.', {
      keepZero: true,
      default: 3,
      min: 0,
    }),
    failedJobsHistoryLimit: int32(7, 'How many Jobs that failed are kept.', { keepZero: true, default: 1, min: 0 }),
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
  description: 'What has been done.',
  fields: {
    active: list(1, 'Jobs that work.', objectReference, atomicList),
    lastScheduleTime: time(4, 'When a Job was last begun.'),
    lastSuccessfulTime: time(5, 'When a Job last succeeded.'),
  },
});

export interface CronJob extends ApiObject {
  readonly spec: CronJobSpec;
  readonly status?: CronJobStatus;
}

const cronJobMessage: Message<CronJob> = message({
  name: 'batch.v1.CronJob',
  description: 'Makes Jobs at certain times.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'What and when.', cronJobSpec)),
    status: nested(3, 'What has been done.', cronJobStatus, { default: {} }),
  },
});

/** Written by the controller: since when the present schedule and time zone hold. */
export const scheduleSinceAnnotation = 'berth.dev/schedule-since';

/** The name of a Job is longer by a dash and ten characters. */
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
  nameFault: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = {};
  },
  prepareForUpdate: ({ metadata }, old) => {
    // A replacement of the whole object must not hide from the controller that the schedule has changed.
    const since = old.metadata.annotations?.[scheduleSinceAnnotation];
    if (since !== undefined) metadata.annotations = { ...metadata.annotations, [scheduleSinceAnnotation]: since };
  },
  specChanged: specDiffers,
  warnOfCreate: warnOfPodNames,
  checkCreate: ({ metadata: { name = '' } }, faults) => {
    if (name.length > nameLengthMax)
      faults.invalid('metadata.name', name, `must be no more than ${nameLengthMax} characters`);
  },
  columns: [
    nameColumn,
    textColumn('Schedule', 'When.', ({ spec }) => spec.schedule),
    textColumn('Timezone', 'The time zone of the schedule.', ({ spec }) => spec.timeZone ?? none),
    textColumn('Suspend', 'Whether it waits.', ({ spec }) => (spec.suspend === true ? 'True' : 'False')),
    numberColumn('Active', 'Jobs that work.', ({ status }) => status?.active?.length ?? 0),
    textColumn('Last Schedule', 'Time since a Job was begun.', ({ status }, nowMs) =>
      status?.lastScheduleTime === undefined ? none : formatAge(status.lastScheduleTime, nowMs),
    ),
    ageColumn,
    ...templateColumns.map((column) => ({
      ...column,
      cell: ({ spec }: CronJob, nowMs: number) => column.cell({ spec: spec.jobTemplate.spec }, nowMs),
    })),
  ],
  selectableFields: {},
});
