import { createHash } from 'node:crypto';
import { dirname, join } from 'node:path';
import { csiV1 } from '@berth/wire';
import { Turns } from '../host/turns.ts';
import { unfinishedSuffix, writeWhole } from '../host/whole-file.ts';
import { listNames, makeDirectory, readText, removeFile, removeIfEmpty } from '../volume/files/agent-files.ts';
import type { MountTool } from '../volume/mount-tool.ts';
import type { PodFolders } from '../volume/pod-folders.ts';
import { answerOf, unlessUnknownVolume } from './driver-call.ts';
import type { DriverRegistry, StorageDriver } from './driver-registry.ts';

const { RPC_Type: can } = csiV1;

type Texts = Readonly<Record<string, string>>;

/** The parameters for mounting a CSI volume for a pod. */
export interface DriverMount {
  readonly podUid: string;
  /** The volume's name in the pod spec. */
  readonly name: string;
  /** A segment of the publish path, which some drivers parse: the PersistentVolume's name, if there is one. */
  readonly folderName: string;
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
interface MountNote {
  readonly driver: string;
  readonly volumeHandle: string;
  readonly target: string;
  /** Empty for drivers that do not stage. */
  readonly staging: string;
}

export interface DriverVolumesOptions {
  readonly folders: PodFolders;
  readonly mounts: Pick<MountTool, 'isMounted'>;
  readonly drivers: Pick<DriverRegistry, 'find'>;
  /** The kubelet directory, where drivers expect pod volumes. Drivers see it at the same path. */
  readonly kubeletDir: string;
}

/** Mounts volumes through CSI drivers, with the paths and call order of the kubelet, which drivers rely on. */
export class DriverVolumes {
  readonly #options: DriverVolumesOptions;
  readonly #turns = new Turns();

  constructor(options: DriverVolumesOptions) {
    this.#options = options;
  }

