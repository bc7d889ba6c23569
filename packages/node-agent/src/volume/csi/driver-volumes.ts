import { createHash } from 'node:crypto';
import { dirname, join } from 'node:path';
import type * as csiV1 from '@berth/wire/csi';
import { KeyedMutex, onDemand, unfinishedSuffix, writeFileAtomically } from '@berth/world';
import { listNames, makeDirectory, readText, removeFile, removeIfEmpty } from '../files/agent-files.ts';
import type { MountTool } from '../mount-tool.ts';
import type { PodDirectories } from '../pod-directories.ts';
import { callDriver, ignoreVolumeNotFound } from './driver-call.ts';
import type { DriverRegistry, StorageDriver } from './driver-registry.ts';

const csi = onDemand<typeof import('@berth/wire/csi')>(import.meta.url, '@berth/wire/csi');

type Texts = Readonly<Record<string, string>>;

/** The parameters for mounting a CSI volume for a pod. */
export interface DriverMount {
  readonly podUid: string;
  /** The volume's name in the pod spec. */
  readonly name: string;
  /** A segment of the publish path, which some drivers parse: the PersistentVolume's name, if there is one. */
  readonly directoryName: string;
  readonly driver: string;
  readonly volumeHandle: string;
  /** `inline` is an ephemeral inline volume, which is never staged. */
  readonly form: 'filesystem' | 'block' | 'inline';
  readonly readOnly: boolean;
  readonly fsGroup: number | undefined;
  readonly fsType: string;
  readonly mountOptions: readonly string[];
  readonly accessModes: readonly string[];
  /** The contexts that the driver returned when it created and attached the volume. */
  readonly volumeContext: Texts;
  readonly publishContext: Texts;
  /** Pod information and service account tokens. Sent only with NodePublishVolume. */
  readonly podContext: Texts;
  readonly stageSecrets: Texts;
  readonly publishSecrets: Texts;
}

/** A record of a mount, stored on disk so that a restarted agent can unmount it. */
interface MountRecord {
  readonly driver: string;
  readonly volumeHandle: string;
  readonly target: string;
  /** Empty for drivers that do not stage. */
  readonly staging: string;
}

export interface DriverVolumesOptions {
  readonly directories: PodDirectories;
  readonly mounts: Pick<MountTool, 'isMounted'>;
  readonly drivers: Pick<DriverRegistry, 'find'>;
  /** The kubelet directory, where drivers expect pod volumes. Drivers see it at the same path. */
  readonly kubeletDir: string;
}

/** Mounts volumes through CSI drivers, with the paths and call order of the kubelet, which drivers rely on. */
export class DriverVolumes {
  readonly #options: DriverVolumesOptions;
  readonly #mutex = new KeyedMutex();

  constructor(options: DriverVolumesOptions) {
    this.#options = options;
  }

