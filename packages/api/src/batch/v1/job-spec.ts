import { type PodTemplateSpec, podTemplateSpec } from '../../core/v1/pod-template.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { type ObjectMeta, objectMeta } from '../../meta/v1/object-meta.ts';
import { filled, required } from '../../schema/field.ts';
import { flag, int32, int64, nested, text } from '../../schema/field-builder.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { domainPrefixedPath } from '../../schema/text-formats.ts';
import { checkJobSpec } from './job-rules.ts';
import { type PodFailurePolicy, podFailurePolicy } from './pod-failure-policy.ts';
import { type SuccessPolicy, successPolicy } from './success-policy.ts';

export interface JobSpec {
  readonly parallelism?: number;
  readonly completions?: number;
  readonly activeDeadlineSeconds?: Int64;
  readonly selector?: LabelSelector;
  readonly manualSelector?: boolean;
  readonly template: PodTemplateSpec;
  readonly backoffLimit?: number;
  readonly ttlSecondsAfterFinished?: number;
  readonly completionMode?: string;
  readonly suspend?: boolean;
  readonly podFailurePolicy?: PodFailurePolicy;
  readonly backoffLimitPerIndex?: number;
  readonly maxFailedIndexes?: number;
  readonly podReplacementPolicy?: string;
  readonly managedBy?: string;
  readonly successPolicy?: SuccessPolicy;
}

export const jobSpec: Message<JobSpec> = message({
  name: 'batch.v1.JobSpec',
  description: 'What is to be done, how often, and what follows from failures.',
  fields: {
    parallelism: int32(1, 'How many pods work at a time.', { keepZero: true, min: 0 }),
    completions: int32(2, 'How many must succeed.', { keepZero: true, min: 0 }),
    activeDeadlineSeconds: int64(3, 'After this time the Job fails.', { keepZero: true, min: 0 }),
    selector: nested(4, 'The pods that belong to it; made by the server.', labelSelector),
    manualSelector: flag(5, "Whether the selector is the user's.", { keepZero: true }),
    template: required(nested(6, 'What the pods are made from.', podTemplateSpec)),
    backoffLimit: int32(7, 'How many failures end it.', { keepZero: true, min: 0 }),
    ttlSecondsAfterFinished: int32(8, 'How long it is kept when it has ended.', { keepZero: true, min: 0 }),
    completionMode: text(9, 'Whether the pods are numbered.', {
      keepZero: true,

      values: ['Indexed', 'NonIndexed'],
    }),
    suspend: flag(10, 'Whether it waits.', { keepZero: true }),
    podFailurePolicy: nested(11, 'What follows from failures, by their kind.', podFailurePolicy),
    backoffLimitPerIndex: int32(12, 'How many failures end an index.', { keepZero: true, min: 0 }),
    maxFailedIndexes: int32(13, 'How many failed indexes end the Job.', { keepZero: true, min: 0 }),
    podReplacementPolicy: text(14, 'Whether a pod that is ending is replaced at once.', {
      keepZero: true,
      values: ['Failed', 'TerminatingOrFailed'],
    }),
    managedBy: text(15, 'Who looks after it, when it is not the cluster.', {
      keepZero: true,
      format: domainPrefixedPath,
      bytesMax: 63,
    }),
    successPolicy: nested(16, 'When it has succeeded before all of it has.', successPolicy),
  },

  check: checkJobSpec,
});

export interface JobTemplateSpec {
  readonly metadata?: ObjectMeta;
  readonly spec: JobSpec;
}

export const jobTemplateSpec: Message<JobTemplateSpec> = message({
  name: 'batch.v1.JobTemplateSpec',
  description: 'What Jobs are made from.',
  fields: {
    metadata: nested(1, 'Labels and annotations of the Jobs.', objectMeta, { default: {} }),
    spec: filled(nested(2, 'What they are to be.', jobSpec)),
  },
  check({ spec: { selector, manualSelector } }, faults) {
    if (selector !== undefined) faults.invalid('spec.selector', selector, '`selector` will be auto-generated');
    if (manualSelector === true) faults.unsupported('spec.manualSelector', true, ['nil', 'false']);
  },
});
