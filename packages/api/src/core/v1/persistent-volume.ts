import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn, wide } from '../../kind/table-column.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { given, nested, text, time } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkAccessAndClass, checkStorageSize, warnOfClassAnnotation } from './claim-validation.ts';
import { namedStorageClass } from './class-choice.ts';
import { type PersistentVolumeSpec, persistentVolumeSpec, volumeSourceOf } from './persistent-volume-spec.ts';

const shortNames: Readonly<Record<string, string>> = {
  ReadWriteOnce: 'RWO',
  ReadOnlyMany: 'ROX',
  ReadWriteMany: 'RWX',
  ReadWriteOncePod: 'RWOP',
};

export interface PersistentVolumeStatus {
  readonly phase?: string;
  readonly message?: string;
  readonly reason?: string;
  readonly lastPhaseTransitionTime?: string;
}

const persistentVolumeStatus: Message<PersistentVolumeStatus> = message({
  name: 'core.v1.PersistentVolumeStatus',
  description: 'The observed state of a PersistentVolume.',
  fields: {
    phase: text(1, 'Available, Bound, Released, Failed or Pending.', { default: 'Pending' }),
    message: text(2, 'A human-readable explanation.'),
    reason: text(3, 'A machine-readable reason in CamelCase.'),
    lastPhaseTransitionTime: time(4, 'The time at which the phase last changed.', { keepZero: true }),
  },
});

export interface PersistentVolume extends ApiObject {
  readonly spec?: PersistentVolumeSpec;
  readonly status?: PersistentVolumeStatus;
}

const persistentVolumeMessage: Message<PersistentVolume> = message({
  name: 'core.v1.PersistentVolume',
  description: 'A storage volume in the cluster. Pods use it through a PersistentVolumeClaim.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The storage and its capacity.', persistentVolumeSpec, { default: {} }),
    status: nested(3, 'The observed state of the volume.', persistentVolumeStatus, { default: {} }),
  },
  check: checkPersistentVolume,
  warn: warnOfClassAnnotation,
});

/** Blocks the deletion of a volume while it is bound to a claim. */
export const volumeFinalizer = 'kubernetes.io/pv-protection';

/** Adds a protection finalizer, so that a new object is protected from the moment it is created. */
export function withFinalizer(finalizer: string, finalizers: readonly string[] = []): string[] {
  return finalizers.includes(finalizer) ? [...finalizers] : [...finalizers, finalizer];
}

export const persistentVolume: Kind<PersistentVolume> = kind({
  group: '',
  version: 'v1',
  kind: 'PersistentVolume',
  plural: 'persistentvolumes',
  singular: 'persistentvolume',
  shortNames: ['pv'],
  namespaced: false,
  message: persistentVolumeMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = given({ phase: 'Pending', lastPhaseTransitionTime: object.metadata.creationTimestamp });
    object.metadata.finalizers = withFinalizer(volumeFinalizer, object.metadata.finalizers);
  },
  completedStatus({ status }, { status: before }, now) {
    const [sent, stored] = [status?.lastPhaseTransitionTime, before?.lastPhaseTransitionTime];
    const isSamePhase = status?.phase === before?.phase;
    return given({
      ...status,
      lastPhaseTransitionTime: isSamePhase ? (sent ?? stored) : sent === undefined || sent === stored ? now : sent,
    });
  },
  checkUpdate: ({ spec = {} }, { spec: before = {} }, errors) => {
    // The Secret for expansion can be added later, for example after the driver gains support for it.
    const secret = before.csi?.controllerExpandSecretRef ?? spec.csi?.controllerExpandSecretRef;
    const old = {
      ...volumeSourceOf(before),
      ...(before.csi !== undefined && { csi: { ...before.csi, controllerExpandSecretRef: secret } }),
    };
    if (!deepEqual(volumeSourceOf(spec), old))
      errors.forbidden('spec.persistentvolumesource', 'spec.persistentvolumesource is immutable after creation');
    if (before.nodeAffinity !== undefined && !deepEqual(spec.nodeAffinity ?? {}, before.nodeAffinity))
      errors.invalid('spec.nodeAffinity', spec.nodeAffinity ?? null, 'field is immutable');
  },
  columns: [
    nameColumn,
    textColumn('Capacity', 'The capacity of the volume.', ({ spec }) => spec?.capacity?.['storage'] ?? ''),
    textColumn('Access Modes', 'The access modes of the volume.', ({ spec }) => shortAccessModes(spec?.accessModes)),
    textColumn('Reclaim Policy', 'The reclaim policy.', ({ spec }) => spec?.persistentVolumeReclaimPolicy ?? ''),
    textColumn('Status', 'The phase of the volume.', ({ metadata, status }) =>
      metadata.deletionTimestamp === undefined ? (status?.phase ?? '') : 'Terminating',
    ),
    textColumn('Claim', 'The PersistentVolumeClaim that the volume is bound to.', ({ spec }) =>
      spec?.claimRef === undefined ? '' : `${spec.claimRef.namespace ?? ''}/${spec.claimRef.name ?? ''}`,
    ),
    textColumn('StorageClass', 'The StorageClass of the volume.', (volume) => namedStorageClass(volume) ?? ''),
    textColumn(
      'VolumeAttributesClass',
      'The name of the VolumeAttributesClass.',
      ({ spec }) => spec?.volumeAttributesClassName ?? '<unset>',
    ),
    textColumn('Reason', 'The reason for the phase.', ({ status }) => status?.reason ?? ''),
    ageColumn,
    wide(
      textColumn(
        'VolumeMode',
        'Whether the volume is a file system or a raw block device.',
        ({ spec }) => spec?.volumeMode ?? '<unset>',
      ),
    ),
  ],
});

function checkPersistentVolume({ spec = {} }: PersistentVolume, errors: FieldErrorList): void {
  checkAccessAndClass(spec, errors);
  const { storage, ...others } = spec.capacity ?? {};
  checkStorageSize(storage === undefined ? 'spec.capacity' : 'spec.capacity[storage]', storage, errors);
  for (const name of Object.keys(others)) errors.unsupported('spec.capacity', name, ['storage']);
  if (spec.local !== undefined && spec.nodeAffinity === undefined)
    errors.required('spec.nodeAffinity', 'Local volume requires node affinity');
  if (spec.persistentVolumeReclaimPolicy === 'Recycle' && /^[/.]+$/.test(spec.hostPath?.path ?? ''))
    errors.forbidden('spec.persistentVolumeReclaimPolicy', "may not be 'Recycle' for a hostPath mount of '/'");
}

export function shortAccessModes(modes: readonly string[] = []): string {
  return Object.entries(shortNames)
    .filter(([mode]) => modes.includes(mode))
    .map(([, short]) => short)
    .join(',');
}
