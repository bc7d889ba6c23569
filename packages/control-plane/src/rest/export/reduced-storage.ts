import {
  type ApiObject,
  defaultAmong,
  defaultClassAnnotation,
  directoryCreatedAnnotation,
  type Kind,
  localVolumeLocation,
  namedStorageClass,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  resources,
  type StorageClass,
  type Stored,
  switchReason,
  volumeAccess,
  volumeHistoryAnnotation,
} from '@berth/api';
import { volumeCopiesAnnotation } from '@berth/api/volume-copy';
import { decodeStored, storageKey, storageRange } from '@berth/registry';
import { revision } from '@berth/store';
import type { ExportedValue } from './export-format.ts';

const { persistentVolumeClaims, persistentVolumes, pods, storageClasses } = resources;

interface StorageSource {
  /** The objects that the user may list. */
  readonly visible: readonly ExportedValue[];
  /** The volumes and storage classes that the user may not list. */
  readonly hidden: readonly ExportedValue[];
  /** Whether the export has the nodes. Otherwise the user knows only those of the visible pods. */
  readonly hasNodes: boolean;
}

/** The volumes and classes of the visible claims, and the default class, with only what decides where pods run. */
export function reducedStorage({ hasNodes, hidden, visible }: StorageSource): readonly ExportedValue[] {
  if (hidden.length === 0) return [];
  const byKey = new Map(hidden.map((kv) => [kv.key, kv]));
  const claims = decoded<PersistentVolumeClaim>(visible, persistentVolumeClaims);
  const knownNodes = new Set(
    hasNodes || claims.length === 0 ? [] : decoded<Pod>(visible, pods).map(({ spec }) => spec.nodeName),
  );
  const volumes = claims.flatMap(({ metadata, spec }) => {
    const kv = byKey.get(storageKey(persistentVolumes, { name: spec?.volumeName ?? '' }));
    const volume = kv && decodeStored<PersistentVolume>(kv);
    // A claim can name any volume, so the volume has to name the claim too.
    if (volume === undefined || volume.spec?.claimRef?.uid !== metadata.uid) return [];
    const local = localVolumeLocation(volume);
    const isAtKnownNode =
      local !== undefined && knownNodes.has(local.nodeName) && switchReason(volumeAccess(volume)) === undefined;
    return hasNodes || isAtKnownNode ? exported(persistentVolumes, reducedVolume(volume, { hasNodes })) : [];
  });
  const classes = decoded<StorageClass>(hidden, storageClasses);
  const fallback = defaultAmong(classes);
  const named = new Set(claims.map(namedStorageClass));
  const used = classes.filter((each) => each === fallback || named.has(each.metadata.name));
  return [
    ...volumes,
    ...used.map((each) => exported(storageClasses, reducedClass(each, { hasNodes, isDefault: each === fallback }))),
  ];
}

function decoded<T extends ApiObject>(kvs: readonly ExportedValue[], kind: Kind<T>): readonly Stored<T>[] {
  const prefix = storageRange(kind).from;
  return kvs.filter(({ key }) => key.startsWith(prefix)).map((kv) => decodeStored<T>(kv));
}

function exported(kind: Pick<Kind, 'resource'>, object: Stored<ApiObject>): ExportedValue {
  const { annotations, creationTimestamp, deletionTimestamp, finalizers, name, resourceVersion, uid } = object.metadata;
  const metadata = { name, uid, creationTimestamp, deletionTimestamp, annotations, finalizers };
  const value = Buffer.from(JSON.stringify({ ...object, metadata }));
  return { key: storageKey(kind, { name }), modRevision: revision(Number(resourceVersion)), value };
}

function reducedVolume(volume: Stored<PersistentVolume>, { hasNodes }: Pick<StorageSource, 'hasNodes'>) {
  const { apiVersion, kind, metadata, spec = {}, status } = volume;
  const { accessModes, capacity, claimRef, csi, nodeAffinity, persistentVolumeReclaimPolicy, volumeMode } = spec;
  // The records of copies name further nodes.
  const kept = [directoryCreatedAnnotation, ...(hasNodes ? [volumeCopiesAnnotation, volumeHistoryAnnotation] : [])];
  const annotations = Object.entries(metadata.annotations ?? {}).filter(([key]) => kept.includes(key));
  const local = localVolumeLocation(volume);
  // Other sources have the addresses and Secrets of storage systems. A volume is valid only with a source.
  const handle = {
    volumeHandle: local?.directory ?? metadata.name,
    volumeAttributes: local && { node: local.nodeName },
  };
  const source = csi === undefined ? { hostPath: { path: '/withheld' } } : { csi: { driver: csi.driver, ...handle } };
  return {
    ...{ apiVersion, kind, metadata: { ...metadata, annotations: Object.fromEntries(annotations) } },
    spec: {
      ...{ accessModes, capacity, claimRef, nodeAffinity, persistentVolumeReclaimPolicy, volumeMode, ...source },
      storageClassName: namedStorageClass(volume),
    },
    status: { phase: status?.phase, lastPhaseTransitionTime: status?.lastPhaseTransitionTime },
  };
}

function reducedClass(
  storageClass: Stored<StorageClass>,
  { hasNodes, isDefault }: { readonly hasNodes: boolean; readonly isDefault: boolean },
) {
  const { allowedTopologies, allowVolumeExpansion, apiVersion, kind, metadata } = storageClass;
  const { provisioner, reclaimPolicy, volumeBindingMode } = storageClass;
  return {
    ...{ apiVersion, kind, provisioner, reclaimPolicy, volumeBindingMode, allowVolumeExpansion },
    metadata: { ...metadata, annotations: isDefault ? { [defaultClassAnnotation]: 'true' } : {} },
    ...(hasNodes && { allowedTopologies }),
  };
}
