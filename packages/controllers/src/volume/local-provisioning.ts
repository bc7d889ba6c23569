import {
  directoryCreatedAnnotation,
  localVolumeAffinity,
  localVolumeDriver,
  localVolumeFinalizer,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
  type Stored,
  volumeFinalizer,
} from '@berth/api';
import { awaitsRestore, restoreFromAnnotation, restoringAnnotation } from '@berth/api/backup';
import { classOf } from './volume-matching.ts';

/** On dynamically provisioned volumes: the name of the provisioner. */
export const provisionedBy = 'pv.kubernetes.io/provisioned-by';

/** Why a local volume cannot be provisioned for a claim of this class. Undefined if it can. */
export function localClassError(
  { volumeBindingMode }: StorageClass,
  { spec }: PersistentVolumeClaim,
): string | undefined {
  if (volumeBindingMode !== 'WaitForFirstConsumer')
    return `${localVolumeDriver} creates a directory on the node of the first pod: volumeBindingMode of the class must be WaitForFirstConsumer, found ${volumeBindingMode}`;
  if (spec?.volumeMode === 'Block')
    return `${localVolumeDriver} creates directories: volumeMode must be Filesystem, found Block`;
  return undefined;
}

/** Why the first pod of a claim cannot get a new, empty local volume. Undefined if it can. */
export function localProvisioningError(storageClass: StorageClass, claim: PersistentVolumeClaim): string | undefined {
  const source = dataSourceOf(claim);
  return (
    localClassError(storageClass, claim) ??
    (source && `claim "${claim.metadata.name}" has not been filled from ${source.kind} ${source.name} yet`)
  );
}

/** A claim that is restored from a backup gets the backup's data instead. */
export function dataSourceOf(
  claim: PersistentVolumeClaim,
): NonNullable<PersistentVolumeClaim['spec']>['dataSourceRef'] {
  return awaitsRestore(claim) ? undefined : (claim.spec?.dataSourceRef ?? claim.spec?.dataSource);
}

export function localVolumeName({ metadata }: Stored<PersistentVolumeClaim>): string {
  return `pvc-${metadata.uid}`;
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
  const name = localVolumeName(claim);
  const { accessModes = [], resources, volumeMode = 'Filesystem' } = claim.spec ?? {};
  const source = claim.metadata.annotations?.[restoreFromAnnotation];
  // With the first annotation, not even an agent that knows nothing of backups creates an empty directory.
  const restoring =
    source === undefined
      ? {}
      : { [directoryCreatedAnnotation]: claim.metadata.creationTimestamp, [restoringAnnotation]: source };
  // A claim keeps its UID in the restore of a cluster, and a node may still have the directory of its earlier volume.
  const volumeHandle = source === undefined ? name : `${name}-${claim.metadata.resourceVersion}`;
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
      csi: { driver: localVolumeDriver, volumeHandle, volumeAttributes: { node: node.metadata.name } },
      accessModes,
      persistentVolumeReclaimPolicy: reclaimPolicy,
      storageClassName: classOf(claim),
      ...(mountOptions === undefined ? {} : { mountOptions }),
      volumeMode,
      nodeAffinity: localVolumeAffinity(node),
    },
  };
}
