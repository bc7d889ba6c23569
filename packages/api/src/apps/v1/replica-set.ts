import { type PodTemplateSpec, podTemplateSpec } from '../../core/v1/pod-template.ts';
import { warnOfPodNames } from '../../core/v1/pod-warnings.ts';
import { templateColumns } from '../../core/v1/template-columns.ts';
import { checkReplicaCounts } from '../../core/v1/workload-status.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, scaleSubresource, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn } from '../../kind/table-column.ts';
import { type BasicCondition, workloadCondition } from '../../meta/v1/basic-condition.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, int64, list, nested } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkReplicaSetSpec } from './workload-validation.ts';

const replicaSetCondition = workloadCondition('apps.v1', 'ReplicaSet', 'ReplicaFailure');

export interface ReplicaSetSpec {
  readonly replicas?: number;
  readonly minReadySeconds?: number;
  readonly selector: LabelSelector;
  readonly template?: PodTemplateSpec;
}

const replicaSetSpec: Message<ReplicaSetSpec> = message({
  name: 'apps.v1.ReplicaSetSpec',
  description: 'The desired state of a ReplicaSet.',
  fields: {
    replicas: int32(1, 'The desired number of pods.', { keepZero: true, default: 1, min: 0 }),
    minReadySeconds: int32(4, 'Seconds that a pod must be ready before it counts as available.', { min: 0 }),
    selector: required(
      nested(2, 'A label selector for the managed pods.', labelSelector, { immutable: true, staysAbsent: true }),
    ),
    template: nested(3, 'The template for new pods.', podTemplateSpec, { default: {} }),
  },
  check: checkReplicaSetSpec,
});

export interface ReplicaSetStatus {
  readonly replicas: number;
  readonly fullyLabeledReplicas?: number;
  readonly observedGeneration?: Int64;
  readonly readyReplicas?: number;
  readonly availableReplicas?: number;
  readonly conditions?: readonly BasicCondition[];
  readonly terminatingReplicas?: number;
}

const replicaSetStatus: Message<ReplicaSetStatus> = message({
  name: 'apps.v1.ReplicaSetStatus',
  description: 'The observed state of a ReplicaSet.',
  fields: {
    replicas: filled(int32(1, 'The total number of pods, excluding terminating ones.', { min: 0 })),
    fullyLabeledReplicas: int32(2, 'The number of pods that have all labels of the template.', { min: 0 }),
    observedGeneration: int64(3, 'The generation that this status describes.', { min: 0 }),
    readyReplicas: int32(4, 'The number of ready pods.', { min: 0 }),
    availableReplicas: int32(5, 'The number of pods that have been ready for minReadySeconds.', { min: 0 }),
    conditions: list(6, 'The current conditions.', replicaSetCondition, mergedBy('type')),
    terminatingReplicas: int32(7, 'The number of terminating pods.', { keepZero: true, min: 0 }),
  },
});

export interface ReplicaSet extends ApiObject {
  readonly spec: ReplicaSetSpec;
  readonly status?: ReplicaSetStatus;
}

const replicaSetMessage: Message<ReplicaSet> = message({
  name: 'apps.v1.ReplicaSet',
  description: 'Keeps a given number of identical pods running.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The desired replica count and pod template.', replicaSetSpec)),
    status: nested(3, 'The observed replica counts.', replicaSetStatus, { default: { replicas: 0 } }),
  },
});

export const replicaSet: Kind<ReplicaSet> = kind({
  group: 'apps',
  version: 'v1',
  kind: 'ReplicaSet',
  plural: 'replicasets',
  singular: 'replicaset',
  shortNames: ['rs'],
  categories: ['all'],
  namespaced: true,
  message: replicaSetMessage,
  verbs: allVerbs,
  subresources: [statusSubresource, scaleSubresource],
  nameError: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = { replicas: 0 };
  },
  specChanged: specDiffers,
  checkClientStatus: ({ status }, _old, errors) => checkReplicaCounts(status, ['fullyLabeledReplicas'], errors),
  warnOnCreate: warnOfPodNames,
  columns: [
    nameColumn,
    numberColumn('Desired', 'The desired number of pods.', ({ spec }) => spec.replicas ?? 0),
    numberColumn('Current', 'The current number of pods.', ({ status }) => status?.replicas ?? 0),
    numberColumn('Ready', 'The number of ready pods.', ({ status }) => status?.readyReplicas ?? 0),
    ageColumn,
    ...templateColumns,
  ],
  selectableFields: {
    'status.replicas': ({ status }) => String(status?.replicas ?? 0),
  },
});
