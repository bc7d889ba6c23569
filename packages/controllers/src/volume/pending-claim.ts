import {
  formatTime,
  localVolumeDriver,
  type Node,
  type PersistentVolumeClaim,
  type PersistentVolumeClaimCondition,
  type Pod,
  resources,
  type StorageClass,
  type Stored,
} from '@berth/api';
import { awaitsRestore } from '@berth/api/backup';
import { findCondition, withCondition } from '../conditions.ts';
import type { EventDraft, Now, View, Write } from '../controller.ts';
import { localProvisioningError, localVolumeName, newLocalVolume } from './local-provisioning.ts';
import { boundCondition, withClaim } from './volume-binding.ts';
import { classOf } from './volume-matching.ts';

const { persistentVolumeClaims } = resources;

/** A class with this provisioner has only manually created volumes. */
const noProvisioner = 'kubernetes.io/no-provisioner';
/** These annotations tell an external provisioner to handle the claim. */
const provisionerAnnotations = [
  'volume.kubernetes.io/storage-provisioner',
  'volume.beta.kubernetes.io/storage-provisioner',
];

/** The node for which the provisioner should create the volume. */
const nodeAnnotation = 'volume.kubernetes.io/selected-node';

type PendingReason = Pick<EventDraft, 'type' | 'reason' | 'message'>;

/** Why a claim without `volumeName` is still pending, and what would help. */
export function pendingReasonOf(
  claim: Stored<PersistentVolumeClaim>,
  storageClass: Stored<StorageClass> | undefined,
): PendingReason {
  const name = classOf(claim);
  const none = 'no persistent volumes available for this claim';
  if (name === '') return { type: 'Normal', reason: 'FailedBinding', message: `${none} and no storage class is set` };
  const failed = (message: string): PendingReason => ({ type: 'Warning', reason: 'ProvisioningFailed', message });
  if (storageClass === undefined) return failed(`storageclass.storage.k8s.io "${name}" not found`);
  const { provisioner, volumeBindingMode } = storageClass;
  const error = provisioner === localVolumeDriver ? localProvisioningError(storageClass, claim) : undefined;
  if (error !== undefined) return failed(error);
  if (provisioner !== localVolumeDriver && awaitsRestore(claim))
    return failed(`a backup can be restored only into a local volume, but storage class ${name} uses ${provisioner}`);
  if (volumeBindingMode === 'WaitForFirstConsumer') {
    const message = 'waiting for first consumer to be created before binding';
    return { type: 'Normal', reason: 'WaitForFirstConsumer', message };
  }
  if (provisioner === noProvisioner)
    return {
      type: 'Normal',
      reason: 'FailedBinding',
      message: `${none}, and storage class ${name} does not provision volumes`,
    };
  const message =
    `Waiting for a volume to be created either by the external provisioner '${provisioner}' or manually by the system administrator. ` +
    'If volume creation is delayed, please verify that the provisioner is running and correctly registered.';
  return { type: 'Normal', reason: 'ExternalProvisioning', message };
}

/** Records the reason in the claim's status, and once as an event. */
export function waiting(
  claim: Stored<PersistentVolumeClaim>,
  pending: PendingReason,
  { wallMs }: Now,
): readonly Write[] {
  const { message, reason } = pending;
  const before = findCondition(claim.status?.conditions, boundCondition);
  if (before?.reason === reason && before.message === message) return [];
  const lastTransitionTime = formatTime(wallMs);
  const condition = { type: boundCondition, status: 'False', reason, message, lastTransitionTime };
  const conditions = withCondition<PersistentVolumeClaimCondition>(claim.status?.conditions, condition);
  const object = { ...claim, status: { ...claim.status, phase: 'Pending', conditions } };
  const { resource } = persistentVolumeClaims;
  return [{ kind: 'updateStatus', resource, object, event: { about: claim, ...pending } }];
}

/** The volume of a restored claim that has been given a node, and therefore need not wait for its first pod. */
export function selectedVolume(
  claim: Stored<PersistentVolumeClaim>,
  storageClass: Stored<StorageClass> | undefined,
  view: View,
): Write | undefined {
  const nodeName = awaitsRestore(claim) ? claim.metadata.annotations?.[nodeAnnotation] : undefined;
  const node = nodeName === undefined ? undefined : view.of(resources.nodes).get(nodeName);
  if (node === undefined || storageClass?.provisioner !== localVolumeDriver) return undefined;
  const exists = view.of(resources.persistentVolumes).get(localVolumeName(claim)) !== undefined;
  if (exists || localProvisioningError(storageClass, claim) !== undefined) return undefined;
  return volumeCreation(claim, storageClass, node);
}

/** Creates a local volume that is reserved for the claim. The controller of claims then binds it. */
export function volumeCreation(
  claim: Stored<PersistentVolumeClaim>,
  storageClass: StorageClass,
  node: Stored<Node>,
): Write {
  const { apiVersion, kind, resource } = resources.persistentVolumes;
  const object = { ...withClaim(newLocalVolume(claim, storageClass, node), claim), apiVersion, kind };
  return { kind: 'create', resource, object };
}

/** Whether an external provisioner creates the volumes of this class. */
export function isProvisionedExternally({ provisioner }: StorageClass): boolean {
  return provisioner !== localVolumeDriver && provisioner !== noProvisioner;
}

/**
 * The claim with the annotations that an external provisioner needs. Undefined if no update is needed. With
 * `WaitForFirstConsumer`, the volume is provisioned for the node of `user`.
 */
export function forProvisioner(
  claim: Stored<PersistentVolumeClaim>,
  storageClass: StorageClass,
  user: Stored<Pod> | undefined,
): Stored<PersistentVolumeClaim> | undefined {
  const { metadata } = claim;
  const { annotations } = metadata;
  const { provisioner, volumeBindingMode } = storageClass;
  const isDelayed = volumeBindingMode === 'WaitForFirstConsumer';
  if (!isProvisionedExternally(storageClass) || awaitsRestore(claim) || (isDelayed && user === undefined))
    return undefined;
  const required = {
    ...Object.fromEntries(provisionerAnnotations.map((name) => [name, provisioner])),
    ...(isDelayed ? { [nodeAnnotation]: user?.spec.nodeName ?? '' } : {}),
  };
  if (Object.entries(required).every(([name, value]) => annotations?.[name] === value)) return undefined;
  return { ...claim, metadata: { ...metadata, annotations: { ...annotations, ...required } } };
}
