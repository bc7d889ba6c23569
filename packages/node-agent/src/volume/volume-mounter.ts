import {
  localVolumeLocation,
  type NFSVolumeSource,
  nfsOptionsOf,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type PodClaim,
  podClaims,
  type Volume,
} from '@berth/api';
import { savedFileName } from '@berth/api/backup';
import { snapshotPartAnnotation } from '@berth/api/stack';
import type { EventSink } from '../pod-model/pod-ports.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';
import { bindMount } from './bind-mount.ts';
import type { Claimed, DriverMounter, VolumeUse } from './csi/driver-mounter.ts';
import { makeDirectory } from './files/agent-files.ts';
import { savedKindOf } from './files/host-directory.ts';
import { newVolumeMode } from './files/open-directory.ts';
import { OpenPath } from './files/open-path.ts';
import type { VolumeAccess } from './files/volume-operations.ts';
import { prepareHostPath } from './host-path.ts';
import type { LocalVolumes } from './local-volumes.ts';
import type { MountTool } from './mount-tool.ts';
import type { PodDirectories } from './pod-directories.ts';

export interface VolumeMounterOptions {
  readonly directories: PodDirectories;
  readonly mounts: MountTool;
  readonly access: VolumeAccess;
  readonly config: ConfigView;
  readonly localVolumes: Pick<LocalVolumes, 'grow' | 'open'>;
  readonly drivers: DriverMounter;
  readonly events: EventSink;
}

/** A host directory or device to bind-mount, or an NFS export that is mounted directly at the pod's path. */
type Origin = { readonly path: string; readonly isOwnable: boolean } | { readonly nfs: NFSVolumeSource };

/** Mounts volumes that outlive a pod (claims and NFS) at a per-pod path, which is removed with the pod. */
export class VolumeMounter {
  readonly #options: VolumeMounterOptions;

  constructor(options: VolumeMounterOptions) {
    this.#options = options;
  }

  /** Mounts the volume, or updates an existing mount. Rejects with a message for the user. */
  async mount(pod: Pod, volume: Volume): Promise<void> {
    const { drivers, events, directories, localVolumes, mounts } = this.#options;
    const claim = podClaims(pod).find((each) => each.volume === volume.name);
    const claimed = claim === undefined ? undefined : this.#claimed(pod, claim);
    const use = { pod, volume, claimed };
    const target = directories.volumeInMemory(pod.metadata.uid ?? '', volume.name);
    if (await mounts.isMounted(target)) await drivers.republish(use);
    else await this.#mountAt(target, use);
    if (claimed?.volume.spec?.csi === undefined) return;
    if (localVolumeLocation(claimed.volume) !== undefined) return await localVolumes.grow(claimed.volume);
    const size = await drivers.expand(use);
    if (size === undefined) return;
    const message = `volume ${claimed.volume.metadata.name} was expanded to ${size}`;
    events.emit(pod, {
      type: 'Normal',
      container: '',
      role: 'container',
      reason: 'FileSystemResizeSuccessful',
      message,
    });
  }

  async #mountAt(target: string, use: VolumeUse): Promise<void> {
    const { access, directories, mounts } = this.#options;
    const { claimed, pod, volume } = use;
    const persistent = claimed?.volume;
    if (persistent !== undefined) checkVolumeMode(use, persistent);
    const origin = persistent === undefined ? await this.#inline(use) : await this.#originOf(use, persistent);
    if ('nfs' in origin) {
      await makeDirectory(directories.own(target));
      await mounts.mountNfs(
        origin.nfs,
        target,
        persistent === undefined ? nfsOptionsOf(pod, volume.name) : (persistent.spec?.mountOptions ?? []),
      );
      return;
    }
    const { fsGroup, fsGroupChangePolicy } = pod.spec.securityContext ?? {};
    if (fsGroup !== undefined && origin.isOwnable && volume.persistentVolumeClaim?.readOnly !== true)
      await access.run('giveToGroup', directories.own(origin.path), {
        group: fsGroup,
        onlyIfRootDiffers: fsGroupChangePolicy === 'OnRootMismatch',
      });
    const subPath = (await this.#holdsHostFile(origin.path, claimed)) ? savedFileName : '';
    await bindMount(this.#options, { root: origin.path, subPath, create: 'nothing' }, target, 'rslave');
  }

  /** In the copy of a stack, a claim takes the place of each host path. Only its contents show that this was a file. */
  async #holdsHostFile(path: string, claimed: Claimed | undefined): Promise<boolean> {
    if (claimed?.claim.metadata.annotations?.[snapshotPartAnnotation]?.startsWith('/') !== true) return false;
    if (localVolumeLocation(claimed.volume) === undefined) return false;
    await using files = await OpenPath.trusted(this.#options.directories.own(path));
    return (await savedKindOf(files)) === 'file';
  }

  #claimed({ metadata }: Pod, { isEphemeral, name }: PodClaim): Claimed {
    const { config } = this.#options;
    const claim = config.get('PersistentVolumeClaim', metadata.namespace ?? '', name);
    if (claim === undefined) throw new Error(`persistentvolumeclaim "${name}" not found`);
    if (isEphemeral && !isOwnedBy(claim, metadata.uid))
      throw new Error(`persistentvolumeclaim "${name}" was not created for this pod`);
    const { volumeName } = claim.spec ?? {};
    const volume = volumeName === undefined ? undefined : config.get('PersistentVolume', '', volumeName);
    if (volume === undefined || claim.status?.phase !== 'Bound')
      throw new Error(`persistentvolumeclaim "${name}" has no volume yet`);
    if (volume.spec?.claimRef?.uid !== claim.metadata.uid)
      throw new Error(`volume ${volumeName} is bound to a claim other than "${name}"`);
    return { claim, volume };
  }

