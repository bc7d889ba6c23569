import {
  directoryCreatedAnnotation,
  localVolumeAffinity,
  localVolumeDriver,
  localVolumeFinalizer,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  restoreFromAnnotation,
  restoringAnnotation,
  type StorageClass,
  type Stored,
  volumeFinalizer,
} from '@berth/api';
import { classOf } from './volume-matching.ts';

/** On dynamically provisioned volumes: the name of the provisioner. */
export const provisionedBy = 'pv.kubernetes.io/provisioned-by';

/** Why a local volume cannot be provisioned for a claim of this class. Undefined if it can. */
export function localProvisioningError(
  { volumeBindingMode }: StorageClass,
  { spec }: PersistentVolumeClaim,
): string | undefined {
  if (volumeBindingMode !== 'WaitForFirstConsumer')
    return `${localVolumeDriver} creates a directory on the node of the first pod: volumeBindingMode of the class must be WaitForFirstConsumer, found ${volumeBindingMode}`;
  if (spec?.volumeMode === 'Block')
    return `${localVolumeDriver} creates directories: volumeMode must be Filesystem, found Block`;
  const source = spec?.dataSourceRef ?? spec?.dataSource;
  return source === undefined
    ? undefined
    : `${localVolumeDriver} creates empty directories: dataSource must be absent, found ${source.kind} ${source.name}; clones and snapshots need the StorageClass of a CSI driver`;
}

/**
 * A local volume for the claim: a directory that the agent creates on the first mount. No other node can reach it, so
 * every later pod of the claim is scheduled to this node.
 */
export function newLocalVolume(
  claim: Stored<PersistentVolumeClaim>,
  { mountOptions, reclaimPolicy = 'Delete' }: StorageClass,
  node: Stored<Node>,
): PersistentVolume {
  const name = `pvc-${claim.metadata.uid}`;
  const { accessModes = [], resources, volumeMode = 'Filesystem' } = claim.spec ?? {};
  const source = claim.metadata.annotations?.[restoreFromAnnotation];
  // With the first annotation, not even an agent that knows nothing of backups creates an empty directory.
  const restoring =
    source === undefined
      ? {}
      : { [directoryCreatedAnnotation]: claim.metadata.creationTimestamp, [restoringAnnotation]: source };
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: {
      name,
      annotations: { [provisionedBy]: localVolumeDriver, ...restoring },
      finalizers: [volumeFinalizer, localVolumeFinalizer],
    },
    spec: {
      capacity: { storage: resources?.requests?.['storage'] ?? '0' },
      csi: { driver: localVolumeDriver, volumeHandle: name, volumeAttributes: { node: node.metadata.name } },
      accessModes,
      persistentVolumeReclaimPolicy: reclaimPolicy,
      storageClassName: classOf(claim),
      ...(mountOptions === undefined ? {} : { mountOptions }),
      volumeMode,
      nodeAffinity: localVolumeAffinity(node),
    },
  };
}
