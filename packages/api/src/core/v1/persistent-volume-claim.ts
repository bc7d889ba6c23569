import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn, wide } from '../../kind/table-column.ts';
import type { BasicCondition } from '../../meta/v1/basic-condition.ts';
import { filled } from '../../schema/field.ts';
import { list, nested, quantityMap, text, textMap, texts, time } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { withBothSources, withoutUnknownSource } from './claim-source.ts';
import {
  checkClaimSpec,
  checkClaimStatus,
  checkClaimUpdate,
  fillClaim,
  warnOfClassAnnotation,
} from './claim-validation.ts';
import { namedStorageClass } from './class-choice.ts';
import { shortAccessModes, withFinalizer } from './persistent-volume.ts';
import { type PersistentVolumeClaimSpec, persistentVolumeClaimSpec } from './volume-claim.ts';

export interface PersistentVolumeClaimCondition extends BasicCondition {
  readonly lastProbeTime?: string;
}

const persistentVolumeClaimCondition: Message<PersistentVolumeClaimCondition> = message({
  name: 'core.v1.PersistentVolumeClaimCondition',
  description: 'A condition of a PersistentVolumeClaim.',
  fields: {
    type: filled(text(1, 'The type of the condition, e.g. Resizing.')),
    status: filled(text(2, 'The status of the condition: True, False or Unknown.')),
    lastProbeTime: time(3, 'The time at which the condition was last checked.'),
    lastTransitionTime: time(4, 'The time at which the status last changed.'),
    reason: text(5, 'A machine-readable reason in CamelCase.'),
    message: text(6, 'A human-readable explanation.'),
  },
});

export interface ModifyVolumeStatus {
  readonly targetVolumeAttributesClassName?: string;
  readonly status: string;
}

const modifyVolumeStatus: Message<ModifyVolumeStatus> = message({
  name: 'core.v1.ModifyVolumeStatus',
  description: "The status of an ongoing change of a volume's attributes.",
  fields: {
    targetVolumeAttributesClassName: text(1, 'The VolumeAttributesClass that is being applied.'),
    status: filled(text(2, 'Pending, InProgress or Infeasible.')),
  },
});

export interface PersistentVolumeClaimStatus {
  readonly phase?: string;
  readonly accessModes?: readonly string[];
  readonly capacity?: Readonly<Record<string, string>>;
  readonly conditions?: readonly PersistentVolumeClaimCondition[];
  readonly allocatedResources?: Readonly<Record<string, string>>;
  readonly allocatedResourceStatuses?: Readonly<Record<string, string>>;
  readonly currentVolumeAttributesClassName?: string;
  readonly modifyVolumeStatus?: ModifyVolumeStatus;
}

const persistentVolumeClaimStatus: Message<PersistentVolumeClaimStatus> = message({
  name: 'core.v1.PersistentVolumeClaimStatus',
  description: 'The observed state of a PersistentVolumeClaim.',
  fields: {
    phase: text(1, 'Pending, Bound or Lost.'),
    accessModes: texts(2, 'The access modes of the bound volume.', atomicList),
    capacity: quantityMap(3, 'The capacity of the bound volume.'),
    conditions: list(4, 'The current conditions.', persistentVolumeClaimCondition, mergedBy('type')),
    allocatedResources: quantityMap(5, 'The capacity allocated to the claim, including a pending expansion.'),
    allocatedResourceStatuses: textMap(7, 'The state of an expansion, by resource.'),
    currentVolumeAttributesClassName: text(8, 'The VolumeAttributesClass currently applied.', { keepZero: true }),
    modifyVolumeStatus: nested(9, 'The status of an ongoing change of attributes.', modifyVolumeStatus),
  },
});

export interface PersistentVolumeClaim extends ApiObject {
  readonly spec?: PersistentVolumeClaimSpec;
  readonly status?: PersistentVolumeClaimStatus;
}

export const persistentVolumeClaimMessage: Message<PersistentVolumeClaim> = message({
  name: 'core.v1.PersistentVolumeClaim',
  description: 'A request for persistent storage.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The requested storage.', persistentVolumeClaimSpec, { default: {} }),
    status: nested(3, 'The observed state of the claim.', persistentVolumeClaimStatus, { default: {} }),
  },
});

/** Blocks the deletion of a claim while pods use it. */
export const claimFinalizer = 'kubernetes.io/pvc-protection';

export const persistentVolumeClaim: Kind<PersistentVolumeClaim> = kind({
  group: '',
  version: 'v1',
  kind: 'PersistentVolumeClaim',
  plural: 'persistentvolumeclaims',
  singular: 'persistentvolumeclaim',
  shortNames: ['pvc'],
  namespaced: true,
  message: persistentVolumeClaimMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = { phase: 'Pending' };
    object.metadata.finalizers = withFinalizer(claimFinalizer, object.metadata.finalizers);
    Object.assign(object, { spec: withBothSources(withoutUnknownSource(object.spec ?? {})) });
  },
  prepareForUpdate: (object, old) => {
    const { spec = {} } = object;
    Object.assign(object, {
      spec: withBothSources(old.spec?.dataSource === undefined ? withoutUnknownSource(spec) : spec),
    });
  },
  fill: fillClaim,
  warnOnCreate(claim, warnings) {
    const { spec = {} } = claim;
    warnOfClassAnnotation(claim, warnings);
    if (withoutUnknownSource(spec) !== spec)
      warnings.add(
        'spec.dataSource',
        'is ignored, and the volume will be empty: expected a PersistentVolumeClaim, or a VolumeSnapshot with apiGroup snapshot.storage.k8s.io',
      );
  },
  checkCreate: ({ spec = {} }, errors) => checkClaimSpec(spec, errors),
  checkClientStatus: checkClaimStatus,
  checkUpdate: checkClaimUpdate,
  columns: [
    nameColumn,
    textColumn('Status', 'The phase of the claim.', ({ metadata, status }) =>
      metadata.deletionTimestamp === undefined ? (status?.phase ?? '') : 'Terminating',
    ),
    textColumn('Volume', 'The bound PersistentVolume.', ({ spec }) => spec?.volumeName ?? ''),
    textColumn(
      'Capacity',
      'The capacity of the bound volume.',
      ({ spec, status }) => status?.capacity?.['storage'] ?? (spec?.volumeName === undefined ? '' : '0'),
    ),
    textColumn('Access Modes', 'The access modes of the volume.', ({ status }) =>
      shortAccessModes(status?.accessModes),
    ),
    textColumn('StorageClass', 'The StorageClass of the claim.', (claim) => namedStorageClass(claim) ?? ''),
    textColumn(
      'VolumeAttributesClass',
      'The name of the VolumeAttributesClass.',
      ({ spec }) => spec?.volumeAttributesClassName ?? '<unset>',
    ),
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
