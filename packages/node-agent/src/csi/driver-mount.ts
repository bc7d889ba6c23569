import { createHash } from 'node:crypto';
import { attachmentName, type PersistentVolume, type Pod, podClaims, type Volume } from '@berth/api';
import type { ConfigView } from '../container/config-store.ts';
import type { DriverMount } from './driver-volumes.ts';

type Texts = Readonly<Record<string, string>>;

/** The volume of a claim, as its driver is told of it. Rejects while it is not attached to the node. */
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
    folderName: volume.metadata.name ?? '',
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

/** A pod may name a claim twice and gets one mount; containers are held to what each name allows. */
function writes(pod: Pod, claimName: string): boolean {
  return podClaims(pod).some(({ name, readOnly }) => name === claimName && !readOnly);
}

/** A volume that the driver makes for the pod alone. */
export function inlineMount(pod: Pod, { csi, name }: Volume, config: ConfigView): DriverMount {
  if (csi === undefined) throw new Error(`volume "${name}" has no storage driver`);
  const { driver, fsType = '', nodePublishSecretRef, readOnly, volumeAttributes } = csi;
  const { namespace = '', uid = '' } = pod.metadata;
  // Whoever may make pods chooses the attributes: a driver must have said that it expects this.
  const modes = config.get('CSIDriver', '', driver)?.spec.volumeLifecycleModes;
  if (modes?.includes('Ephemeral') !== true)
    throw new Error(
      `volumeLifecycleModes of CSIDriver ${driver} must have Ephemeral for a volume in a pod, found ${modes?.join(', ') ?? 'no CSIDriver'}`,
    );
  return {
    podUid: uid,
    name,
    folderName: name,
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

/** Whether the agent gives the volume's files to the group of the pod, or the driver has other plans. */
export function isOwnable({ accessModes, driver, form, fsType, readOnly }: DriverMount, config: ConfigView): boolean {
  if (readOnly || form === 'block') return false;
  const policy = config.get('CSIDriver', '', driver)?.spec.fsGroupPolicy ?? 'ReadWriteOnceWithFSType';
  if (policy !== 'ReadWriteOnceWithFSType') return policy === 'File';
  return fsType !== '' && accessModes.some((mode) => mode === 'ReadWriteOnce' || mode === 'ReadWriteOncePod');
}

/** What the driver said when it attached the volume to this node; nothing where that is not needed. */
function attachment(pod: Pod, { metadata }: PersistentVolume, driver: string, config: ConfigView): Texts {
  if (config.get('CSIDriver', '', driver)?.spec.attachRequired === false) return {};
  const name = attachmentName(metadata.name ?? '', pod.spec.nodeName ?? '');
  const order = config.get('VolumeAttachment', '', name);
  const { attached = false, attachError, attachmentMetadata = {} } = order?.status ?? {};
  // One that is being deleted is of an earlier pod, and may be detached at any moment.
  if (attached && order?.metadata.deletionTimestamp === undefined) return attachmentMetadata;
  const why = attachError?.message === undefined ? '' : `: ${attachError.message}`;
  throw new Error(`volume ${metadata.name} is not attached to this node yet${why}`);
}

/** Who uses the volume, for drivers that ask for it. */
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
