import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn, wide } from '../../kind/table-column.ts';
import { filled } from '../../schema/field.ts';
import { list, nested, quantityMap, text, textMap, texts, time } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-facts.ts';
import { type Message, message } from '../../schema/message.ts';
import { namedStorageClass } from '../../storage/v1/class-choice.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { withBothSources, withoutUnknownSource } from './claim-source.ts';
import {
  checkClaimSpec,
  checkClaimStatus,
  checkClaimUpdate,
  fillClaim,
  warnOfClassAnnotation,
} from './claim-validation.ts';
import { protectedBy, shortAccessModes } from './persistent-volume.ts';
import { type PersistentVolumeClaimSpec, persistentVolumeClaimSpec } from './volume-claim.ts';

export interface PersistentVolumeClaimCondition {
  readonly type: string;
  readonly status: string;
  readonly lastProbeTime?: string;
  readonly lastTransitionTime?: string;
  readonly reason?: string;
  readonly message?: string;
}

const persistentVolumeClaimCondition: Message<PersistentVolumeClaimCondition> = message({
  name: 'core.v1.PersistentVolumeClaimCondition',
  description: 'One observation about a claim.',
  fields: {
    type: filled(text(1, 'What is observed, e.g. Resizing.')),
    status: filled(text(2, 'Whether it is so: True, False or Unknown.')),
    lastProbeTime: time(3, 'When it was last looked at.'),
    lastTransitionTime: time(4, 'When status last changed.'),
    reason: text(5, 'Why, as one word.'),
    message: text(6, 'Why, in a sentence.'),
  },
});

export interface ModifyVolumeStatus {
  readonly targetVolumeAttributesClassName?: string;
  readonly status: string;
}

const modifyVolumeStatus: Message<ModifyVolumeStatus> = message({
  name: 'core.v1.ModifyVolumeStatus',
  description: "A change of a volume's attributes that is under way.",
  fields: {
    targetVolumeAttributesClassName: text(1, 'The class that it is to have.'),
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
  description: 'What has become of a claim.',
  fields: {
    phase: text(1, 'Pending, Bound or Lost.'),
    accessModes: texts(2, 'How the volume can be mounted.', atomicList),
    capacity: quantityMap(3, 'How large the volume is.'),
    conditions: list(4, 'Observations.', persistentVolumeClaimCondition, mergedBy('type')),
    allocatedResources: quantityMap(5, 'What is asked for while it grows.'),
    allocatedResourceStatuses: textMap(7, 'How far growing is, by resource.'),
    currentVolumeAttributesClassName: text(8, 'The class of attributes that is in force.', { keepZero: true }),
    modifyVolumeStatus: nested(9, 'A change of attributes that is under way.', modifyVolumeStatus),
  },
});

export interface PersistentVolumeClaim extends ApiObject {
  readonly spec?: PersistentVolumeClaimSpec;
  readonly status?: PersistentVolumeClaimStatus;
}

export const persistentVolumeClaimMessage: Message<PersistentVolumeClaim> = message({
  name: 'core.v1.PersistentVolumeClaim',
  description: 'Asks for a piece of storage.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'What is asked for.', persistentVolumeClaimSpec, { default: {} }),
    status: nested(3, 'What has become of it.', persistentVolumeClaimStatus, { default: {} }),
  },
});

/** Keeps a claim while pods use it. */
export const claimFinalizer = 'kubernetes.io/pvc-protection';

export const persistentVolumeClaim: Kind<PersistentVolumeClaim> = kind({
  group: '',
  version: 'v1',
  kind: 'PersistentVolumeClaim',
  plural: 'persistentvolumeclaims',
  singular: 'persistentvolumeclaim',
  shortNames: ['pvc'],
  categories: [],
  namespaced: true,
  message: persistentVolumeClaimMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  deletionShowsObject: true,
  nameFault: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = { phase: 'Pending' };
    object.metadata.finalizers = protectedBy(claimFinalizer, object.metadata.finalizers);
    Object.assign(object, { spec: withBothSources(withoutUnknownSource(object.spec ?? {})) });
  },
  prepareForUpdate: (object, old) => {
    const { spec = {} } = object;
    Object.assign(object, {
      spec: withBothSources(old.spec?.dataSource === undefined ? withoutUnknownSource(spec) : spec),
    });
  },
  fill: fillClaim,
  warnOfCreate(claim, warnings) {
    const { spec = {} } = claim;
    warnOfClassAnnotation(claim, warnings);
    if (withoutUnknownSource(spec) !== spec)
      warnings.add(
        'spec.dataSource',
        'is ignored, and the volume will be empty: expected a PersistentVolumeClaim, or a VolumeSnapshot with apiGroup snapshot.storage.k8s.io',
      );
  },
  checkCreate: ({ spec = {} }, faults) => checkClaimSpec(spec, faults),
  checkClientStatus: checkClaimStatus,
  checkUpdate: checkClaimUpdate,
  columns: [
    nameColumn,
    textColumn('Status', 'What has become of it.', ({ metadata, status }) =>
      metadata.deletionTimestamp === undefined ? (status?.phase ?? '') : 'Terminating',
    ),
    textColumn('Volume', 'The volume that it is bound to.', ({ spec }) => spec?.volumeName ?? ''),
    textColumn(
      'Capacity',
      'How large the volume is.',
      ({ spec, status }) => status?.capacity?.['storage'] ?? (spec?.volumeName === undefined ? '' : '0'),
    ),
    textColumn('Access Modes', 'How it can be mounted.', ({ status }) => shortAccessModes(status?.accessModes)),
    textColumn('StorageClass', 'The class that makes it.', (claim) => namedStorageClass(claim) ?? ''),
    textColumn(
      'VolumeAttributesClass',
      'The class of its attributes.',
      ({ spec }) => spec?.volumeAttributesClassName ?? '<unset>',
    ),
    ageColumn,
    wide(textColumn('VolumeMode', 'File system or block device.', ({ spec }) => spec?.volumeMode ?? '<unset>')),
  ],
  selectableFields: {},
});
