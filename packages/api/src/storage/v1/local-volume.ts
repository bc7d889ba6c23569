import type { Node } from '../../core/v1/node.ts';
import type { NodeSelector } from '../../core/v1/node-affinity.ts';
import type { PersistentVolume } from '../../core/v1/persistent-volume.ts';
import { hostnameLabel } from '../../core/v1/topology-labels.ts';
import { copyStateOf, withCopyState } from '../../volume/standby-state.ts';

/** The provisioner and driver name for local volumes, which are directories in the data directory of a node's agent. */
export const localVolumeDriver = 'folder.berth.dev';
/** Blocks the deletion of a PersistentVolume until the agent has removed its directory. */
export const localVolumeFinalizer = 'folder.berth.dev/data';
/** Set once the directory has been created. From then on, a missing directory means data loss and is not recreated. */
export const directoryCreatedAnnotation = 'folder.berth.dev/made';

/** On a PersistentVolume that was created for a claim of a copy: the UID of that claim. */
export const disposableAnnotation = 'berth.dev/disposable';

/** Whether the volume has only the data of a copy, which is erased with its claim. */
export function isDisposable({ metadata, spec }: PersistentVolume): boolean {
  const claimUid = metadata.annotations?.[disposableAnnotation];
  return claimUid !== undefined && claimUid === spec?.claimRef?.uid;
}

/** The location of a local volume. */
export interface LocalVolumeLocation {
  readonly nodeName: string;
  /** The name of the directory in `<data-dir>/volumes`. */
  readonly directory: string;
}

/** Undefined for volumes of other drivers. */
export function localVolumeLocation({ spec }: PersistentVolume): LocalVolumeLocation | undefined {
  const { driver, volumeAttributes, volumeHandle } = spec?.csi ?? {};
  if (driver !== localVolumeDriver || volumeHandle === undefined) return undefined;
  return { nodeName: volumeAttributes?.['node'] ?? '', directory: volumeHandle };
}

/** Records that a user has removed the volume's node, which permits a failover. Undefined if nothing changes. */
export function withRemovedNode<T extends PersistentVolume>(volume: T, removedNode: string): T | undefined {
  const { standby } = copyStateOf(volume);
  if (standby === undefined || localVolumeLocation(volume)?.nodeName !== removedNode) return undefined;
  return withCopyState(volume, { standby: { ...standby, removedNode } });
}

/** The `nodeAffinity` of a local volume on this node. */
export function localVolumeAffinity({ metadata: { labels, name = '' } }: Node): { readonly required: NodeSelector } {
  const host = labels?.[hostnameLabel];
  // Every node has this label. If it was removed, select the node by name instead.
  const term =
    host === undefined
      ? { matchFields: [{ key: 'metadata.name', operator: 'In', values: [name] }] }
      : { matchExpressions: [{ key: hostnameLabel, operator: 'In', values: [host] }] };
  return { required: { nodeSelectorTerms: [term] } };
}
