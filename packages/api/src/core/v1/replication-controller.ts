import { templateColumns } from '../../apps/v1/template-columns.ts';
import { checkReplicaCounts } from '../../apps/v1/workload-status.ts';
import { checkTemplate, checkTemplateLabels } from '../../apps/v1/workload-validation.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, scaleSubresource, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn } from '../../kind/table-column.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, int64, list, nested, text, textMap, time } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-facts.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type PodTemplateSpec, podTemplateSpec } from './pod-template.ts';
import { warnOfPodNames } from './pod-warnings.ts';

export interface ReplicationControllerCondition {
  readonly type: string;
  readonly status: string;
  readonly lastTransitionTime?: string;
  readonly reason?: string;
  readonly message?: string;
}

const replicationControllerCondition: Message<ReplicationControllerCondition> = message({
  name: 'core.v1.ReplicationControllerCondition',
  description: 'One observation about a ReplicationController.',
  fields: {
    type: filled(text(1, 'What is observed, e.g. ReplicaFailure.')),
    status: filled(text(2, 'Whether it is so: True, False or Unknown.')),
    lastTransitionTime: time(3, 'When status last changed.'),
    reason: text(4, 'Why, as one word.'),
    message: text(5, 'Why, in a sentence.'),
  },
});

export interface ReplicationControllerSpec {
  readonly replicas?: number;
  readonly minReadySeconds?: number;
  readonly selector?: Readonly<Record<string, string>>;
  readonly template?: PodTemplateSpec;
}

const replicationControllerSpec: Message<ReplicationControllerSpec> = message({
  name: 'core.v1.ReplicationControllerSpec',
  description: 'How many pods of what kind there are to be.',
  fields: {
    replicas: int32(1, 'How many.', { keepZero: true, default: 1, min: 0 }),
    minReadySeconds: int32(4, 'How long a pod must be ready before it counts as available.', { min: 0 }),
    selector: textMap(2, 'Labels of the pods that belong to it.', { atomic: true }),
    template: nested(3, 'What new pods are made from.', podTemplateSpec),
  },
  check({ selector = {}, template }, faults) {
    const isEmpty = Object.keys(selector).length === 0;
    if (isEmpty) faults.required('selector');
    if (template === undefined) faults.required('template');
    else if (!isEmpty) checkTemplateLabels({ matchLabels: selector }, template, faults);
    checkTemplate(template, faults);
  },
});

export interface ReplicationControllerStatus {
  readonly replicas: number;
  readonly fullyLabeledReplicas?: number;
  readonly observedGeneration?: Int64;
  readonly readyReplicas?: number;
  readonly availableReplicas?: number;
  readonly conditions?: readonly ReplicationControllerCondition[];
}

const replicationControllerStatus: Message<ReplicationControllerStatus> = message({
  name: 'core.v1.ReplicationControllerStatus',
  description: 'How many pods there are.',
  fields: {
    replicas: required(int32(1, 'All of them.', { min: 0 })),
    fullyLabeledReplicas: int32(2, 'Those with all labels of the template.', { min: 0 }),
    observedGeneration: int64(3, 'Generation that this status is about.', { min: 0 }),
    readyReplicas: int32(4, 'Those that are ready.', { min: 0 }),
    availableReplicas: int32(5, 'Those that have been ready for minReadySeconds.', { min: 0 }),
    conditions: list(6, 'Observations.', replicationControllerCondition, mergedBy('type')),
  },
});

export interface ReplicationController extends ApiObject {
  readonly spec: ReplicationControllerSpec;
  readonly status?: ReplicationControllerStatus;
}

const replicationControllerMessage: Message<ReplicationController> = message({
  name: 'core.v1.ReplicationController',
  description: 'Keeps a number of equal pods running; ReplicaSets have taken its place.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'How many of what.', replicationControllerSpec)),
    status: nested(3, 'How many there are.', replicationControllerStatus, { default: { replicas: 0 } }),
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
  nameFault: checkDnsSubdomain,
  fill: (object) => {
    const labels = object.spec.template?.metadata?.labels ?? {};
    if (Object.keys(object.spec.selector ?? {}).length === 0) object.spec.selector = { ...labels };
    if (Object.keys(object.metadata.labels ?? {}).length === 0) object.metadata.labels = { ...labels };
  },
  prepareForCreate: (object) => {
    object.status = { replicas: 0 };
  },
  specChanged: specDiffers,
  checkClientStatus: ({ status }, _old, faults) => checkReplicaCounts(status, ['fullyLabeledReplicas'], faults),
  warnOfCreate: warnOfPodNames,
  columns: [
    nameColumn,
    numberColumn('Desired', 'Pods that there are to be.', ({ spec }) => spec.replicas ?? 0),
    numberColumn('Current', 'Pods that there are.', ({ status }) => status?.replicas ?? 0),
    numberColumn('Ready', 'Pods that are ready.', ({ status }) => status?.readyReplicas ?? 0),
    ageColumn,
    ...templateColumns.map((column) => ({
      ...column,
      cell: ({ spec }: ReplicationController, nowMs: number) =>
        column.cell({ spec: { ...spec, selector: { matchLabels: spec.selector ?? {} } } }, nowMs),
    })),
  ],
  selectableFields: { 'status.replicas': ({ status }) => String(status?.replicas ?? 0) },
});