  /** Returns the host path at which the volume is mounted. Idempotent. */
  async mount(mount: DriverMount): Promise<string> {
    const { folders } = this.#options;
    const driver = this.#driver(mount.driver);
    const note = await this.#noteOf(mount, driver);
    await this.#inTurn(mount, async () => {
      const file = this.#noteFile(mount.podUid, mount.name);
      await makeDirectory(dirname(file));
      await writeWhole(file, JSON.stringify(note));
      if (note.staging === '') return;
      await makeDirectory(folders.own(note.staging));
      await answerOf(driver.node.nodeStageVolume.bind(driver.node), {
        ...volumeOf(mount, driver, note),
        publishContext: mount.publishContext,
        secrets: mount.stageSecrets,
        volumeContext: mount.volumeContext,
      });
    });
    await this.publish(mount);
    return note.target;
  }

  /** Calls NodePublishVolume, the last step of mounting. Some drivers need it repeated to refresh the contents. */
  async publish(mount: DriverMount): Promise<void> {
    const driver = this.#driver(mount.driver);
    const note = await this.#noteOf(mount, driver);
    await this.#inTurn(mount, async () => {
      await makeDirectory(this.#options.folders.own(dirname(note.target)));
      await answerOf(driver.node.nodePublishVolume.bind(driver.node), {
        ...volumeOf(mount, driver, note),
        publishContext: mount.publishContext,
        targetPath: note.target,
        readonly: mount.readOnly,
        secrets: mount.publishSecrets,
        volumeContext: { ...mount.volumeContext, ...mount.podContext },
      });
    });
  }

  /** Expands a mounted volume. Does nothing if the driver lacks the EXPAND_VOLUME node capability. */
  async expand(mount: DriverMount, requiredBytes: number, secrets: Texts): Promise<void> {
    const driver = this.#driver(mount.driver);
    if (!driver.capabilities.has(can.EXPAND_VOLUME)) return;
    const note = await this.#noteOf(mount, driver);
    const request = {
      ...volumeOf(mount, driver, note),
      volumePath: note.target,
      capacityRange: { requiredBytes },
      secrets,
    };
    await this.#inTurn(mount, () => answerOf(driver.node.nodeExpandVolume.bind(driver.node), request));
  }

  /** Whether the driver applies `fsGroup` itself. */
  setsGroup({ driver }: DriverMount): boolean {
    return this.#driver(driver).capabilities.has(can.VOLUME_MOUNT_GROUP);
  }

  /** Unpublishes a pod's volumes, and unstages those that no other pod uses. Rejects while a driver is unavailable. */
  async release(podUid: string): Promise<void> {
    const notes = await this.#notesOf(podUid);
    if (notes.size === 0) return;
    for (const [file, note] of notes) {
      await this.#inTurn(note, async () => {
        await this.#undo(note, file);
        await removeFile(file);
      });
    }
    const volumes = this.#volumesOf(podUid);
    await this.#removeEmpty(volumes, dirname(volumes), dirname(dirname(volumes)));
  }

  /** Serializes operations per volume. Drivers expect that, and of two pods that stop together, one must unstage it. */
  async #inTurn({ driver, volumeHandle }: DriverMount | MountNote, work: () => Promise<unknown>): Promise<void> {
    await this.#turns.run(`${driver} ${volumeHandle}`, work);
  }

  #volumesOf(podUid: string): string {
    return join(this.#options.kubeletDir, 'pods', podUid, 'volumes/kubernetes.io~csi');
  }

  async #noteOf(mount: DriverMount, { capabilities }: StorageDriver): Promise<MountNote> {
    const { driver, form, podUid, volumeHandle } = mount;
    const shared = join(this.#options.kubeletDir, 'plugins/kubernetes.io/csi');
    const place = createHash('sha256').update(volumeHandle).digest('hex');
    const target =
      form === 'block'
        ? join(shared, 'volumeDevices/publish', `${driver}-${place}`, podUid)
        : await this.#targetOf(mount);
    const isStaged = form !== 'inline' && capabilities.has(can.STAGE_UNSTAGE_VOLUME);
    return { driver, volumeHandle, target, staging: isStaged ? join(shared, driver, place, 'globalmount') : '' };
  }

  /**
   * One target per pod and volume, because drivers reject a second for `ReadWriteOncePod`. It never changes once
   * recorded.
   */
  async #targetOf({ driver, folderName, name, podUid, volumeHandle }: DriverMount): Promise<string> {
    const notes = await this.#notesOf(podUid);
    const all = [...notes.values()];
    const noted =
      notes.get(this.#noteFile(podUid, name)) ??
      all.find((note) => note.driver === driver && note.volumeHandle === volumeHandle);
    if (noted !== undefined) return noted.target;
    const at = (folder: string): string => join(this.#volumesOf(podUid), folder, 'mount');
    // An inline volume may have the same name as a PersistentVolume. No valid name contains a tilde.
    return all.some(({ target }) => target === at(folderName)) ? at(`~${name}`) : at(folderName);
  }

  #noteFile(podUid: string, name: string): string {
    const { folders } = this.#options;
    return folders.own(join(folders.driverNotes(podUid), `${name}.json`));
  }

  /** The records by file path. Rejects if one cannot be read, because its volume may be mounted. */
  async #notesOf(podUid: string): Promise<ReadonlyMap<string, MountNote>> {
    const { folders } = this.#options;
    const folder = folders.own(folders.driverNotes(podUid));
    const notes = new Map<string, MountNote>();
    for (const name of await listNames(folder)) {
      if (name.endsWith(unfinishedSuffix)) continue;
      const note = await readNote(join(folder, name));
      if (note !== undefined) notes.set(join(folder, name), note);
    }
    return notes;
  }

  async #undo({ driver: name, staging, target, volumeHandle }: MountNote, file: string): Promise<void> {
    const driver = this.#driver(name);
    const request = { volumeId: volumeHandle, targetPath: target };
    await answerOf(driver.node.nodeUnpublishVolume.bind(driver.node), request).catch((error: unknown) =>
      this.#unlessUnmounted(error, name, target),
    );
    await this.#removeEmpty(target, dirname(target));
    if (staging === '' || (await this.#isStagedForOthers(staging, file))) return;
    const unstaging = { volumeId: volumeHandle, stagingTargetPath: staging };
    await answerOf(driver.node.nodeUnstageVolume.bind(driver.node), unstaging).catch((error: unknown) =>
      this.#unlessUnmounted(error, name, staging),
    );
    await this.#removeEmpty(staging, dirname(staging));
  }

  /** A driver that has lost its state answers NOT_FOUND for a volume that is still mounted, and must not be detached. */
  async #unlessUnmounted(error: unknown, driver: string, path: string): Promise<void> {
    unlessUnknownVolume(error);
    if (await this.#options.mounts.isMounted(path))
      throw new Error(
        `driver ${driver} does not know the volume, but it is still mounted at ${path}: repair the driver, or unmount that path on the node`,
      );
  }

  /** Removes only empty directories, because anything still mounted is in use. */
  async #removeEmpty(...paths: readonly string[]): Promise<void> {
    for (const path of paths) await removeIfEmpty(this.#options.folders.own(path));
  }

  async #isStagedForOthers(staging: string, file: string): Promise<boolean> {
    const { folders } = this.#options;
    for (const uid of await listNames(folders.own(folders.onDisk))) {
      for (const [other, note] of await this.#notesOf(uid)) if (other !== file && note.staging === staging) return true;
    }
    return false;
  }

  #driver(name: string): StorageDriver {
    const driver = this.#options.drivers.find(name);
    if (driver === undefined) throw new Error(`driver name ${name} not found in the list of registered CSI drivers`);
    return driver;
  }
}

async function readNote(file: string): Promise<MountNote | undefined> {
  const text = await readText(file);
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text) as MountNote;
  } catch {
    // The host crashed before the record reached the disk, so its mounts are gone too.
    return undefined;
  }
}

/** The fields that all CSI requests for a volume share. */
function volumeOf(
  mount: DriverMount,
  driver: StorageDriver,
  { staging }: MountNote,
): Pick<csiV1.NodeStageVolumeRequest, 'stagingTargetPath' | 'volumeCapability' | 'volumeId'> {
  const { accessModes, form, fsGroup, fsType, mountOptions, volumeHandle } = mount;
  const volumeMountGroup = driver.capabilities.has(can.VOLUME_MOUNT_GROUP) ? String(fsGroup ?? '') : '';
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
  const { AccessMode_Mode: known } = csiV1;
  if (modes.includes('ReadWriteMany')) return known.MULTI_NODE_MULTI_WRITER;
  if (modes.includes('ReadOnlyMany') && modes.length === 1) return known.MULTI_NODE_READER_ONLY;
  if (!capabilities.has(can.SINGLE_NODE_MULTI_WRITER)) return known.SINGLE_NODE_WRITER;
  return modes.includes('ReadWriteOncePod') ? known.SINGLE_NODE_SINGLE_WRITER : known.SINGLE_NODE_MULTI_WRITER;
}
