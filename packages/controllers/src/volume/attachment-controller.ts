import {
  attachmentName,
  localVolumeLocation,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  podClaims,
  resources,
  type Stored,
  type VolumeAttachment,
  volumesUnmountedCondition,
} from '@berth/api';
import { findCondition } from '../conditions.ts';
import type { AnyObject, Controller, NewObject, Plan, ReconcileKey, View } from '../controller.ts';
import { keyOf, splitKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';

const { csiDrivers, persistentVolumeClaims, persistentVolumes, pods, volumeAttachments } = resources;

/**
 * Attaches CSI volumes to the nodes where pods use them, and detaches them when the last such pod has unmounted them.
 * That is confirmed by the node's agent, or by an administrator who declares the node gone. Until then, no other node
 * gets the volume.
 */
export const attachmentController: Controller = {
  name: 'attach-detach',
  watches: [
    { resource: pods.resource, whileAny: [persistentVolumeClaims.resource], keys: keysOfPod },
    { resource: persistentVolumeClaims.resource, keys: keysOfClaim },
    { resource: volumeAttachments.resource, keys: keysOfAttachment },
  ],
  reconcile(view, key): Plan {
    const { name: volumeName, namespace: nodeName = '' } = splitKey(key);
    const name = attachmentName(volumeName, nodeName);
    const attachment = view.of(volumeAttachments).get(name);
    const volume = view.of(persistentVolumes).get(volumeName);
    const { resource } = volumeAttachments;
    if (volume !== undefined && requiresAttachment(volume, view) && isUsed(volume, nodeName, view)) {
      if (attachment !== undefined || isAttachedElsewhere(volume, view)) return { writes: [] };
      const object: NewObject & Pick<VolumeAttachment, 'spec'> = {
        apiVersion: 'storage.k8s.io/v1',
        kind: 'VolumeAttachment',
        metadata: { name },
        spec: { attacher: volume.spec?.csi?.driver ?? '', nodeName, source: { persistentVolumeName: volumeName } },
      };
      return { writes: [{ kind: 'create', resource, object }] };
    }
    if (attachment === undefined || isDeleting(attachment)) return { writes: [] };
    return { writes: [{ kind: 'delete', resource, key: name, uid: attachment.metadata.uid }] };
  },
};

/** Whether the volume has to be attached to a node before it can be mounted. */
function requiresAttachment(volume: PersistentVolume, view: View): boolean {
  const driver = volume.spec?.csi?.driver;
  if (driver === undefined || localVolumeLocation(volume) !== undefined) return false;
  return view.of(csiDrivers).get(driver)?.spec.attachRequired !== false;
}

/**
 * A single-node volume must be detached before it is attached elsewhere, because not every driver rejects a second
 * attachment.
 */
function isAttachedElsewhere({ metadata, spec }: Stored<PersistentVolume>, view: View): boolean {
  const isShared = spec?.accessModes?.some((mode) => mode.endsWith('Many')) === true;
  return !isShared && attachedNodes(metadata.name, view).length > 0;
}

function attachedNodes(volumeName: string, view: View): readonly string[] {
  return view
    .of(volumeAttachments)
    .list()
    .filter(({ spec }) => spec.source.persistentVolumeName === volumeName)
    .map(({ spec }) => spec.nodeName);
}

function isUsed({ spec }: PersistentVolume, nodeName: string, view: View): boolean {
  const { name, namespace } = spec?.claimRef ?? {};
  return view
    .of(pods)
    .by('node', nodeName)
    .filter(({ status }) => findCondition(status?.conditions, volumesUnmountedCondition)?.status !== 'True')
    .some((pod) => pod.metadata.namespace === namespace && podClaims(pod).some((claim) => claim.name === name));
}

function keysOfPod(object: AnyObject, view: View): readonly ReconcileKey[] {
  const pod = object as Stored<Pod>;
  const { nodeName = '' } = pod.spec;
  if (nodeName === '') return [];
  return podClaims(pod).flatMap(({ name }) => {
    const claim = view.of(persistentVolumeClaims).get(keyOf(pod.metadata.namespace, name));
    const volumeName = claim?.spec?.volumeName;
    return volumeName === undefined ? [] : [keyOf(nodeName, volumeName)];
  });
}

/** The attachment's own key, and the keys of attachments that may be waiting for its deletion. */
function keysOfAttachment(object: AnyObject, view: View): readonly ReconcileKey[] {
  const { nodeName, source } = (object as Stored<VolumeAttachment>).spec;
  const { persistentVolumeName } = source;
  if (persistentVolumeName === undefined) return [];
  const { name = '', namespace } = view.of(persistentVolumes).get(persistentVolumeName)?.spec?.claimRef ?? {};
  const users = view.of(pods).by('claim', keyOf(namespace, name));
  return [keyOf(nodeName, persistentVolumeName), ...users.flatMap((pod) => keysOfPod(pod, view))];
}

/** The keys for nodes where pods use the claim, and for nodes where its volume is still attached. */
function keysOfClaim(object: AnyObject, view: View): readonly ReconcileKey[] {
  const { metadata, spec } = object as Stored<PersistentVolumeClaim>;
  const { volumeName } = spec ?? {};
  if (volumeName === undefined) return [];
  const driver = view.of(persistentVolumes).get(volumeName)?.spec?.csi;
  if (driver === undefined) return [];
  const users = view
    .of(pods)
    .list(metadata.namespace)
    .filter((pod) => podClaims(pod).some(({ name }) => name === metadata.name))
    .map((pod) => pod.spec.nodeName ?? '');
  const attached = attachedNodes(volumeName, view);
  return [...new Set([...users, ...attached])]
    .filter((nodeName) => nodeName !== '')
    .map((nodeName) => keyOf(nodeName, volumeName));
}
