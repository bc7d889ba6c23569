import { checkClaimSpec } from '../../core/v1/claim-validation.ts';
import { type PersistentVolumeClaim, persistentVolumeClaimMessage } from '../../core/v1/persistent-volume-claim.ts';
import { type PodTemplateSpec, podTemplateSpec } from '../../core/v1/pod-template.ts';
import { FieldErrorList } from '../../errors/field-error-list.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, intOrString, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel } from '../../schema/text-formats.ts';
import { checkDnsLabel } from '../../text/name-format.ts';
import { fillStatefulSetSpec, fillStatefulSetStrategy } from './workload-defaults.ts';
import { checkStatefulSetSpec, checkStatefulSetStrategy } from './workload-validation.ts';

export interface RollingUpdateStatefulSetStrategy {
  readonly partition?: number;
  readonly maxUnavailable?: number | string;
}

const rollingUpdateStatefulSetStrategy: Message<RollingUpdateStatefulSetStrategy> = message({
  name: 'apps.v1.RollingUpdateStatefulSetStrategy',
  description: 'Selects which pods a rolling update replaces, and how many at once.',
  fields: {
    partition: int32(1, 'Pods with an ordinal below this number are not updated.', {
      keepZero: true,
      default: 0,
      min: 0,
    }),
    maxUnavailable: intOrString(2, 'The maximum number or percentage of unavailable pods during an update.', {
      keepZero: true,
    }),
  },
});

export interface StatefulSetUpdateStrategy {
  readonly type?: string;
  readonly rollingUpdate?: RollingUpdateStatefulSetStrategy;
}

const statefulSetUpdateStrategy: Message<StatefulSetUpdateStrategy> = message({
  name: 'apps.v1.StatefulSetUpdateStrategy',
  description: 'The strategy for replacing old pods with new ones.',
  fields: {
    type: text(1, 'RollingUpdate replaces pods from the highest ordinal down. OnDelete waits for their deletion.', {
      default: 'RollingUpdate',
      values: ['OnDelete', 'RollingUpdate'],
    }),
    rollingUpdate: nested(2, 'Parameters for the RollingUpdate strategy.', rollingUpdateStatefulSetStrategy),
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
    description: 'Whether the PersistentVolumeClaims of removed pods are kept or deleted.',
    fields: {
      whenDeleted: text(1, 'The policy when the StatefulSet is deleted.', {
        default: 'Retain',
        values: ['Delete', 'Retain'],
      }),
      whenScaled: text(2, 'The policy when the StatefulSet is scaled down.', {
        default: 'Retain',
        values: ['Delete', 'Retain'],
      }),
    },
  });

export interface StatefulSetOrdinals {
  readonly start: number;
}

const statefulSetOrdinals: Message<StatefulSetOrdinals> = message({
  name: 'apps.v1.StatefulSetOrdinals',
  description: 'The numbering of the pods.',
  fields: {
    start: filled(int32(1, 'The ordinal of the first pod.', { min: 0 })),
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
  description: 'The desired state of a StatefulSet.',
  fields: {
    replicas: int32(1, 'The desired number of pods.', { keepZero: true, default: 1, min: 0 }),
    selector: required(nested(2, 'A label selector for the managed pods.', labelSelector, { staysAbsent: true })),
    template: required(nested(3, 'The template for new pods.', podTemplateSpec)),
    volumeClaimTemplates: list(
      4,
      'Templates for the PersistentVolumeClaims of each pod. The claims outlive the pod.',
      persistentVolumeClaimMessage,
      atomicList,
    ),
    serviceName: text(5, 'The headless Service that gives the pods their DNS names.', {
      keepZero: true,
      default: '',
      mayBeEmpty: true,
      format: dnsLabel,
    }),
    podManagementPolicy: text(6, 'Whether pods are created and deleted in order or in parallel.', {
      default: 'OrderedReady',
      values: ['OrderedReady', 'Parallel'],
    }),
    updateStrategy: nested(7, 'The strategy for replacing old pods.', statefulSetUpdateStrategy, { default: {} }),
    revisionHistoryLimit: int32(8, 'How many old revisions are kept for a rollback; all of them when negative.', {
      keepZero: true,
      default: 10,
    }),
    minReadySeconds: int32(9, 'Seconds that a pod must be ready before it counts as available.', { min: 0 }),
    persistentVolumeClaimRetentionPolicy: nested(
      10,
      'Whether the PersistentVolumeClaims of removed pods are kept or deleted.',
      statefulSetPersistentVolumeClaimRetentionPolicy,
    ),
    ordinals: nested(11, 'The numbering of the pods.', statefulSetOrdinals),
  },
  fill: fillStatefulSetSpec,
  check: checkStatefulSetSpec,
  warn({ revisionHistoryLimit = 0, volumeClaimTemplates = [] }, warnings) {
    for (const [index, { metadata, spec = {} }] of volumeClaimTemplates.entries()) {
      const found = new FieldErrorList();
      found.invalidIf('metadata.name', metadata?.name ?? '', checkDnsLabel(metadata?.name ?? ''));
      checkClaimSpec(spec, found);
      for (const { body, path } of found.errors)
        warnings.add(`volumeClaimTemplates[${index}].${path}`, `${body}; Kubernetes rejects this template`);
    }
    if (revisionHistoryLimit < 0)
      warnings.add(
        'revisionHistoryLimit',
        'a negative value retains all historical revisions; a value >= 0 is recommended',
      );
  },
});
