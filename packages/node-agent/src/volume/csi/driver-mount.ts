import { createHash } from 'node:crypto';
import { attachmentName, type PersistentVolume, type Pod, podClaims, type Volume } from '@berth/api';
import type { ConfigView } from '../../pod-spec/config-store.ts';
import type { DriverMount } from './driver-volumes.ts';

type Texts = Readonly<Record<string, string>>;

/** The mount parameters for a claim's volume. Throws while the volume is not attached to the node. */
export function claimedMount(
  pod: Pod,
  { name, persistentVolumeClaim }: Volume,
  volume: PersistentVolume,
  config: ConfigView,
): DriverMount {
  const { accessModes = [], csi, mountOptions = [], volumeMode } = volume.spec ?? {};
  if (csi === undefined) throw new Error(`volume ${volume.metadata.name} has no storage driver`);
  const { driver, fsType = '', readOnly, volumeAttributes, volumeHandle } = csi;
  const secret = (reference: { readonly name?: string; readonly namespace?: string } | undefined): Texts =>
    secretTexts(config, reference?.namespace ?? '', reference?.name);
  return {
    podUid: pod.metadata.uid ?? '',
    name,
    directoryName: volume.metadata.name ?? '',
    driver,
    volumeHandle,
    form: volumeMode === 'Block' ? 'block' : 'filesystem',
    readOnly:
      readOnly === true || (persistentVolumeClaim?.readOnly === true && !writes(pod, persistentVolumeClaim.claimName)),
    fsGroup: pod.spec.securityContext?.fsGroup,
    fsType,
    mountOptions,
    accessModes,
    volumeContext: volumeAttributes ?? {},
    podContext: podContext(pod, driver, config, false),
    publishContext: attachment(pod, volume, driver, config),
    stageSecrets: secret(csi.nodeStageSecretRef),
    publishSecrets: secret(csi.nodePublishSecretRef),
  };
}

/** A pod that references a claim twice gets one mount. `readOnly` is then enforced per container mount. */
function writes(pod: Pod, claimName: string): boolean {
  return podClaims(pod).some(({ name, readOnly }) => name === claimName && !readOnly);
}

/** The mount parameters for a CSI ephemeral inline volume. */
export function inlineMount(pod: Pod, { csi, name }: Volume, config: ConfigView): DriverMount {
  if (csi === undefined) throw new Error(`volume "${name}" has no storage driver`);
  const { driver, fsType = '', nodePublishSecretRef, readOnly, volumeAttributes } = csi;
  const { namespace = '', uid = '' } = pod.metadata;
  // Any user who can create pods chooses the attributes, so the driver must opt in.
  const modes = config.get('CSIDriver', '', driver)?.spec.volumeLifecycleModes;
  if (modes?.includes('Ephemeral') !== true)
    throw new Error(
      `CSIDriver ${driver} does not allow inline volumes: its volumeLifecycleModes must include Ephemeral, found ${modes?.join(', ') ?? 'no CSIDriver'}`,
    );
  return {
    podUid: uid,
    name,
    directoryName: name,
    driver,
    volumeHandle: `csi-${createHash('sha256').update(`${uid}${name}`).digest('hex')}`,
    form: 'inline',
    readOnly: readOnly === true,
    fsGroup: pod.spec.securityContext?.fsGroup,
    fsType,
    mountOptions: [],
    accessModes: ['ReadWriteOnce'],
    volumeContext: volumeAttributes ?? {},
    podContext: podContext(pod, driver, config, true),
    publishContext: {},
    stageSecrets: {},
    publishSecrets: secretTexts(config, namespace, nodePublishSecretRef?.name),
  };
}

/** Whether the driver's `fsGroupPolicy` lets the agent apply `fsGroup` to the volume. */
export function isOwnable({ accessModes, driver, form, fsType, readOnly }: DriverMount, config: ConfigView): boolean {
  if (readOnly || form === 'block') return false;
  const policy = config.get('CSIDriver', '', driver)?.spec.fsGroupPolicy ?? 'ReadWriteOnceWithFSType';
  if (policy !== 'ReadWriteOnceWithFSType') return policy === 'File';
  return fsType !== '' && accessModes.some((mode) => mode === 'ReadWriteOnce' || mode === 'ReadWriteOncePod');
}

/** The publish context from the VolumeAttachment. Empty if the driver needs no attachment. */
function attachment(pod: Pod, { metadata }: PersistentVolume, driver: string, config: ConfigView): Texts {
  if (config.get('CSIDriver', '', driver)?.spec.attachRequired === false) return {};
  const name = attachmentName(metadata.name ?? '', pod.spec.nodeName ?? '');
  const volumeAttachment = config.get('VolumeAttachment', '', name);
  const { attached = false, attachError, attachmentMetadata = {} } = volumeAttachment?.status ?? {};
  // An attachment that is being deleted belongs to an earlier pod and may be detached at any moment.
  if (attached && volumeAttachment?.metadata.deletionTimestamp === undefined) return attachmentMetadata;
  const why = attachError?.message === undefined ? '' : `: ${attachError.message}`;
  throw new Error(`volume ${metadata.name} is not attached to this node yet${why}`);
}

/** Pod information for drivers that set `podInfoOnMount`. */
function podContext(pod: Pod, driver: string, config: ConfigView, isEphemeral: boolean): Texts {
  if (config.get('CSIDriver', '', driver)?.spec.podInfoOnMount !== true) return {};
  const { name = '', namespace = '', uid = '' } = pod.metadata;
  return {
    'csi.storage.k8s.io/pod.name': name,
    'csi.storage.k8s.io/pod.namespace': namespace,
    'csi.storage.k8s.io/pod.uid': uid,
    'csi.storage.k8s.io/serviceAccount.name': pod.spec.serviceAccountName ?? 'default',
    'csi.storage.k8s.io/ephemeral': String(isEphemeral),
  };
}

export function secretTexts(config: ConfigView, namespace: string, name: string | undefined): Texts {
  if (name === undefined || name === '') return {};
  const secret = config.get('Secret', namespace, name);
  if (secret === undefined) throw new Error(`secret "${namespace}/${name}" not found`);
  return Object.fromEntries(
    Object.entries(secret.data ?? {}).map(([key, value]) => [key, Buffer.from(value, 'base64').toString('utf8')]),
  );
}
