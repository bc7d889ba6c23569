import { type PersistentVolumeClaim, persistentVolumeClaimMessage } from '../../core/v1/persistent-volume-claim.ts';
import { type PodTemplateSpec, podTemplateSpec } from '../../core/v1/pod-template.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, intOrString, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-facts.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel } from '../../schema/text-formats.ts';
import { fillStatefulSetSpec, fillStatefulSetStrategy } from './workload-defaults.ts';
import { checkStatefulSetSpec, checkStatefulSetStrategy } from './workload-validation.ts';

export interface RollingUpdateStatefulSetStrategy {
  readonly partition?: number;
  readonly maxUnavailable?: number | string;
}

const rollingUpdateStatefulSetStrategy: Message<RollingUpdateStatefulSetStrategy> = message({
  name: 'apps.v1.RollingUpdateStatefulSetStrategy',
  description: 'Which pods are replaced, and how many at a time.',
  fields: {
    partition: int32(1, 'Pods below this number keep what they have.', { keepZero: true, default: 0, min: 0 }),
    maxUnavailable: intOrString(2, 'How many may be missing, as a number or a percentage.', { keepZero: true }),
  },
});

export interface StatefulSetUpdateStrategy {
  readonly type?: string;
  readonly rollingUpdate?: RollingUpdateStatefulSetStrategy;
}

const statefulSetUpdateStrategy: Message<StatefulSetUpdateStrategy> = message({
  name: 'apps.v1.StatefulSetUpdateStrategy',
  description: 'How old pods are replaced by new ones.',
  fields: {
    type: text(1, 'RollingUpdate replaces them from the last to the first, OnDelete when somebody deletes them.', {
      default: 'RollingUpdate',
      values: ['OnDelete', 'RollingUpdate'],
    }),
    rollingUpdate: nested(2, 'Settings of RollingUpdate.', rollingUpdateStatefulSetStrategy),
  },
  fill: fillStatefulSetStrategy,
  check: checkStatefulSetStrategy,
});

export interface StatefulSetPersistentVolumeClaimRetentionPolicy {
  readonly whenDeleted?: string;
  readonly whenScaled?: string;
}

const statefulSetPersistentVolumeClaimRetentionPolicy: Message<StatefulSetPersistentVolumeClaimRetentionPolicy> =
  message({
    name: 'apps.v1.StatefulSetPersistentVolumeClaimRetentionPolicy',
    description: 'What becomes of the claims of pods that go.',
    fields: {
      whenDeleted: text(1, 'When the StatefulSet is deleted.', { default: 'Retain', values: ['Delete', 'Retain'] }),
      whenScaled: text(2, 'When there are to be fewer pods.', { default: 'Retain', values: ['Delete', 'Retain'] }),
    },
  });

export interface StatefulSetOrdinals {
  readonly start: number;
}

const statefulSetOrdinals: Message<StatefulSetOrdinals> = message({
  name: 'apps.v1.StatefulSetOrdinals',
  description: 'The numbers of the pods.',
  fields: {
    start: filled(int32(1, 'The first number.', { min: 0 })),
  },
});

export interface StatefulSetSpec {
  readonly replicas?: number;
  readonly selector: LabelSelector;
  readonly template: PodTemplateSpec;
  readonly volumeClaimTemplates?: readonly PersistentVolumeClaim[];
  readonly serviceName?: string;
  readonly podManagementPolicy?: string;
  readonly updateStrategy?: StatefulSetUpdateStrategy;
  readonly revisionHistoryLimit?: number;
  readonly minReadySeconds?: number;
  readonly persistentVolumeClaimRetentionPolicy?: StatefulSetPersistentVolumeClaimRetentionPolicy;
  readonly ordinals?: StatefulSetOrdinals;
}

export const statefulSetSpec: Message<StatefulSetSpec> = message({
  name: 'apps.v1.StatefulSetSpec',
  description: 'How many pods there are to be, each with a name and storage of its own.',
  fields: {
    replicas: int32(1, 'How many.', { keepZero: true, default: 1, min: 0 }),
    selector: required(nested(2, 'The pods that belong to it.', labelSelector, { staysAbsent: true })),
    template: required(nested(3, 'What new pods are made from.', podTemplateSpec)),
    volumeClaimTemplates: list(
      4,
      'Claims that each pod gets; they outlive it.',
      persistentVolumeClaimMessage,
      atomicList,
    ),
    serviceName: text(5, 'The headless Service that gives the pods their names.', {
      keepZero: true,
      default: '',
      mayBeEmpty: true,
      format: dnsLabel,
    }),
    podManagementPolicy: text(6, 'One after the other, or all at once.', {
      default: 'OrderedReady',
      values: ['OrderedReady', 'Parallel'],
    }),
    updateStrategy: nested(7, 'How old pods are replaced.', statefulSetUpdateStrategy, { default: {} }),
    revisionHistoryLimit: int32(8, 'How many old revisions are kept for a rollback; all of them when negative.', {
      keepZero: true,
      default: 10,
    }),
    minReadySeconds: int32(9, 'How long a pod must be ready before it counts as available.', { min: 0 }),
    persistentVolumeClaimRetentionPolicy: nested(
      10,
      'What becomes of the claims of pods that go.',
      statefulSetPersistentVolumeClaimRetentionPolicy,
    ),
    ordinals: nested(11, 'The numbers of the pods.', statefulSetOrdinals),
  },
  fill: fillStatefulSetSpec,
  check: checkStatefulSetSpec,
  warn({ revisionHistoryLimit = 0 }, warnings) {
    if (revisionHistoryLimit < 0)
      warnings.add(
        'revisionHistoryLimit',
        'a negative value retains all historical revisions; a value >= 0 is recommended',
      );
  },
});
