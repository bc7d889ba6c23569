import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { type ObjectMeta, objectMeta } from '../../meta/v1/object-meta.ts';
import { required } from '../../schema/field.ts';
import { flag, nested, quantityMap, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { warnOfResources } from './pod-warnings.ts';

export interface PersistentVolumeClaimVolumeSource {
  readonly claimName: string;
  readonly readOnly?: boolean;
}

export const persistentVolumeClaimVolumeSource: Message<PersistentVolumeClaimVolumeSource> = message({
  name: 'core.v1.PersistentVolumeClaimVolumeSource',
  description: 'The volume that is bound to a PersistentVolumeClaim.',
  fields: {
    claimName: required(text(1, 'Name of the claim.')),
    readOnly: flag(2, 'Whether the volume is mounted read-only.'),
  },
});

export interface VolumeResourceRequirements {
  readonly limits?: Readonly<Record<string, string>>;
  readonly requests?: Readonly<Record<string, string>>;
}

const volumeResourceRequirements: Message<VolumeResourceRequirements> = message({
  name: 'core.v1.VolumeResourceRequirements',
  description: 'The storage requests and limits of a volume.',
  fields: {
    limits: quantityMap(1, 'The maximum amount of storage.'),
    requests: quantityMap(2, 'The minimum amount of storage.'),
  },
  warn: warnOfResources,
});

export interface TypedLocalObjectReference {
  readonly apiGroup?: string;
  readonly kind: string;
  readonly name: string;
}

export const typedLocalObjectReference: Message<TypedLocalObjectReference> = message({
  name: 'core.v1.TypedLocalObjectReference',
  description: 'A reference to an object of any kind in the same namespace.',
  atomic: true,
  fields: {
    apiGroup: text(1, 'The API group of the object. Absent for the core group.', { keepZero: true }),
    kind: required(text(2, 'The kind of the object.')),
    name: required(text(3, 'The name of the object.')),
  },
});

export interface TypedObjectReference {
  readonly apiGroup?: string;
  readonly kind: string;
  readonly name: string;
  readonly namespace?: string;
}

const typedObjectReference: Message<TypedObjectReference> = message({
  name: 'core.v1.TypedObjectReference',
  description: 'A reference to an object of any kind in any namespace.',
  fields: {
    apiGroup: text(1, 'The API group of the object. Absent for the core group.', { keepZero: true }),
    kind: required(text(2, 'The kind of the object.')),
    name: required(text(3, 'The name of the object.')),
    namespace: text(4, 'The namespace of the object. Defaults to that of the referrer.', { keepZero: true }),
  },
});

export interface PersistentVolumeClaimSpec {
  readonly accessModes?: readonly string[];
  readonly resources?: VolumeResourceRequirements;
  readonly volumeName?: string;
  readonly selector?: LabelSelector;
  readonly storageClassName?: string;
  readonly volumeMode?: string;
  readonly dataSource?: TypedLocalObjectReference;
  readonly dataSourceRef?: TypedObjectReference;
  readonly volumeAttributesClassName?: string;
}

export const persistentVolumeClaimSpec: Message<PersistentVolumeClaimSpec> = message({
  name: 'core.v1.PersistentVolumeClaimSpec',
  description: 'The size, access modes and class of the requested volume.',
  fields: {
    accessModes: texts(1, 'The access modes that the volume must support.', atomicList),
    resources: nested(2, 'The requested size of the volume.', volumeResourceRequirements, { default: {} }),
    volumeName: text(3, 'The name of the bound PersistentVolume.'),
    selector: nested(4, 'Selects the PersistentVolumes that can be bound.', labelSelector),
    storageClassName: text(5, 'The StorageClass of the volume.', { keepZero: true }),
    volumeMode: text(6, 'Whether the volume is a file system or a raw block device.', {
      keepZero: true,
      values: ['Block', 'Filesystem'],
    }),
    dataSource: nested(7, 'A snapshot or claim from which to populate the volume.', typedLocalObjectReference),
    dataSourceRef: nested(8, 'An object of any kind from which to populate the volume.', typedObjectReference),
    volumeAttributesClassName: text(9, 'The name of the VolumeAttributesClass.', {
      keepZero: true,
      noEffect: 'is not supported yet and has no effect',
    }),
  },
});

export interface PersistentVolumeClaimTemplate {
  readonly metadata?: ObjectMeta;
  readonly spec: PersistentVolumeClaimSpec;
}

const persistentVolumeClaimTemplate: Message<PersistentVolumeClaimTemplate> = message({
  name: 'core.v1.PersistentVolumeClaimTemplate',
  description: 'A template for creating a PersistentVolumeClaim.',
  fields: {
    metadata: nested(1, 'Labels and annotations of the claim.', objectMeta),
    spec: required(nested(2, 'The spec of the claim.', persistentVolumeClaimSpec)),
  },
});

export interface EphemeralVolumeSource {
  readonly volumeClaimTemplate?: PersistentVolumeClaimTemplate;
}

export const ephemeralVolumeSource: Message<EphemeralVolumeSource> = message({
  name: 'core.v1.EphemeralVolumeSource',
  description: 'A volume whose PersistentVolumeClaim is created and deleted with the pod.',
  fields: {
    volumeClaimTemplate: nested(1, 'The template for the claim.', persistentVolumeClaimTemplate),
  },
});
