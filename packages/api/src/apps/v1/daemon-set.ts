import { isStopped } from '../../annotation/stopped-workloads.ts';
import { type PodTemplateSpec, podTemplateSpec } from '../../core/v1/pod-template.ts';
import { templateColumns } from '../../core/v1/template-columns.ts';
import { checkCollisionCount } from '../../core/v1/workload-status.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn, orNone, textColumn } from '../../kind/table-column.ts';
import { type BasicCondition, workloadCondition } from '../../meta/v1/basic-condition.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, int64, intOrString, list, nested, text } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkRolloutAnnotations } from './rollout-annotations.ts';
import { fillDaemonSetStrategy } from './workload-defaults.ts';
import { checkDaemonSetSpec, checkDaemonSetStrategy } from './workload-validation.ts';

const noDaemons = {
  currentNumberScheduled: 0,
  numberMisscheduled: 0,
  desiredNumberScheduled: 0,
  numberReady: 0,
};

export interface RollingUpdateDaemonSet {
  readonly maxUnavailable?: number | string;
  readonly maxSurge?: number | string;
}

const rollingUpdateDaemonSet: Message<RollingUpdateDaemonSet> = message({
  name: 'apps.v1.RollingUpdateDaemonSet',
  description: 'Limits on the number of pods that a rolling update replaces at once.',
  fields: {
    maxUnavailable: intOrString(1, 'The maximum number or percentage of unavailable pods during an update.', {
      keepZero: true,
      default: 1,
    }),
    maxSurge: intOrString(2, 'The maximum number or percentage of nodes that run both the old and the new pod.', {
      keepZero: true,
      default: 0,
    }),
  },
});

export interface DaemonSetUpdateStrategy {
  readonly type?: string;
  readonly rollingUpdate?: RollingUpdateDaemonSet;
}

const daemonSetUpdateStrategy: Message<DaemonSetUpdateStrategy> = message({
  name: 'apps.v1.DaemonSetUpdateStrategy',
  description: 'The strategy for replacing old pods with new ones.',
  fields: {
    type: text(1, 'RollingUpdate replaces pods gradually. OnDelete replaces a pod only after it is deleted.', {
      default: 'RollingUpdate',
      values: ['OnDelete', 'RollingUpdate'],
    }),
    rollingUpdate: nested(2, 'Parameters for the RollingUpdate strategy.', rollingUpdateDaemonSet),
  },
  fill: fillDaemonSetStrategy,
  check: checkDaemonSetStrategy,
});

export interface DaemonSetSpec {
  readonly selector: LabelSelector;
  readonly template: PodTemplateSpec;
  readonly updateStrategy?: DaemonSetUpdateStrategy;
  readonly minReadySeconds?: number;
  readonly revisionHistoryLimit?: number;
}

const daemonSetSpec: Message<DaemonSetSpec> = message({
  name: 'apps.v1.DaemonSetSpec',
  description: 'The desired state of a DaemonSet.',
  fields: {
    selector: required(
      nested(1, 'A label selector for the managed pods.', labelSelector, { immutable: true, staysAbsent: true }),
    ),
    template: required(nested(2, 'The template for new pods.', podTemplateSpec)),
    updateStrategy: nested(3, 'The strategy for replacing old pods.', daemonSetUpdateStrategy, { default: {} }),
    minReadySeconds: int32(4, 'Seconds that a pod must be ready before it counts as available.', { min: 0 }),
    revisionHistoryLimit: int32(6, 'The number of old revisions to keep for rollbacks.', {
      keepZero: true,
      default: 10,
      min: 0,
    }),
  },
  check: checkDaemonSetSpec,
});

const daemonSetCondition = workloadCondition('apps.v1', 'DaemonSet');

export interface DaemonSetStatus {
  readonly currentNumberScheduled: number;
  readonly numberMisscheduled: number;
  readonly desiredNumberScheduled: number;
  readonly numberReady: number;
  readonly observedGeneration?: Int64;
  readonly updatedNumberScheduled?: number;
  readonly numberAvailable?: number;
  readonly numberUnavailable?: number;
  readonly collisionCount?: number;
  readonly conditions?: readonly BasicCondition[];
}