  async #originOf(use: VolumeUse, volume: PersistentVolume): Promise<Origin> {
    const { drivers, localVolumes } = this.#options;
    const { name } = use.volume;
    const { hostPath, local, nfs, volumeMode } = volume.spec ?? {};
    if (localVolumeLocation(volume) !== undefined) {
      const mode = newVolumeMode(use.pod, use.claimed?.claim);
      const { path, unlimited } = await localVolumes.open(volume, mode, use.volume.ephemeral && { isEphemeral: true });
      if (unlimited !== undefined) this.#reportUnenforcedSize(use.pod, volume, unlimited);
      return { path, isOwnable: true };
    }
    if (nfs !== undefined) return { nfs };
    if (hostPath !== undefined) {
      await prepareHostPath(this.#options, name, hostPath);
      return { path: hostPath.path, isOwnable: false };
    }
    if (local !== undefined) {
      const isBlock = volumeMode === 'Block';
      await prepareHostPath(this.#options, name, { path: local.path, type: isBlock ? 'BlockDevice' : 'Directory' });
      return { path: local.path, isOwnable: !isBlock };
    }
    if (volume.spec?.csi !== undefined) return await drivers.mount(use);
    throw new Error(
      `volume ${volume.metadata.name} has a type that this node cannot mount: the supported types are csi, hostPath, local and nfs`,
    );
  }

  #reportUnenforcedSize(pod: Pod, { metadata, spec }: PersistentVolume, why: string): void {
    const message = `the size of volume ${metadata.name}, ${spec?.capacity?.['storage']}, is not enforced: ${why}`;
    const event = { type: 'Warning', container: '', role: 'container', reason: 'VolumeSizeNotKept', message } as const;
    this.#options.events.emit(pod, event);
  }

  async #inline(use: VolumeUse): Promise<Origin> {
    const { nfs } = use.volume;
    return nfs === undefined ? await this.#options.drivers.mount(use) : { nfs };
  }
}

/** Containers get a block device by `volumeDevices`, and all else by `volumeMounts`. */
function checkVolumeMode({ pod, volume: { name } }: VolumeUse, persistent: PersistentVolume): void {
  const { csi, local, volumeMode = 'Filesystem' } = persistent.spec ?? {};
  const [right, wrong] =
    volumeMode === 'Block'
      ? (['volumeDevices', 'volumeMounts'] as const)
      : (['volumeMounts', 'volumeDevices'] as const);
  for (const container of [...(pod.spec.initContainers ?? []), ...pod.spec.containers]) {
    if (container[wrong]?.some((each) => each.name === name) === true)
      throw new Error(
        `its volumeMode is ${volumeMode}: container "${container.name}" must name it in ${right}, found in ${wrong}`,
      );
  }
  if (volumeMode === 'Block' && ((csi ?? local) === undefined || localVolumeLocation(persistent) !== undefined))
    throw new Error(`volume ${persistent.metadata.name} has volumeMode Block: it must be a local or CSI volume`);
}

function isOwnedBy({ metadata }: PersistentVolumeClaim, uid: string | undefined): boolean {
  return metadata.ownerReferences?.some((owner) => owner.controller === true && owner.uid === uid) === true;
}

/** Whether a volume outlives its pod, and is mounted for it. */
export function isMounted({ csi, ephemeral, nfs, persistentVolumeClaim }: Volume): boolean {
  return [csi, ephemeral, nfs, persistentVolumeClaim].some((source) => source !== undefined);
}
