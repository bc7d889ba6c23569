import { isSealed, type Pod, type Volume } from '@berth/api';
import { formatResolverSettings, podResolverSettings, type ResolverSettings } from '../dns/resolver-settings.ts';
import { messageOf } from '../engine/engine-error.ts';
import { type PodFiles, PodStepError } from '../pod-model/pod-ports.ts';
import { hasFiles, writeAtomically } from './atomic-writer.ts';
import type { DriverMounter } from './csi/driver-mounter.ts';
import { makeEmptyDir } from './empty-dir.ts';
import { listNames, readStart, readText, writeInPlace } from './files/agent-files.ts';
import { newVolumeMode } from './files/open-directory.ts';
import { removeTree } from './files/remove-tree.ts';
import type { VolumeAccess } from './files/volume-operations.ts';
import { prepareHostPath } from './host-path.ts';
import { hostNetworkHostsFile, hostsFile, podHostname } from './identity-files.ts';
import type { ImageVolumes } from './image-volumes.ts';
import type { KubeletPods } from './kubelet-pods.ts';
import type { MountTool } from './mount-tool.ts';
import type { PodCertificateManager } from './pod-certificate-manager.ts';
import type { PodDirectories } from './pod-directories.ts';
import { type PayloadSources, volumePayload } from './projected-payload.ts';
import type { TokenManager } from './token-manager.ts';
import { isMounted, type VolumeMounter } from './volume-mounter.ts';
import { mountError } from './volume-payload.ts';

/** Kubernetes' size limit for a termination message. */
const terminationBytesMax = 4096;

export interface HostPodFilesOptions {
  readonly directories: PodDirectories;
  readonly mounts: MountTool;
  readonly access: VolumeAccess;
  readonly sources: Omit<PayloadSources, 'certificates' | 'tokens'>;
  readonly tokens: TokenManager;
  readonly certificates: PodCertificateManager;
  readonly mounter: Pick<VolumeMounter, 'mount'>;
  readonly imageVolumes: Pick<ImageVolumes, 'removeUnused'>;
  readonly drivers: Pick<DriverMounter, 'release'>;
  readonly kubeletPods: KubeletPods;
  /** The node's DNS server as pods reach it, and the cluster's domain. */
  readonly cluster: () => { readonly address: string; readonly clusterDomain: string };
  readonly hostResolver: () => Promise<ResolverSettings>;
}

/** Files of pods on a real machine. */
export class HostPodFiles implements PodFiles {
  readonly #options: HostPodFilesOptions;

  constructor(options: HostPodFilesOptions) {
    this.#options = options;
  }

  /** A failing volume does not block the others. */
  async prepare(pod: Pod): Promise<PodStepError | undefined> {
    const { directories, kubeletPods } = this.#options;
    const usable = new Map<Volume, string>();
    let missing: PodStepError | undefined;
    let outdated: PodStepError | undefined;
    for (const volume of pod.spec.volumes ?? []) {
      const problem = await this.#prepareVolume(pod, volume);
      if (problem === undefined || (await this.#isUsable(pod, volume))) {
        usable.set(volume, volumePath(directories, pod, volume));
        outdated ??= problem;
      } else missing ??= problem;
    }
    await kubeletPods.publish(pod, usable);
    if (missing !== undefined) throw missing;
    return outdated;
  }

  /** Whether an earlier version of the volume exists, which stays usable until it can be updated. */
  async #isUsable(pod: Pod, volume: Volume): Promise<boolean> {
    const { directories, mounts } = this.#options;
    if (isMounted(volume)) return await mounts.isMounted(volumePath(directories, pod, volume));
    return isMadeFromObjects(volume) && (await hasFiles(directories.own(volumePath(directories, pod, volume))));
  }

