import {
  checkDnsSubdomain,
  folderMadeAnnotation,
  type PersistentVolume,
  resourceAmount,
  volumeFolder,
} from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import { messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';
import { makeOpenDirectory } from './files/open-directory.ts';
import { ignoring, OpenPath } from './files/open-path.ts';
import type { VolumeAccess } from './files/volume-operations.ts';
import type { FolderQuota } from './folder-quota.ts';
import type { PodFolders } from './pod-folders.ts';
import type { VolumeDisk } from './volume-disk.ts';

/** Pause before a folder that could not be removed is tried again. */
const retryMs = 10_000;

export interface FolderVolumesOptions {
  readonly folders: PodFolders;
  readonly disk: VolumeDisk;
  readonly access: VolumeAccess;
  readonly quota: Pick<FolderQuota, 'limit'>;
  readonly world: Pick<World, 'timers'>;
  readonly log: Log;
  /** Tells the servers what became of a folder. */
  readonly report: (report: agentV1.FolderReport) => void;
}

export interface OpenedFolder {
  /** On the machine. */
  readonly path: string;
  /** Why the folder may grow beyond the size of its volume; told once, when the folder is made. */
  readonly unlimited?: string;
}

/** Persistent volumes that are folders of this node. They outlive pods, the agent and the machine's restarts, until a server orders otherwise. */
export class FolderVolumes implements Disposable {
  readonly #options: FolderVolumesOptions;
  readonly #closing = new AbortController();
  /** The size for which a quota was last asked, by name of the folder. */
  readonly #sizes = new Map<string, string>();
  /** Uids of the volumes that are being removed. Each new session repeats the order. */
  readonly #removing = new Set<string>();

  constructor(options: FolderVolumesOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    this.#closing.abort();
  }

  /** The folder is made once: one that is missing later was lost, and an empty one in its place would hide that. */
  async open(volume: PersistentVolume): Promise<OpenedFolder> {
    const { disk, folders, log, report } = this.#options;
    const { name = '', uid = '', annotations } = volume.metadata;
    const { folder = '' } = volumeFolder(volume) ?? {};
    const path = this.#pathOf(folder);
    const own = folders.own(path);
    const wasMade = annotations?.[folderMadeAnnotation] !== undefined;
    await disk.require();
    if (!wasMade) await disk.mark();
    // Whoever the program runs as must be able to write; the folder above lets nobody else in.
    if (!wasMade) await makeOpenDirectory(own, undefined);
    else if (!(await exists(own)))
      throw new Error(
        `the folder of volume ${name} is missing: ${path} held its data; was it removed, or its disk not mounted?`,
      );
    const { name: claimName = '', namespace: claimNamespace = '' } = volume.spec?.claimRef ?? {};
    await disk
      .noteClaim(folder, { claimName, claimNamespace })
      .catch((error: unknown) =>
        log.warn({ volume: name, error: messageOf(error) }, 'the claim of a volume was not noted'),
      );
    const unlimited = await this.#limit(volume);
    if (wasMade) return { path };
    report({ name, uid, gone: false });
    return { path, ...(unlimited === undefined ? {} : { unlimited }) };
  }

  /** The quota of a folder that is in use follows the size of its volume. */
  async grow(volume: PersistentVolume): Promise<void> {
    if (this.#sizes.get(volumeFolder(volume)?.folder ?? '') !== volume.spec?.capacity?.['storage'])
      await this.#limit(volume);
  }

  async #limit(volume: PersistentVolume): Promise<string | undefined> {
    const { folder = '' } = volumeFolder(volume) ?? {};
    const { storage } = volume.spec?.capacity ?? {};
    if (storage === undefined) return undefined;
    this.#sizes.set(folder, storage);
    return await this.#options.quota.limit(this.#pathOf(folder), resourceAmount('storage', storage));
  }

  /** Removes the data for good, and reports when nothing is left. It waits for as long as the disk is missing. */
  async remove({ folder, name, uid }: agentV1.RemoveFolder): Promise<void> {
    const { disk, log, report, world } = this.#options;
    const { signal } = this.#closing;
    if (this.#removing.has(uid)) return;
    this.#removing.add(uid);
    // The order may be withdrawn during the wait, for example by a change of the reclaim policy.
    const isStillOrdered = () => disk.volumes?.some((volume) => volume.uid === uid && volume.removing) ?? true;
    do {
      try {
        await this.#removeDirectory(folder, uid);
        report({ name, uid, gone: true });
        break;
      } catch (error) {
        log.warn(
          { volume: name, error: messageOf(error) },
          'the directory of a persistent volume could not be removed yet',
        );
        await world.timers.sleep(retryMs, signal).catch(() => undefined);
      }
    } while (!signal.aborted && isStillOrdered());
    this.#removing.delete(uid);
  }

  async #removeDirectory(folder: string, uid: string): Promise<void> {
    const { access, disk, folders, log } = this.#options;
    const path = this.#pathOf(folder);
    const other = disk.volumes?.find((volume) => volume.folder === folder && volume.uid !== uid && !volume.removing);
    if (other !== undefined) return log.info({ path, volume: other.name }, 'a directory is kept for another volume');
    await disk.require();
    await using volumes = await OpenPath.trusted(folders.own(folders.persistent)).catch(ignoring('ENOENT'));
    const ending = `.ending-${folder}`;
    const removeRenamed = () => access.run('remove', folders.own(folders.persistentVolume(ending)));
    await removeRenamed();
    // Renamed first, so that a partly removed volume is never taken for a whole one.
    await volumes?.move(folder, volumes, ending).catch(ignoring('ENOENT'));
    await removeRenamed();
    await disk.forgetClaim(folder);
    this.#sizes.delete(folder);
    log.info({ path }, 'the directory of a persistent volume was removed');
  }

  #pathOf(folder: string): string {
    const fault = checkDnsSubdomain(folder);
    if (fault !== undefined) throw new Error(`volumeHandle ${JSON.stringify(folder)} cannot name a folder: ${fault}`);
    return this.#options.folders.persistentVolume(folder);
  }
}

async function exists(path: string): Promise<boolean> {
  await using found = await OpenPath.trusted(path).catch(ignoring('ENOENT'));
  return (await found?.stat())?.isDirectory() === true;
}
