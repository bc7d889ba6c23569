import { warnOfPodNames } from '../../core/v1/pod-warnings.ts';
import { templateColumns } from '../../core/v1/template-columns.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import type { BasicCondition } from '../../meta/v1/basic-condition.ts';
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

export interface JobCondition extends BasicCondition {
  readonly lastProbeTime?: string;
}

const jobCondition: Message<JobCondition> = message({
  name: 'batch.v1.JobCondition',
  description: 'A condition of a Job.',
  fields: {
    type: filled(
      text(1, 'The type of the condition: Complete, Failed, Suspended, SuccessCriteriaMet or FailureTarget.'),
    ),
    status: filled(text(2, 'The status of the condition: True, False or Unknown.')),
    lastProbeTime: time(3, 'The time at which the condition was last checked.'),
    lastTransitionTime: time(4, 'The time at which the status last changed.'),
    reason: text(5, 'A machine-readable reason in CamelCase.'),
    message: text(6, 'A human-readable explanation.'),
  },
});

export interface UncountedTerminatedPods {
  readonly succeeded?: readonly string[];
  readonly failed?: readonly string[];
}

const uncountedTerminatedPods: Message<UncountedTerminatedPods> = message({
  name: 'batch.v1.UncountedTerminatedPods',
  description: 'Terminated pods that the status counters do not include yet.',
  fields: {
    succeeded: texts(1, 'The UIDs of the pods that succeeded.', { listType: 'set' }),
    failed: texts(2, 'The UIDs of the pods that failed.', { listType: 'set' }),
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
  description: 'The observed state of a Job.',
  fields: {
    conditions: list(1, 'The current conditions.', jobCondition, {
      listType: 'atomic',
      mergeKey: 'type',
      patchStrategy: 'merge',
    }),
    startTime: time(2, 'The time at which the Job started or was last resumed.'),
    completionTime: time(3, 'The time at which the Job succeeded.'),
    active: int32(4, 'The number of pending and running pods.', { min: 0 }),
    succeeded: int32(5, 'The number of pods that succeeded.', { min: 0 }),
    failed: int32(6, 'The number of pods that failed.', { min: 0 }),
    completedIndexes: text(7, 'The indexes that succeeded, e.g. 0-2,5.'),
    uncountedTerminatedPods: nested(
      8,
      'Terminated pods that the counters do not include yet.',
      uncountedTerminatedPods,
    ),
    ready: int32(9, 'The number of ready pods.', { keepZero: true, min: 0 }),
    failedIndexes: text(10, 'The indexes that failed.', { keepZero: true }),
    terminating: int32(11, 'The number of terminating pods.', { keepZero: true, min: 0 }),
  },
});

export interface Job extends ApiObject {
  readonly spec: JobSpec;
  readonly status?: JobStatus;
}

const jobMessage: Message<Job> = message({
  name: 'batch.v1.Job',
  description: 'Runs pods until a given number of them complete successfully.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The pod template and the completion criteria.', jobSpec)),
    status: nested(3, 'The observed state.', jobStatus, { default: {} }),
  },
  check: checkJobSelector,
});

export const job: Kind<Job> = kind({
  group: 'batch',
  version: 'v1',
  kind: 'Job',
  plural: 'jobs',
  singular: 'job',
  categories: ['all'],
  namespaced: true,
  message: jobMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameError: checkDnsSubdomain,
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
  warnOnCreate: warnOfPodNames,
  columns: [
    nameColumn,
    textColumn('Status', 'The state of the Job.', jobState),
    textColumn('Completions', 'Successful pods out of the required completions.', completions),
    textColumn('Duration', 'How long the Job ran, or has been running.', duration),
    ageColumn,
    ...templateColumns,
  ],
  selectableFields: { 'status.successful': ({ status }) => String(status?.succeeded ?? 0) },
});

function hasJobCondition({ status }: Pick<Job, 'status'>, type: string): boolean {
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