  /** Returns the host path at which the volume is mounted. Idempotent. */
  async mount(mount: DriverMount): Promise<string> {
    const { directories } = this.#options;
    const driver = this.#driver(mount.driver);
    const record = await this.#recordOf(mount, driver);
    await this.#serialized(mount, async () => {
      const file = this.#recordFile(mount.podUid, mount.name);
      await makeDirectory(dirname(file));
      await writeFileAtomically(file, JSON.stringify(record));
      if (record.staging === '') return;
      await makeDirectory(directories.own(record.staging));
      await callDriver(driver.node.nodeStageVolume.bind(driver.node), {
        ...volumeOf(mount, driver, record),
        publishContext: mount.publishContext,
        secrets: mount.stageSecrets,
        volumeContext: mount.volumeContext,
      });
    });
    await this.publish(mount);
    return record.target;
  }

  /** Calls NodePublishVolume, the last step of mounting. Some drivers need it repeated to refresh the contents. */
  async publish(mount: DriverMount): Promise<void> {
    const driver = this.#driver(mount.driver);
    const record = await this.#recordOf(mount, driver);
    await this.#serialized(mount, async () => {
      await makeDirectory(this.#options.directories.own(dirname(record.target)));
      await callDriver(driver.node.nodePublishVolume.bind(driver.node), {
        ...volumeOf(mount, driver, record),
        publishContext: mount.publishContext,
        targetPath: record.target,
        readonly: mount.readOnly,
        secrets: mount.publishSecrets,
        volumeContext: { ...mount.volumeContext, ...mount.podContext },
      });
    });
  }

  /** Expands a mounted volume. Does nothing if the driver lacks the EXPAND_VOLUME node capability. */
  async expand(mount: DriverMount, requiredBytes: number, secrets: Texts): Promise<void> {
    const driver = this.#driver(mount.driver);
    if (!driver.capabilities.has(csi().RPC_Type.EXPAND_VOLUME)) return;
    const record = await this.#recordOf(mount, driver);
    const request = {
      ...volumeOf(mount, driver, record),
      volumePath: record.target,
      capacityRange: { requiredBytes },
      secrets,
    };
    await this.#serialized(mount, () => callDriver(driver.node.nodeExpandVolume.bind(driver.node), request));
  }

  /** Whether the driver applies `fsGroup` itself. */
  setsGroup({ driver }: DriverMount): boolean {
    return this.#driver(driver).capabilities.has(csi().RPC_Type.VOLUME_MOUNT_GROUP);
  }

  /** Unpublishes a pod's volumes, and unstages those that no other pod uses. Rejects while a driver is unavailable. */
  async release(podUid: string): Promise<void> {
    const records = await this.#recordsOf(podUid);
    if (records.size === 0) return;
    for (const [file, record] of records) {
      await this.#serialized(record, async () => {
        await this.#unmount(record, file);
        await removeFile(file);
      });
    }
    const volumes = this.#volumesOf(podUid);
    await this.#removeEmpty(volumes, dirname(volumes), dirname(dirname(volumes)));
  }

  /** Serializes operations per volume. Drivers expect that, and of two pods that stop together, one must unstage it. */
  async #serialized({ driver, volumeHandle }: DriverMount | MountRecord, work: () => Promise<unknown>): Promise<void> {
    await this.#mutex.run(`${driver} ${volumeHandle}`, work);
  }

  #volumesOf(podUid: string): string {
    return join(this.#options.kubeletDir, 'pods', podUid, 'volumes/kubernetes.io~csi');
  }

  async #recordOf(mount: DriverMount, { capabilities }: StorageDriver): Promise<MountRecord> {
    const { driver, form, podUid, volumeHandle } = mount;
    const shared = join(this.#options.kubeletDir, 'plugins/kubernetes.io/csi');
    const place = createHash('sha256').update(volumeHandle).digest('hex');
    const target =
      form === 'block'
        ? join(shared, 'volumeDevices/publish', `${driver}-${place}`, podUid)
        : await this.#targetOf(mount);
    const isStaged = form !== 'inline' && capabilities.has(csi().RPC_Type.STAGE_UNSTAGE_VOLUME);
    return { driver, volumeHandle, target, staging: isStaged ? join(shared, driver, place, 'globalmount') : '' };
  }

  /**
   * One target per pod and volume, because drivers reject a second for `ReadWriteOncePod`. It never changes once
   * recorded.
   */
  async #targetOf({ driver, directoryName, name, podUid, volumeHandle }: DriverMount): Promise<string> {
    const records = await this.#recordsOf(podUid);
    const all = [...records.values()];
    const existing =
      records.get(this.#recordFile(podUid, name)) ??
      all.find((record) => record.driver === driver && record.volumeHandle === volumeHandle);
    if (existing !== undefined) return existing.target;
    const at = (directory: string): string => join(this.#volumesOf(podUid), directory, 'mount');
    // An inline volume may have the same name as a PersistentVolume. No valid name contains a tilde.
    return all.some(({ target }) => target === at(directoryName)) ? at(`~${name}`) : at(directoryName);
  }

  #recordFile(podUid: string, name: string): string {
    const { directories } = this.#options;
    return directories.own(join(directories.csiMountRecords(podUid), `${name}.json`));
  }

  /** The records by file path. Rejects if one cannot be read, because its volume may be mounted. */
  async #recordsOf(podUid: string): Promise<ReadonlyMap<string, MountRecord>> {
    const { directories } = this.#options;
    const directory = directories.own(directories.csiMountRecords(podUid));
    const records = new Map<string, MountRecord>();
    for (const name of await listNames(directory)) {
      if (name.endsWith(unfinishedSuffix)) continue;
      const record = await readRecord(join(directory, name));
      if (record !== undefined) records.set(join(directory, name), record);
    }
    return records;
  }

  async #unmount({ driver: name, staging, target, volumeHandle }: MountRecord, file: string): Promise<void> {
    const driver = this.#driver(name);
    const request = { volumeId: volumeHandle, targetPath: target };
    await callDriver(driver.node.nodeUnpublishVolume.bind(driver.node), request).catch((error: unknown) =>
      this.#unlessUnmounted(error, name, target),
    );
    await this.#removeEmpty(target, dirname(target));
    if (staging === '' || (await this.#isStagedForOthers(staging, file))) return;
    const unstaging = { volumeId: volumeHandle, stagingTargetPath: staging };
    await callDriver(driver.node.nodeUnstageVolume.bind(driver.node), unstaging).catch((error: unknown) =>
      this.#unlessUnmounted(error, name, staging),
    );
    await this.#removeEmpty(staging, dirname(staging));
  }

  /** A driver that has lost its state answers NOT_FOUND for a volume that is still mounted, and must not be detached. */
  async #unlessUnmounted(error: unknown, driver: string, path: string): Promise<void> {
    ignoreVolumeNotFound(error);
    if (await this.#options.mounts.isMounted(path))
      throw new Error(
        `driver ${driver} does not know the volume, but it is still mounted at ${path}: repair the driver, or unmount that path on the node`,
      );
  }

  /** Removes only empty directories, because anything still mounted is in use. */
  async #removeEmpty(...paths: readonly string[]): Promise<void> {
    for (const path of paths) await removeIfEmpty(this.#options.directories.own(path));
  }

  async #isStagedForOthers(staging: string, file: string): Promise<boolean> {
    const { directories } = this.#options;
    for (const uid of await listNames(directories.own(directories.onDisk))) {
      for (const [other, record] of await this.#recordsOf(uid))
        if (other !== file && record.staging === staging) return true;
    }
    return false;
  }

  #driver(name: string): StorageDriver {
    const driver = this.#options.drivers.find(name);
    if (driver === undefined) throw new Error(`driver name ${name} not found in the list of registered CSI drivers`);
    return driver;
  }
}