  async #prepareVolume(pod: Pod, volume: Volume): Promise<PodStepError | undefined> {
    // It is pulled and unpacked with the first container that mounts it.
    if (volume.image !== undefined) return undefined;
    const { certificates, directories, mounter, mounts, sources, tokens } = this.#options;
    const group = pod.spec.securityContext?.fsGroup;
    try {
      const payload = volumePayload(pod, volume, {
        ...sources,
        tokens: await tokens.forVolume(pod, volume),
        certificates: await certificates.forVolume(pod, volume),
      });
      if (payload !== undefined)
        await writeAtomically(directories.own(volumePath(directories, pod, volume)), payload, group);
      else if (volume.emptyDir !== undefined) {
        const path = volumePath(directories, pod, volume);
        await makeEmptyDir({ directories, mounts, path, group, mode: newVolumeMode(pod) }, volume.emptyDir);
      } else if (isMounted(volume)) await mounter.mount(pod, volume);
      else if (volume.hostPath !== undefined)
        await prepareHostPath(this.#options, volume.name, {
          ...volume.hostPath,
          path: volumePath(directories, pod, volume),
        });
      else return mountError(volume.name, 'this volume type is not supported by this node');
      return undefined;
    } catch (error) {
      if (error instanceof PodStepError && ['FailedMount', 'VolumeResizeFailed'].includes(error.reason)) return error;
      return new PodStepError('FailedMount', mountError(volume.name, messageOf(error)).message, { cause: error });
    }
  }

  async writeIdentity(pod: Pod, podIp: string): Promise<void> {
    const { directories, cluster, hostResolver } = this.#options;
    const uid = pod.metadata.uid ?? '';
    const { clusterDomain } = cluster();
    const host = await hostResolver();
    // A sealed pod cannot reach the host's name servers, and would find every name in the first search domain.
    const sealed = isSealed(this.#options.sources.config.get('Namespace', '', pod.metadata.namespace ?? ''));
    const resolver = podResolverSettings(pod, cluster(), sealed ? { ...host, nameservers: [], searches: [] } : host);
    const [nodeIp] = this.#options.sources.facts.hostIps;
    const hosts =
      pod.spec.hostNetwork === true
        ? hostNetworkHostsFile(
            pod,
            (await readText(directories.own('/etc/hosts')).catch(() => '')) ?? '',
            podIp,
            nodeIp,
          )
        : hostsFile(pod, podIp, clusterDomain, nodeIp);
    const wanted = {
      hosts,
      hostname: `${podHostname(pod, clusterDomain)}\n`,
      'resolv.conf': formatResolverSettings(resolver),
    } as const;
    for (const file of ['hosts', 'hostname', 'resolv.conf'] as const) {
      await writeInPlace(directories.own(directories.identityFile(uid, file)), Buffer.from(wanted[file]), 0o644);
    }
  }

  async readTermination(uid: string, container: string, attempt: number): Promise<string> {
    const { directories } = this.#options;
    const path = directories.own(directories.terminationFile(uid, container, attempt));
    return (await readStart(path, terminationBytesMax))?.toString('utf8') ?? '';
  }

  async unmount(uid: string): Promise<void> {
    const { certificates, drivers, directories, kubeletPods, mounts, tokens } = this.#options;
    tokens.forget(uid);
    certificates.forget(uid);
    // First, so that no link leads to an empty mount point.
    await kubeletPods.remove(uid);
    await mounts.unmountBelow(directories.podInMemory(uid));
    await drivers.release(uid);
  }

  async release(uid: string): Promise<void> {
    const { directories, mounts } = this.#options;
    // Unmount first, because the CSI mount records are deleted with the pod's directory.
    await this.unmount(uid);
    // A container with bidirectional propagation can leave mounts in an emptyDir volume.
    await mounts.unmountBelow(directories.podOnDisk(uid));
    for (const path of [directories.podInMemory(uid), directories.podOnDisk(uid)])
      await removeTree(directories.own(path));
    // A failure must not block this pod's deletion. The release of the next pod tries again.
    await this.#options.imageVolumes.removeUnused().catch(() => undefined);
  }

  /** The UIDs of all pods that have files on this node. */
  async uids(): Promise<readonly string[]> {
    const { directories } = this.#options;
    const found = await Promise.all(
      [directories.onDisk, directories.inMemory].map((path) => listNames(directories.own(path)).catch(() => [])),
    );
    return [...new Set(found.flat())];
  }
}

/**
 * The host path of a volume. Volumes that may contain Secrets never touch the disk. Volumes that outlive the pod are
 * mounted on tmpfs, so that a reboot leaves no mount points behind.
 */
export function volumePath(directories: PodDirectories, pod: Pod, volume: Volume): string {
  const uid = pod.metadata.uid ?? '';
  if (volume.hostPath !== undefined) return directories.hostPath(volume.hostPath.path);
  const inMemory =
    volume.secret !== undefined ||
    volume.projected !== undefined ||
    volume.emptyDir?.medium === 'Memory' ||
    isMounted(volume);
  return inMemory ? directories.volumeInMemory(uid, volume.name) : directories.volumeOnDisk(uid, volume.name);
}

/**
 * Whether the agent writes the volume's files from API objects. Such volumes are read-only, because containers must not
 * be able to rearrange a directory that root writes into.
 */
export function isMadeFromObjects({ configMap, secret, downwardAPI, projected }: Volume): boolean {
  return [configMap, secret, downwardAPI, projected].some((source) => source !== undefined);
}
