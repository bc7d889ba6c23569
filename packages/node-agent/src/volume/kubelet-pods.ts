import { dirname, join } from 'node:path';
import { localVolumeLocation, type Pod, podClaims, type Volume } from '@berth/api';
import { messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';
import { listNames, makeDirectory, makeLink, removeIfEmpty, removeLinks } from './files/agent-files.ts';
import type { PodDirectories } from './pod-directories.ts';

/** The kubelet's directories for the volume types that have no CSI driver. */
const typeDirectories = {
  emptyDir: 'kubernetes.io~empty-dir',
  local: 'kubernetes.io~local-volume',
  nfs: 'kubernetes.io~nfs',
} as const;
/** Has the layout of `kubernetes.io~csi`, but is separate, so that no driver can find a link at its target path. */
const builtInDirectory = 'berth.dev~local';

export interface KubeletPodsOptions {
  readonly directories: PodDirectories;
  readonly kubeletDir: string;
  readonly config: ConfigView;
  readonly log: Log;
}

/**
 * The kubelet's directories `pods/UID`, in which backup programs look for volumes. The volumes are symbolic links, so a
 * directory that is left behind keeps nothing mounted, and deleting it deletes no data. No method rejects, because pods
 * do not need these directories.
 */
export class KubeletPods {
  readonly #options: KubeletPodsOptions;

  constructor(options: KubeletPodsOptions) {
    this.#options = options;
  }

  /** `paths` has the host path of each volume that is usable. */
  async publish(pod: Pod, paths: ReadonlyMap<Volume, string>): Promise<void> {
    const { directories, kubeletDir, log } = this.#options;
    const { uid = '' } = pod.metadata;
    const directory = directories.own(join(kubeletDir, 'pods', uid));
    try {
      await makeDirectory(directory);
      for (const [volume, path] of paths) {
        const link = this.#linkOf(pod, volume);
        if (link !== undefined) await makeLink(join(directory, 'volumes', link), path);
      }
    } catch (error) {
      log.warn({ uid, error: messageOf(error) }, 'cannot create the kubelet directory of a pod, which Velero needs');
    }
  }

  async remove(uid: string): Promise<void> {
    const { directories, kubeletDir, log } = this.#options;
    await removeKubeletPod(directories.own(kubeletDir), uid).catch((error: unknown) =>
      log.warn({ uid, error: messageOf(error) }, 'cannot remove the kubelet directory of a pod'),
    );
  }

  /** Undefined for host paths, for files from API objects, and for volumes that a CSI driver mounts there itself. */
  #linkOf(pod: Pod, { emptyDir, name, nfs }: Volume): string | undefined {
    if (emptyDir !== undefined) return join(typeDirectories.emptyDir, name);
    if (nfs !== undefined) return join(typeDirectories.nfs, name);
    const { config } = this.#options;
    const used = podClaims(pod).find(({ volume }) => volume === name);
    const claim = used && config.get('PersistentVolumeClaim', pod.metadata.namespace ?? '', used.name);
    const { volumeName = '' } = claim?.spec ?? {};
    const volume = config.get('PersistentVolume', '', volumeName);
    if (volume === undefined || volume.spec?.volumeMode === 'Block') return undefined;
    if (localVolumeLocation(volume) !== undefined) return join(builtInDirectory, volumeName, 'mount');
    const type = (['local', 'nfs'] as const).find((each) => volume.spec?.[each] !== undefined);
    return type && join(typeDirectories[type], volumeName);
  }
}

/** Removes only links and empty directories. `kubeletDir` is the agent's own path. */
export async function removeKubeletPod(kubeletDir: string, uid: string): Promise<void> {
  const volumes = join(kubeletDir, 'pods', uid, 'volumes');
  const builtIn = (await listNames(join(volumes, builtInDirectory))).map((name) => join(builtInDirectory, name));
  for (const directory of [...builtIn, builtInDirectory, ...Object.values(typeDirectories)])
    await removeLinks(join(volumes, directory));
  await removeIfEmpty(volumes);
  await removeIfEmpty(dirname(volumes));
}
