import { templateColumns } from '../../apps/v1/template-columns.ts';
import { warnOfPodNames } from '../../core/v1/pod-warnings.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { filled } from '../../schema/field.ts';
import { int32, list, nested, text, texts, time } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { formatDuration } from '../../text/age.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { parseTime } from '../../text/time.ts';
import {
  checkIndexedJobName,
  checkJobSelector,
  checkJobUpdate,
  fillJob,
  generateJobSelector,
  takeTemplateLabels,
} from './job-rules.ts';
import { type JobSpec, jobSpec } from './job-spec.ts';
import { checkJobStatus } from './job-status-rules.ts';

export interface JobCondition {
  readonly type: string;
  readonly status: string;
  readonly lastProbeTime?: string;
  readonly lastTransitionTime?: string;
  readonly reason?: string;
  readonly message?: string;
}

const jobCondition: Message<JobCondition> = message({
  name: 'batch.v1.JobCondition',
  description: 'One observation about a Job.',
  fields: {
    type: filled(text(1, 'What is observed: Complete, Failed, Suspended, SuccessCriteriaMet, FailureTarget.')),
    status: filled(text(2, 'Whether it is so: True, False or Unknown.')),
    lastProbeTime: time(3, 'When it was last looked at.'),
    lastTransitionTime: time(4, 'When status last changed.'),
    reason: text(5, 'Why, as one word.'),
    message: text(6, 'Why, in a sentence.'),
  },
});

export interface UncountedTerminatedPods {
  readonly succeeded?: readonly string[];
  readonly failed?: readonly string[];
}

const uncountedTerminatedPods: Message<UncountedTerminatedPods> = message({
  name: 'batch.v1.UncountedTerminatedPods',
  description: 'Pods that have ended and are not in the numbers yet.',
  fields: {
    succeeded: texts(1, 'Uids of those that succeeded.', { listType: 'set' }),
    failed: texts(2, 'Uids of those that failed.', { listType: 'set' }),
  },
});

export interface JobStatus {
  readonly conditions?: readonly JobCondition[];
  readonly startTime?: string;
  readonly completionTime?: string;
  readonly active?: number;
  readonly succeeded?: number;
  readonly failed?: number;
  readonly completedIndexes?: string;
  readonly uncountedTerminatedPods?: UncountedTerminatedPods;
  readonly ready?: number;
  readonly failedIndexes?: string;
  readonly terminating?: number;
}

const jobStatus: Message<JobStatus> = message({
  name: 'batch.v1.JobStatus',
  description: 'How far a Job is.',
  fields: {
    conditions: list(1, 'Observations.', jobCondition, {
      listType: 'atomic',
      mergeKey: 'type',
      patchStrategy: 'merge',
    }),
    startTime: time(2, 'When it began, or went on.'),
    completionTime: time(3, 'When it succeeded.'),
    active: int32(4, 'Pods that work.', { min: 0 }),
    succeeded: int32(5, 'Pods that succeeded.', { min: 0 }),
    failed: int32(6, 'Pods that failed.', { min: 0 }),
    completedIndexes: text(7, 'Numbers that succeeded, e.g. 0-2,5.'),
    uncountedTerminatedPods: nested(8, 'Pods that have ended and are not in the numbers yet.', uncountedTerminatedPods),
    ready: int32(9, 'Pods that are ready.', { keepZero: true, min: 0 }),
    failedIndexes: text(10, 'Numbers that failed.', { keepZero: true }),
    terminating: int32(11, 'Pods that are ending.', { keepZero: true, min: 0 }),
  },
});

export interface Job extends ApiObject {
  readonly spec: JobSpec;
  readonly status?: JobStatus;
}

const jobMessage: Message<Job> = message({
  name: 'batch.v1.Job',
  description: 'Does something until it has succeeded.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'What is to be done.', jobSpec)),
    status: nested(3, 'How far it is.', jobStatus, { default: {} }),
  },
  check: checkJobSelector,
});

export const job: Kind<Job> = kind({
  group: 'batch',
  version: 'v1',
  kind: 'Job',
  plural: 'jobs',
  singular: 'job',
  shortNames: [],
  categories: ['all'],
  namespaced: true,
  message: jobMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameFault: checkDnsSubdomain,
  fill: fillJob,
  prepareForCreate: (object) => {
    object.status = {};
    generateJobSelector(object);
    takeTemplateLabels(object);
  },
  prepareForUpdate: takeTemplateLabels,
  specChanged: specDiffers,
  checkCreate: checkIndexedJobName,
  checkUpdate: checkJobUpdate,
  checkClientStatus: checkJobStatus,
  warnOfCreate: warnOfPodNames,
  columns: [
    nameColumn,
    textColumn('Status', 'How far it is.', jobState),
    textColumn('Completions', 'Pods that succeeded, of those that must.', completions),
    textColumn('Duration', 'How long it took, or takes.', duration),
    ageColumn,
    ...templateColumns,
  ],
  selectableFields: { 'status.successful': ({ status }) => String(status?.succeeded ?? 0) },
});

export function hasJobCondition({ status }: Pick<Job, 'status'>, type: string): boolean {
  return status?.conditions?.some((found) => found.type === type && found.status === 'True') === true;
}

function jobState(job: Job): string {
  if (hasJobCondition(job, 'Complete')) return 'Complete';
  if (hasJobCondition(job, 'Failed')) return 'Failed';
  if (job.metadata.deletionTimestamp !== undefined) return 'Terminating';
  if (hasJobCondition(job, 'Suspended')) return 'Suspended';
  if (hasJobCondition(job, 'FailureTarget')) return 'FailureTarget';
  return hasJobCondition(job, 'SuccessCriteriaMet') ? 'SuccessCriteriaMet' : 'Running';
}

function completions({ spec, status }: Job): string {
  const done = status?.succeeded ?? 0;
  if (spec.completions !== undefined) return `${done}/${spec.completions}`;
  const parallelism = spec.parallelism ?? 0;
  return parallelism > 1 ? `${done}/1 of ${parallelism}` : `${done}/1`;
}

function duration({ status }: Job, nowMs: number): string {
  const startMs = parseTime(status?.startTime ?? '');
  if (startMs === undefined) return '';
  return formatDuration((parseTime(status?.completionTime ?? '') ?? nowMs) - startMs);
}
