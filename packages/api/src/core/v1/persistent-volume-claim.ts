import type { FaultList } from '../../errors/fault-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn, wide } from '../../kind/table-column.ts';
import { compareQuantities, parseQuantity } from '../../quantity/quantity.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { required } from '../../schema/field.ts';
import { list, nested, quantityMap, text, textMap, texts, time } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-facts.ts';
import { type Message, message } from '../../schema/message.ts';
import { namedStorageClass } from '../../storage/v1/class-choice.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkClaimSource, withBothSources } from './claim-source.ts';
import { protectedBy, shortAccessModes } from './persistent-volume.ts';
import { checkClaimSpec, type PersistentVolumeClaimSpec, persistentVolumeClaimSpec } from './volume-claim.ts';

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
    type: required(text(1, 'What is observed, e.g. Resizing.')),
    status: required(text(2, 'Whether it is so.', { values: ['False', 'True', 'Unknown'] })),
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
    status: required(text(2, 'Pending, InProgress or Infeasible.')),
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
    Object.assign(object, { spec: withBothSources(object.spec ?? {}) });
  },
  prepareForUpdate: (object) => {
    Object.assign(object, { spec: withBothSources(object.spec ?? {}) });
  },
  checkCreate: ({ spec = {} }, faults) => {
    checkClaimSpec(spec, faults);
    checkClaimSource(spec, faults);
  },
  checkUpdate: checkClaimUpdate,
  columns: [
    nameColumn,
    textColumn('Status', 'What has become of it.', ({ metadata, status }) =>
      metadata.deletionTimestamp === undefined ? (status?.phase ?? '') : 'Terminating',
    ),
    textColumn('Volume', 'The volume that it is bound to.', ({ spec }) => spec?.volumeName ?? ''),
    textColumn('Capacity', 'How large the volume is.', ({ status }) => status?.capacity?.['storage'] ?? ''),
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

/** A claim may get its class and its volume, once; and grow and change its attributes when it has one. */
function checkClaimUpdate(
  { spec = {} }: PersistentVolumeClaim,
  { spec: before = {}, status }: PersistentVolumeClaim,
  faults: FaultList,
): void {
  const isBound = status?.phase === 'Bound';
  const fixed = ({ resources, volumeAttributesClassName, ...rest }: PersistentVolumeClaimSpec): object =>
    isBound ? rest : { ...rest, resources, volumeAttributesClassName };
  const next = fixed(withBothSources(spec));
  // What the server fills in later.
  const { storageClassName = spec.storageClassName, volumeName = spec.volumeName } = before;
  const old = fixed(withBothSources(before));
  if (!deepEqual(given(next), given({ ...old, storageClassName, volumeName })))
    faults.forbidden(
      'spec',
      'spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims',
    );
  const [now = '0', then = '0'] = [spec, before].map(({ resources }) => resources?.requests?.['storage']);
  if (isBound && compareQuantities(parseQuantity(now), parseQuantity(then)) < 0)
    faults.forbidden('spec.resources.requests.storage', 'field can not be less than status.capacity');
}

function given(fields: object): object {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}
