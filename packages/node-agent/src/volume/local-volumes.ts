import {
  awaitsRestore,
  checkDnsSubdomain,
  directoryCreatedAnnotation,
  localVolumeLocation,
  type PersistentVolume,
  resourceAmount,
  volumeLock,
} from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import { messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';
import { recordCopyState } from './copy/copy-records.ts';
import type { DirectoryQuota } from './directory-quota.ts';
import { makeOpenDirectory } from './files/open-directory.ts';
import { ignoring, OpenPath } from './files/open-path.ts';
import type { VolumeAccess } from './files/volume-operations.ts';
import type { PodDirectories } from './pod-directories.ts';
import type { VolumeDisk } from './volume-disk.ts';

/** The retry delay for a directory that could not be removed. */
const retryMs = 10_000;

export interface LocalVolumesOptions {
  readonly directories: PodDirectories;
  readonly disk: VolumeDisk;
  readonly access: VolumeAccess;
  readonly quota: Pick<DirectoryQuota, 'limit'>;
  readonly world: Pick<World, 'timers'>;
  readonly log: Log;
  /** Reports to the servers that a volume's directory was created or removed. */
  readonly report: (report: agentV1.FolderReport) => void;
}

export interface OpenedVolume {
  /** The path on the host. */
  readonly path: string;
  /** Why the volume's size is not enforced. Set only once, when the directory is created. */
  readonly unlimited?: string;
}

/**
 * Local persistent volumes, which are directories on this node. They survive pods, agent restarts and reboots, until a
 * server requests their removal.
 */
export class LocalVolumes implements Disposable {
  readonly #options: LocalVolumesOptions;
  readonly #closing = new AbortController();
  /** The last requested quota, by directory name. */
  readonly #sizes = new Map<string, string>();
  /** The UIDs of the volumes that are being removed. Each new session repeats the request. */
  readonly #removing = new Set<string>();

  constructor(options: LocalVolumesOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    this.#closing.abort();
  }

  /** Creates the directory only once. If it is missing later, its data was lost, and an empty one would hide that. */
  async open(volume: PersistentVolume): Promise<OpenedVolume> {
    const { disk, directories, log, report } = this.#options;
    const { name = '', uid = '', annotations } = volume.metadata;
    const { directory = '' } = localVolumeLocation(volume) ?? {};
    const path = this.#pathOf(directory);
    const own = directories.own(path);
    const wasMade = annotations?.[directoryCreatedAnnotation] !== undefined;
    if (awaitsRestore(volume)) throw new Error(`volume ${name} is being restored from a backup`);
    const lock = volumeLock(volume);
    if (lock !== undefined) throw new Error(`volume ${name} ${lock}`);
    await disk.require();
    await recordCopyState(directories, directory, 'used');
    if (!wasMade) await disk.mark();
    // The container's user must be able to write. The parent directory keeps other users out.
    if (!wasMade) await makeOpenDirectory(own, undefined);
    else if (!(await exists(own)))
      throw new Error(
        `the directory of volume ${name} is missing: its data was in ${path}. Check whether it was removed or its disk is not mounted`,
      );
    const { name: claimName = '', namespace: claimNamespace = '' } = volume.spec?.claimRef ?? {};
    await disk
      .recordClaim(directory, { claimName, claimNamespace })
      .catch((error: unknown) =>
        log.warn({ volume: name, error: messageOf(error) }, 'cannot record the claim of a volume'),
      );
    const unlimited = await this.#limit(volume);
    if (wasMade) return { path };
    report({ name, uid, gone: false });
    return { path, ...(unlimited === undefined ? {} : { unlimited }) };
  }

  /** Updates the quota of a directory in use to the size of its volume. */
  async grow(volume: PersistentVolume): Promise<void> {
    if (this.#sizes.get(localVolumeLocation(volume)?.directory ?? '') !== volume.spec?.capacity?.['storage'])
      await this.#limit(volume);
  }

  async #limit(volume: PersistentVolume): Promise<string | undefined> {
    const { directory = '' } = localVolumeLocation(volume) ?? {};
    const { storage } = volume.spec?.capacity ?? {};
    if (storage === undefined) return undefined;
    this.#sizes.set(directory, storage);
    return await this.#options.quota.limit(this.#pathOf(directory), resourceAmount('storage', storage));
  }

  /** Permanently deletes the data and reports when it is gone. Waits while the disk is missing. */
  async remove({ folder: directory, name, uid }: agentV1.RemoveFolder): Promise<void> {
    const { disk, log, report, world } = this.#options;
    const { signal } = this.#closing;
    if (this.#removing.has(uid)) return;
    this.#removing.add(uid);
    // The request may be withdrawn during the wait, for example by a change of the reclaim policy.
    const isStillRequested = () => disk.volumes?.some((volume) => volume.uid === uid && volume.removing) ?? true;
    do {
      try {
        await this.#removeDirectory(directory, uid);
        report({ name, uid, gone: true });
        break;
      } catch (error) {
        log.warn(
          { volume: name, error: messageOf(error) },
          'the directory of a persistent volume could not be removed yet',
        );
        await world.timers.sleep(retryMs, signal).catch(() => undefined);
      }
    } while (!signal.aborted && isStillRequested());
    this.#removing.delete(uid);
  }

  async #removeDirectory(directory: string, uid: string): Promise<void> {
    const { access, disk, directories, log } = this.#options;
    const path = this.#pathOf(directory);
    const other = disk.volumes?.find((volume) => volume.folder === directory && volume.uid !== uid && !volume.removing);
    if (other !== undefined) return log.info({ path, volume: other.name }, 'a directory is kept for another volume');
    await disk.require();
    await using volumes = await OpenPath.trusted(directories.own(directories.persistent)).catch(ignoring('ENOENT'));
    const ending = `.ending-${directory}`;
    const removeRenamed = () => access.run('remove', directories.own(directories.persistentVolume(ending)));
    await removeRenamed();
    // Renamed first, so that a partly removed volume is never taken for a whole one.
    await volumes?.move(directory, volumes, ending).catch(ignoring('ENOENT'));
    await removeRenamed();
    await access.run('remove', directories.own(directories.restoreStaging(directory)));
    await disk.forgetClaim(directory);
    this.#sizes.delete(directory);
    log.info({ path }, 'the directory of a persistent volume was removed');
  }

  #pathOf(directory: string): string {
    const fault = checkDnsSubdomain(directory);
    if (fault !== undefined)
      throw new Error(`volumeHandle ${JSON.stringify(directory)} is not a valid directory name: ${fault}`);
    return this.#options.directories.persistentVolume(directory);
  }
}

async function exists(path: string): Promise<boolean> {
  await using found = await OpenPath.trusted(path).catch(ignoring('ENOENT'));
  return (await found?.stat())?.isDirectory() === true;
}