async function readRecord(file: string): Promise<MountRecord | undefined> {
  const text = await readText(file);
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text) as MountRecord;
  } catch {
    // The host crashed before the record reached the disk, so its mounts are gone too.
    return undefined;
  }
}

/** The fields that all CSI requests for a volume share. */
function volumeOf(
  mount: DriverMount,
  driver: StorageDriver,
  { staging }: MountRecord,
): Pick<csiV1.NodeStageVolumeRequest, 'stagingTargetPath' | 'volumeCapability' | 'volumeId'> {
  const { accessModes, form, fsGroup, fsType, mountOptions, volumeHandle } = mount;
  const volumeMountGroup = driver.capabilities.has(csi().RPC_Type.VOLUME_MOUNT_GROUP) ? String(fsGroup ?? '') : '';
  return {
    volumeId: volumeHandle,
    stagingTargetPath: staging,
    volumeCapability: {
      accessType:
        form === 'block'
          ? { $case: 'block', value: {} }
          : { $case: 'mount', value: { fsType, mountFlags: [...mountOptions], volumeMountGroup } },
      accessMode: { mode: accessModeOf(accessModes, driver) },
    },
  };
}

function accessModeOf(modes: readonly string[], { capabilities }: StorageDriver): csiV1.AccessMode_Mode {
  const { AccessMode_Mode: known } = csi();
  if (modes.includes('ReadWriteMany')) return known.MULTI_NODE_MULTI_WRITER;
  if (modes.includes('ReadOnlyMany') && modes.length === 1) return known.MULTI_NODE_READER_ONLY;
  if (!capabilities.has(csi().RPC_Type.SINGLE_NODE_MULTI_WRITER)) return known.SINGLE_NODE_WRITER;
  return modes.includes('ReadWriteOncePod') ? known.SINGLE_NODE_SINGLE_WRITER : known.SINGLE_NODE_MULTI_WRITER;
}