const daemonSetStatus: Message<DaemonSetStatus> = message({
  name: 'apps.v1.DaemonSetStatus',
  description: 'The observed state of a DaemonSet.',
  fields: {
    currentNumberScheduled: required(int32(1, 'The number of nodes that run the pod and should run it.', { min: 0 })),
    numberMisscheduled: required(int32(2, 'The number of nodes that run the pod but should not.', { min: 0 })),
    desiredNumberScheduled: required(int32(3, 'The number of nodes that should run the pod.', { min: 0 })),
    numberReady: required(int32(4, 'The number of nodes with a ready pod.', { min: 0 })),
    observedGeneration: int64(5, 'The generation that this status describes.', { min: 0 }),
    updatedNumberScheduled: int32(6, 'The number of nodes with an up-to-date pod.', { min: 0 }),
    numberAvailable: int32(7, 'The number of nodes whose pod has been ready for minReadySeconds.', { min: 0 }),
    numberUnavailable: int32(8, 'The number of nodes that should have an available pod but do not.', { min: 0 }),
    collisionCount: int32(9, 'The number of template hash collisions.', { keepZero: true, min: 0 }),
    conditions: list(10, 'The current conditions.', daemonSetCondition, mergedBy('type')),
  },
});

export interface DaemonSet extends ApiObject {
  readonly spec: DaemonSetSpec;
  readonly status?: DaemonSetStatus;
}

const daemonSetMessage: Message<DaemonSet> = message({
  name: 'apps.v1.DaemonSet',
  description: 'Runs one pod on every eligible node.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The pod template and update strategy.', daemonSetSpec)),
    status: nested(3, 'The observed state of the DaemonSet.', daemonSetStatus, { default: noDaemons }),
  },
});

/** Counts the changes of the template; pods carry the number as the label `pod-template-generation`. */
export const templateGenerationAnnotation = 'deprecated.daemonset.template.generation';

function templateGeneration({ annotations }: ObjectMeta): number {
  const generation = Number(annotations?.[templateGenerationAnnotation]);
  return Number.isSafeInteger(generation) && generation > 0 ? generation : 1;
}

export const daemonSet: Kind<DaemonSet> = kind({
  group: 'apps',
  version: 'v1',
  kind: 'DaemonSet',
  plural: 'daemonsets',
  singular: 'daemonset',
  shortNames: ['ds'],
  categories: ['all'],
  namespaced: true,
  message: daemonSetMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameError: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = { ...noDaemons };
    const { metadata } = object;
    metadata.annotations = {
      ...metadata.annotations,
      [templateGenerationAnnotation]: String(templateGeneration(metadata)),
    };
  },
  prepareForUpdate: ({ metadata, spec }, old) => {
    const generation = templateGeneration(old.metadata) + Number(!deepEqual(spec.template, old.spec.template));
    metadata.annotations = { ...metadata.annotations, [templateGenerationAnnotation]: String(generation) };
  },
  // Dependents must not take the status of a stopped DaemonSet for that of the started one.
  specChanged: (one, other) => specDiffers(one, other) || isStopped(one) !== isStopped(other),
  checkClientStatus: checkCollisionCount,
  checkCreate: (object, errors) => checkRolloutAnnotations('DaemonSet', object, errors),
  checkUpdate: (object, old, errors) => checkRolloutAnnotations('DaemonSet', object, errors, old),
  columns: [
    nameColumn,
    numberColumn(
      'Desired',
      'The number of nodes that should run the pod.',
      ({ status }) => status?.desiredNumberScheduled ?? 0,
    ),
    numberColumn(
      'Current',
      'The number of nodes that run the pod.',
      ({ status }) => status?.currentNumberScheduled ?? 0,
    ),
    numberColumn('Ready', 'The number of nodes with a ready pod.', ({ status }) => status?.numberReady ?? 0),
    numberColumn(
      'Up-to-date',
      'The number of nodes with an up-to-date pod.',
      ({ status }) => status?.updatedNumberScheduled ?? 0,
    ),
    numberColumn(
      'Available',
      'The number of nodes with an available pod.',
      ({ status }) => status?.numberAvailable ?? 0,
    ),
    textColumn('Node Selector', 'The node selector of the pod template.', ({ spec }) =>
      orNone(
        Object.entries(spec.template.spec?.nodeSelector ?? {})
          .map(([name, value]) => `${name}=${value}`)
          .join(','),
      ),
    ),
    ageColumn,
    ...templateColumns,
  ],
});
