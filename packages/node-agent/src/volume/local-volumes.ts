import {
  checkDnsSubdomain,
  directoryCreatedAnnotation,
  localVolumeLocation,
  type PersistentVolume,
  resourceAmount,
} from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { WorkStatus, type World } from '@berth/world';
import { messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';
import type { DirectoryQuota } from './directory-quota.ts';
import { listNames, readText } from './files/agent-files.ts';
import { makeOpenDirectory } from './files/open-directory.ts';
import type { VolumeAccess } from './files/volume-operations.ts';
import type { PodDirectories } from './pod-directories.ts';
import { type RemovalPorts, removeStagedFiles, removeVolumeData, replacedMsOf } from './records/data-removal.ts';
import { recordPath, updateRecord } from './records/directory-records.ts';
import {
  type DataRecord,
  type DirectoryRecord,
  deletedRecord,
  mountedRecord,
  mountRefusal,
  volumeRetentionMsDefault,
} from './records/directory-rules.ts';
import type { VolumeDisk } from './volume-disk.ts';

/** The retry delay for a directory that could not be removed. */
const retryMs = 10_000;

export interface LocalVolumesOptions {
  readonly directories: PodDirectories;
  readonly disk: VolumeDisk;
  readonly access: VolumeAccess;
  readonly quota: Pick<DirectoryQuota, 'limit'>;
  readonly world: Pick<World, 'clock' | 'failures' | 'timers'>;
  readonly log: Log;
  /** Reports to the servers that a volume's directory was created or removed. */
  readonly report: (report: agentV1.FolderReport) => void;
  /** How long deleted and replaced data stays. */
  readonly retentionMs?: number | undefined;
  /** Records an event of the node. */
  readonly onEarlyRemoval?: (message: string) => void;
}

interface KeptDirectory {
  readonly path: string;
  readonly replacedMs: number;
  remove(): Promise<void>;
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
  readonly retentionMs: number;
  readonly #options: LocalVolumesOptions;
  readonly #closing = new AbortController();
  /** The last requested quota, by directory name. */
  readonly #sizes = new Map<string, string>();
  /** The UIDs of the volumes that are being removed. Each new session repeats the request. */
  readonly #removing = new Set<string>();
  readonly #expiry: WorkStatus;

  constructor(options: LocalVolumesOptions) {
    this.#options = options;
    this.retentionMs = options.retentionMs ?? volumeRetentionMsDefault;
    this.#expiry = new WorkStatus('volumeExpiry', options);
  }

  [Symbol.dispose](): void {
    this.#closing.abort();
    this.#expiry[Symbol.dispose]();
  }

  /** Creates the directory only once. If it is missing later, its data was lost, and an empty one would hide that. */
  async open(
    volume: PersistentVolume,
    newMode?: number,
    use: Pick<DataRecord, 'isEphemeral'> = {},
  ): Promise<OpenedVolume> {
    const { disk, directories, log, report } = this.#options;
    const { name = '', uid = '', annotations } = volume.metadata;
    const { directory = '' } = localVolumeLocation(volume) ?? {};
    const path = this.#pathOf(directory);
    const own = directories.own(path);
    const wasMade = annotations?.[directoryCreatedAnnotation] !== undefined;
    const mounted = (record?: DirectoryRecord): DataRecord => {
      const refusal = mountRefusal(record, volume);
      if (refusal !== undefined) throw new Error(`volume ${name} ${refusal}`);
      return { ...mountedRecord(volume), ...use };
    };
    // A locked volume gets no directory.
    mounted();
    await disk.require();
    if (!wasMade) await disk.mark();
    // Whatever the mode is, the parent directory keeps the other users of the machine out.
    if (!wasMade) await makeOpenDirectory(own, undefined, newMode);
    if ((await updateRecord(directories, directory, mounted)) === undefined)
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

  /** Keeps or removes the data of a deleted volume, and then reports it as gone. Waits while the disk is missing. */
  async remove(request: agentV1.RemoveFolder): Promise<void> {
    const { name, uid } = request;
    const { disk, log, report, world } = this.#options;
    const { signal } = this.#closing;
    if (this.#removing.has(uid)) return;
    this.#removing.add(uid);
    // The request may be withdrawn during the wait, for example by a change of the reclaim policy.
    const isStillRequested = () => disk.volumes?.some((volume) => volume.uid === uid && volume.removing) ?? true;
    do {
      try {
        await this.#removeDirectory(request);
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

  async #removeDirectory({ disposable, folder: directory, name, uid }: agentV1.RemoveFolder): Promise<void> {
    const { directories, disk, log, world } = this.#options;
    const path = this.#pathOf(directory);
    const other = disk.volumes?.find((volume) => volume.folder === directory && volume.uid !== uid && !volume.removing);
    if (other !== undefined) return log.info({ path, volume: other.name }, 'a directory is kept for another volume');
    await disk.require();
    await removeVolumeData(this.#removal, `.restore-${directory}`, 'discarded');
    await removeStagedFiles(this.#removal, name);
    this.#sizes.delete(directory);
    let shouldStay = false;
    if (this.retentionMs > 0 && disposable !== true)
      await updateRecord(directories, directory, (record) => {
        const kept = deletedRecord(record, uid, world.clock.wallMs());
        shouldStay = kept !== undefined;
        return kept;
      });
    // A full disk takes no record, and needs the space.
    if (shouldStay && (await readText(recordPath(directories, '.records', directory))) !== undefined)
      return log.info({ path }, 'the directory of a deleted volume is kept');
    if (!(await this.#removeData(directory, 'deleted', { volume: uid, isEarly: shouldStay })))
      log.warn({ path }, 'a directory is kept, because pods of another volume have used it');
  }

  async #removeData(
    directory: string,
    reason: 'deleted' | 'replaced',
    { isEarly, volume }: { readonly isEarly?: boolean; readonly volume?: string } = {},
  ): Promise<boolean> {
    const { directories, disk, log, onEarlyRemoval } = this.#options;
    const claim = (await readText(recordPath(directories, '.claims', directory)))?.trim() ?? 'unknown';
    if (!(await removeVolumeData(this.#removal, directory, reason, { volume }))) return false;
    await disk.forgetClaim(directory);
    log.info({ path: this.#pathOf(directory), claim, isEarly }, 'the directory of a persistent volume was removed');
    if (isEarly)
      onEarlyRemoval?.(`removed the kept directory ${directory} (claim ${claim}) early, because its space was needed`);
    return true;
  }

  /** Removes an orphaned directory at a user's request. Resolves with the reason if it stays. */
  async erase(directory: string): Promise<string | undefined> {
    if (!(await this.#options.disk.list()).includes(directory)) return 'the node does not have it';
    if (!this.#isOrphan(directory)) return 'it belongs to a volume';
    await this.#removeData(directory, 'deleted');
    return undefined;
  }

  #isOrphan(directory: string): boolean {
    return this.#options.disk.volumes?.every(({ folder }) => folder !== directory) === true;
  }

  /** The replaced and deleted data that no volume names, oldest first. */
  async kept(): Promise<readonly KeptDirectory[]> {
    const { directories, disk, world } = this.#options;
    const found: KeptDirectory[] = [];
    for (const directory of await disk.list()) {
      const replacedMs = this.#isOrphan(directory) ? await replacedMsOf(directories, directory) : undefined;
      if (replacedMs === undefined) continue;
      const remove = async (): Promise<void> => {
        const isEarly = world.clock.wallMs() < replacedMs + this.retentionMs;
        if (this.#isOrphan(directory)) await this.#removeData(directory, 'replaced', { isEarly });
      };
      found.push({ path: this.#pathOf(directory), replacedMs, remove });
    }
    return found.sort((a, b) => a.replacedMs - b.replacedMs);
  }

  /** Also finishes interrupted removals. One directory's failure does not keep the others. Never rejects. */
  async removeExpired(): Promise<void> {
    const { directories, disk, world } = this.#options;
    const errors: unknown[] = [];
    const note = (error: unknown) => errors.push(error);
    try {
      for (const { remove, replacedMs } of await this.kept())
        if (world.clock.wallMs() >= replacedMs + this.retentionMs) await remove().catch(note);
      await disk.require();
      for (const name of await listNames(directories.own(directories.persistent)))
        if (name.startsWith('.ending-')) await removeVolumeData(this.#removal, name, 'discarded').catch(note);
    } catch (error) {
      note(error);
    }
    if (errors.length === 0) this.#expiry.succeeded();
    else this.#expiry.failed(errors[0]);
  }

  get #removal(): RemovalPorts {
    const { access, directories } = this.#options;
    return { directories, removeTree: (path) => access.run('remove', path) };
  }

  #pathOf(directory: string): string {
    const fault = checkDnsSubdomain(directory);
    if (fault !== undefined)
      throw new Error(`volumeHandle ${JSON.stringify(directory)} is not a valid directory name: ${fault}`);
    return this.#options.directories.persistentVolume(directory);
  }
}
