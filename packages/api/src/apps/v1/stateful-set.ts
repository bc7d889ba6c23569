import { templateColumns } from '../../core/v1/template-columns.ts';
import { checkCollisionCount, checkReplicaCounts } from '../../core/v1/workload-status.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, scaleSubresource, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { type BasicCondition, workloadCondition } from '../../meta/v1/basic-condition.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, int64, list, nested, text } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsLabel } from '../../text/name-format.ts';
import { checkRolloutAnnotations } from './rollout-annotations.ts';
import { type StatefulSetSpec, statefulSetSpec } from './stateful-set-spec.ts';

const statefulSetCondition = workloadCondition('apps.v1', 'StatefulSet');

export interface StatefulSetStatus {
  readonly observedGeneration?: Int64;
  readonly replicas: number;
  readonly readyReplicas?: number;
  readonly currentReplicas?: number;
  readonly updatedReplicas?: number;
  readonly currentRevision?: string;
  readonly updateRevision?: string;
  readonly collisionCount?: number;
  readonly conditions?: readonly BasicCondition[];
  readonly availableReplicas: number;
}

const statefulSetStatus: Message<StatefulSetStatus> = message({
  name: 'apps.v1.StatefulSetStatus',
  description: 'The observed state of a StatefulSet.',
  fields: {
    observedGeneration: int64(1, 'The generation that this status describes.', { min: 0 }),
    replicas: required(int32(2, 'The total number of pods.', { min: 0 })),
    readyReplicas: int32(3, 'The number of ready pods.', { min: 0 }),
    currentReplicas: int32(4, 'The number of pods at currentRevision.', { min: 0 }),
    updatedReplicas: int32(5, 'The number of pods at updateRevision.', { min: 0 }),
    currentRevision: text(6, 'The revision of the pods before the current update.'),
    updateRevision: text(7, 'The revision to which the pods are being updated.'),
    collisionCount: int32(9, 'The number of revision hash collisions.', { keepZero: true, min: 0 }),
    conditions: list(10, 'The current conditions.', statefulSetCondition, mergedBy('type')),
    availableReplicas: filled(int32(11, 'The number of pods that have been ready for minReadySeconds.', { min: 0 })),
  },
});

export interface StatefulSet extends ApiObject {
  readonly spec: StatefulSetSpec;
  readonly status?: StatefulSetStatus;
}

const statefulSetMessage: Message<StatefulSet> = message({
  name: 'apps.v1.StatefulSet',
  description: 'Runs pods that each have a stable name and their own persistent storage.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The desired replica count and pod template.', statefulSetSpec)),
    status: nested(3, 'The observed replica counts.', statefulSetStatus, {
      default: { replicas: 0, availableReplicas: 0 },
    }),
  },
});

export const statefulSet: Kind<StatefulSet> = kind({
  group: 'apps',
  version: 'v1',
  kind: 'StatefulSet',
  plural: 'statefulsets',
  singular: 'statefulset',
  shortNames: ['sts'],
  categories: ['all'],
  namespaced: true,
  message: statefulSetMessage,
  verbs: allVerbs,
  subresources: [statusSubresource, scaleSubresource],
  // The name is part of the host names of the pods.
  nameError: checkDnsLabel,
  prepareForCreate: (object) => {
    object.status = { replicas: 0, availableReplicas: 0 };
  },
  specChanged: specDiffers,
  checkClientStatus(object, old, errors) {
    checkReplicaCounts(object.status, ['currentReplicas', 'updatedReplicas'], errors);
    checkCollisionCount(object, old, errors);
  },
  checkCreate: (object, errors) => checkRolloutAnnotations('StatefulSet', object, errors),
  checkUpdate(object, old, errors) {
    checkStatefulSetUpdate(object, old, errors);
    checkRolloutAnnotations('StatefulSet', object, errors, old);
  },
  columns: [
    nameColumn,
    textColumn(
      'Ready',
      'Ready replicas out of the desired replicas.',
      ({ spec, status }) => `${status?.readyReplicas ?? 0}/${spec.replicas ?? 0}`,
    ),
    ageColumn,
    ...templateColumns.filter(({ name }) => name !== 'Selector'),
  ],
});

const mutableFields = [
  'replicas',
  'ordinals',
  'template',
  'updateStrategy',
  'revisionHistoryLimit',
  'persistentVolumeClaimRetentionPolicy',
  'minReadySeconds',
] as const;

function checkStatefulSetUpdate({ spec }: StatefulSet, { spec: before }: StatefulSet, errors: FieldErrorList): void {
  const fixed = (value: StatefulSetSpec): object =>
    Object.fromEntries(Object.entries(value).filter(([name]) => !(mutableFields as readonly string[]).includes(name)));
  if (!deepEqual(fixed(spec), fixed(before)))
    errors.forbidden(
      'spec',
      `updates to statefulset spec for fields other than ${mutableFields
        .slice(0, -1)
        .map((name) => `'${name}'`)
        .join(', ')} and 'minReadySeconds' are forbidden`,
    );
}
