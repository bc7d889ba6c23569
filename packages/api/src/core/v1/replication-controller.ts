import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, scaleSubresource, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn } from '../../kind/table-column.ts';
import { type BasicCondition, workloadCondition } from '../../meta/v1/basic-condition.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, int64, list, nested, textMap } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type PodTemplateSpec, podTemplateSpec } from './pod-template.ts';
import { warnOfPodNames } from './pod-warnings.ts';
import { templateColumns } from './template-columns.ts';
import { checkTemplate, checkTemplateLabels } from './template-validation.ts';
import { checkReplicaCounts } from './workload-status.ts';

const replicationControllerCondition = workloadCondition('core.v1', 'ReplicationController', 'ReplicaFailure');

export interface ReplicationControllerSpec {
  readonly replicas?: number;
  readonly minReadySeconds?: number;
  readonly selector?: Readonly<Record<string, string>>;
  readonly template?: PodTemplateSpec;
}

const replicationControllerSpec: Message<ReplicationControllerSpec> = message({
  name: 'core.v1.ReplicationControllerSpec',
  description: 'The desired state of a ReplicationController.',
  fields: {
    replicas: int32(1, 'The desired number of pods.', { keepZero: true, default: 1, min: 0 }),
    minReadySeconds: int32(4, 'Seconds that a pod must be ready before it counts as available.', { min: 0 }),
    selector: textMap(2, 'The labels of the managed pods.', { atomic: true }),
    template: nested(3, 'The template for new pods.', podTemplateSpec),
  },
  check({ selector = {}, template }, errors) {
    const isEmpty = Object.keys(selector).length === 0;
    if (isEmpty) errors.required('selector');
    if (template === undefined) errors.required('template');
    else if (!isEmpty) checkTemplateLabels({ matchLabels: selector }, template, errors);
    checkTemplate(template, errors);
  },
});

export interface ReplicationControllerStatus {
  readonly replicas: number;
  readonly fullyLabeledReplicas?: number;
  readonly observedGeneration?: Int64;
  readonly readyReplicas?: number;
  readonly availableReplicas?: number;
  readonly conditions?: readonly BasicCondition[];
}

const replicationControllerStatus: Message<ReplicationControllerStatus> = message({
  name: 'core.v1.ReplicationControllerStatus',
  description: 'The observed state of a ReplicationController.',
  fields: {
    replicas: required(int32(1, 'The total number of pods, excluding terminating ones.', { min: 0 })),
    fullyLabeledReplicas: int32(2, 'The number of pods that have all labels of the template.', { min: 0 }),
    observedGeneration: int64(3, 'The generation that this status describes.', { min: 0 }),
    readyReplicas: int32(4, 'The number of ready pods.', { min: 0 }),
    availableReplicas: int32(5, 'The number of pods that have been ready for minReadySeconds.', { min: 0 }),
    conditions: list(6, 'The current conditions.', replicationControllerCondition, mergedBy('type')),
  },
});

export interface ReplicationController extends ApiObject {
  readonly spec: ReplicationControllerSpec;
  readonly status?: ReplicationControllerStatus;
}

const replicationControllerMessage: Message<ReplicationController> = message({
  name: 'core.v1.ReplicationController',
  description: 'Keeps a given number of identical pods running. Superseded by ReplicaSet.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The desired replica count and pod template.', replicationControllerSpec)),
    status: nested(3, 'The observed replica counts.', replicationControllerStatus, { default: { replicas: 0 } }),
  },
});

export const replicationController: Kind<ReplicationController> = kind({
  group: '',
  version: 'v1',
  kind: 'ReplicationController',
  plural: 'replicationcontrollers',
  singular: 'replicationcontroller',
  shortNames: ['rc'],
  categories: ['all'],
  namespaced: true,
  message: replicationControllerMessage,
  verbs: allVerbs,
  subresources: [statusSubresource, scaleSubresource],
  nameError: checkDnsSubdomain,
  fill: (object) => {
    const labels = object.spec.template?.metadata?.labels ?? {};
    if (Object.keys(object.spec.selector ?? {}).length === 0) object.spec.selector = { ...labels };
    if (Object.keys(object.metadata.labels ?? {}).length === 0) object.metadata.labels = { ...labels };
  },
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
    ...templateColumns.map((column) => ({
      ...column,
      cell: ({ spec }: ReplicationController, nowMs: number) =>
        column.cell({ spec: { ...spec, selector: { matchLabels: spec.selector ?? {} } } }, nowMs),
    })),
  ],
  selectableFields: { 'status.replicas': ({ status }) => String(status?.replicas ?? 0) },
});
