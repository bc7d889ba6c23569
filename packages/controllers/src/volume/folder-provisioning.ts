import {
  folderDriver,
  folderFinalizer,
  hostnameLabel,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
  type Stored,
  volumeFinalizer,
} from '@berth/api';
import { classOf } from './volume-matching.ts';

/** On volumes that were made for a claim: by whom. */
export const provisionedBy = 'pv.kubernetes.io/provisioned-by';

/** Why no folder can be made for a claim of this class; undefined when one can. */
export function folderFault({ volumeBindingMode }: StorageClass, { spec }: PersistentVolumeClaim): string | undefined {
  if (volumeBindingMode !== 'WaitForFirstConsumer')
    return `${folderDriver} makes a folder on the node of the first pod: volumeBindingMode of the class must be WaitForFirstConsumer, found ${volumeBindingMode}`;
  if (spec?.volumeMode === 'Block') return `${folderDriver} makes folders: volumeMode must be Filesystem, found Block`;
  const source = spec?.dataSourceRef ?? spec?.dataSource;
  return source === undefined
    ? undefined
    : `${folderDriver} makes empty folders: dataSource must be absent, found ${source.kind} ${source.name}; clones and snapshots need a class of a storage driver`;
}

/**
 * A folder on the node as the claim's volume. The agent makes it when it is first mounted; no other node can reach it, so every later pod
 * of the claim goes there.
 */
export function newFolderVolume(
  claim: Stored<PersistentVolumeClaim>,
  { mountOptions, reclaimPolicy = 'Delete' }: StorageClass,
  { metadata: node }: Stored<Node>,
): PersistentVolume {
  const name = `pvc-${claim.metadata.uid}`;
  const { accessModes = [], resources, volumeMode = 'Filesystem' } = claim.spec ?? {};
  const host = node.labels?.[hostnameLabel];
  // Every node has the label; should somebody have taken it away, its name says the same.
  const term =
    host === undefined
      ? { matchFields: [{ key: 'metadata.name', operator: 'In', values: [node.name] }] }
      : { matchExpressions: [{ key: hostnameLabel, operator: 'In', values: [host] }] };
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: {
      name,
      annotations: { [provisionedBy]: folderDriver },
      finalizers: [volumeFinalizer, folderFinalizer],
    },
    spec: {
      capacity: { storage: resources?.requests?.['storage'] ?? '0' },
      csi: { driver: folderDriver, volumeHandle: name, volumeAttributes: { node: node.name } },
      accessModes,
      persistentVolumeReclaimPolicy: reclaimPolicy,
      storageClassName: classOf(claim),
      ...(mountOptions === undefined ? {} : { mountOptions }),
      volumeMode,
      nodeAffinity: { required: { nodeSelectorTerms: [term] } },
    },
  };
}
