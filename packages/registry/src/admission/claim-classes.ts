import {
  compareQuantities,
  defaultAmong,
  forbidden,
  namedStorageClass,
  type PersistentVolumeClaim,
  type PersistentVolumeClaimSpec,
  parseQuantity,
  resources,
  type StorageClass,
} from '@berth/api';
import type { StoredObject } from '../contract/stored-object.ts';
import { decodeStored } from '../contract/stored-object.ts';
import { storageKey, storageRange } from '../stored/resource-key.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';
import type { AdmissionStep } from './admission-step.ts';

const { persistentVolumeClaims, storageClasses } = resources;

/** A claim without a StorageClass gets the default class, if there is one. An empty class name requests no class. */
export const defaultStorageClass: AdmissionStep = {
  name: 'default-storage-class',
  appliesTo: ({ resource }, operation) => resource === persistentVolumeClaims.resource && operation === 'create',
  async complete(draft, { additionalOps: { reader } }) {
    const spec = specOf(draft);
    if (namedStorageClass({ metadata: draft.metadata, spec }) !== undefined) return;
    const { kvs } = await reader.range(storageRange(storageClasses));
    const newest = defaultAmong(kvs.map((kv) => decodeStored<StorageClass>(kv)));
    if (newest !== undefined) draft['spec'] = { ...spec, storageClassName: newest.metadata.name };
  },
};

/** A claim can be expanded only if its StorageClass allows volume expansion. */
export const claimExpansion: AdmissionStep = {
  name: 'persistent-volume-claim-resize',
  appliesTo: ({ resource }, operation) => resource === persistentVolumeClaims.resource && operation === 'update',
  async admit(draft, { before, additionalOps: { reader }, name }) {
    const [now, then] = [specOf(draft), before === undefined ? undefined : specOf(before)];
    if (compareQuantities(sizeOf(now), sizeOf(then)) <= 0) return;
    const className = namedStorageClass({ metadata: draft.metadata, spec: now }) ?? '';
    const kv = className === '' ? undefined : await reader.get(storageKey(storageClasses, { name: className }));
    if (kv !== undefined && decodeStored<StorageClass>(kv).allowVolumeExpansion === true) return;
    throw forbidden(
      { group: '', resource: persistentVolumeClaims.plural },
      name.name,
      'only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize',
    );
  },
};

function specOf(object: ObjectDraft | StoredObject): PersistentVolumeClaimSpec | undefined {
  return object['spec'] as PersistentVolumeClaimSpec | undefined;
}

function sizeOf(spec: PersistentVolumeClaim['spec']): ReturnType<typeof parseQuantity> {
  return parseQuantity(spec?.resources?.requests?.['storage'] ?? '0');
}
