import { hash } from 'node:crypto';
import { statfs } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { formatBytes, type HostRestore } from '@berth/api';
import {
  type HostDirectoryCopy,
  type RestoredHostDirectory,
  savedFileName,
  savedHostDirectory,
} from '@berth/api/backup';
import type { Repository } from '@berth/restic';
import { KeyedMutex, writeFileAtomically } from '@berth/world';
import { type HostSource, usesHostSource } from '../volume/capture/host-view.ts';
import { makeDirectory, readText } from '../volume/files/agent-files.ts';
import { moveIn, moveOut } from '../volume/files/directory-exchange.ts';
import {
  hasEntry,
  isEmptyAt,
  openHostDirectory,
  previousName,
  removeHostStaging,
  savedKindOf,
  setAside,
  stagingName,
} from '../volume/files/host-directory.ts';
import { ignoring, OpenPath } from '../volume/files/open-path.ts';
import type { VolumeSpace } from '../volume/space/volume-space.ts';
import { type HostSourcePorts, HostSources } from './host-sources.ts';

export interface HostDirectoryPorts extends HostSourcePorts {
  readonly space: Pick<VolumeSpace, 'write'>;
  /** Writes the file system of a path to disk. */
  readonly sync: (path: string) => Promise<unknown>;
}

interface Download {
  /** Gives the source of the files of a path: a repository, or a snapshot on this node. */
  readonly repository: (signal: AbortSignal, path: string) => Pick<Repository, 'restoreUntrusted'>;
  readonly signal: AbortSignal;
  readonly progress: (text: string) => void;
}

/** One path of a restore. */
interface Place {
  readonly copy: HostDirectoryCopy;
  /** Identifies this restore of the path. */
  readonly key: string;
  readonly present: HostSource;
  /** The directory that gets the staged files and the previous contents. A rename cannot leave a mount point. */
  readonly holderPath: string;
}

/** In the staging directory, once the previous contents have left. */
const clearedMarker = 'cleared';

/**
 * The steps of restores for paths outside the disk of the volumes. Each claim that shares a path runs the steps of a
 * restore, possibly days apart, so a record on the node lets only the first one replace it.
 */
export class HostDirectories {
  readonly #ports: HostDirectoryPorts;
  readonly #mutex = new KeyedMutex();

  constructor(ports: HostDirectoryPorts) {
    this.#ports = ports;
  }

  /** Downloads the files beside each path, which stays as it is. */
  stage(restore: HostRestore, download: Download): Promise<readonly RestoredHostDirectory[]> {
    return this.#unlessRestored(restore, async (place) => {
      const { copy, holderPath, key, present } = place;
      const { path } = copy;
      await using holder = await this.#open(holderPath);
      if (await isStaged(holder, path, key)) return { path };
      await removeHostStaging(holder, path);
      await holder.makeDirectory(stagingName(path), 0o700);
      await using staging = await holder.directory(stagingName(path));
      await this.#download(holder, place, download);
      await using files = await staging.directory(savedHostDirectory);
      const mount = await coveringMount(present, files);
      if (mount !== undefined) {
        await removeHostStaging(holder, path);
        throw new Error(`${path} cannot be restored while a file system is mounted on ${mount}: unmount it first`);
      }
      await this.#ports.sync(holderPath);
      await using _marker = await staging.createFile(key, []);
      return { path };
    });
  }

  /** Can be repeated after an interruption at any point. */
  commit(restore: HostRestore, namespace: string): Promise<readonly RestoredHostDirectory[]> {
    return this.#unlessRestored(restore, async (place) => {
      const { holderPath, key, present } = place;
      const { path, real } = present;
      const user = this.#ports.runningPods().find(({ pod }) => usesHostSource(pod, namespace, present))?.pod.metadata;
      if (user !== undefined)
        throw new Error(`pod ${user.namespace}/${user.name} still mounts ${path}: stop its workload`);
      await using holder = await this.#open(holderPath);
      if (!(await isStaged(holder, path, key))) throw new Error(`the restored files of ${path} are not complete`);
      await using staging = await holder.directory(stagingName(path));
      const previous = previousName(holderPath === real ? '' : basename(real), key);
      await this.#replace(place, { holder, previous, staging });
      await this.#ports.sync(holderPath);
      const result = { path, ...((await hasEntry(holder, previous)) && { previous: join(holderPath, previous) }) };
      await makeDirectory(dirname(this.#record(key)), 0o700);
      await writeFileAtomically(this.#record(key), JSON.stringify(result));
      await removeHostStaging(holder, path);
      return result;
    });
  }

  async discard(restore: HostRestore): Promise<void> {
    await this.#unlessRestored(restore, async ({ copy: { path }, holderPath }) => {
      await using holder = await openHostDirectory(this.#ports.directories.root, holderPath, 'existing');
      if (holder !== undefined) await removeHostStaging(holder, path);
      return { path };
    });
  }

  async #replace(
    { holderPath, present }: Place,
    { holder, previous, staging }: Readonly<Record<'holder' | 'staging', OpenPath>> & { readonly previous: string },
  ): Promise<void> {
    if (!(await hasEntry(staging, savedHostDirectory))) return;
    await using files = await staging.directory(savedHostDirectory);
    const [saved, name] = [await savedKindOf(files), basename(present.real)];
    // An interrupted attempt can have moved the only file already.
    const isFileMoved = present.kind === 'file' && (await hasEntry(staging, clearedMarker));
    if (saved === 'no data' || (isFileMoved && !(await hasEntry(files, savedFileName)))) return;
    const markCleared = async (): Promise<void> => {
      await this.#ports.sync(holderPath);
      await staging.makeDirectory(clearedMarker, 0o700);
    };
    if (saved === 'file' || present.kind !== 'directory') {
      if (!(await holder.removeEmptyDirectory(name).catch(ignoring('ENOTDIR')))) await setAside(holder, name, previous);
      await markCleared();
      return await (saved === 'file'
        ? files.move(savedFileName, holder, name)
        : staging.move(savedHostDirectory, holder, name));
    }
    const kept = [...present.mountPoints];
    for (const each of present.skipped) if (await isEmptyAt(files, each)) kept.push(each);
    await using directory = await this.#open(present.real);
    await holder.makeDirectory(previous, 0o700);
    await using aside = await holder.directory(previous);
    if (holderPath === present.real) kept.push(previous, stagingName(present.path));
    if (!(await hasEntry(staging, clearedMarker))) {
      await moveOut(directory, aside, kept);
      await markCleared();
    }
    await moveIn(files, directory, aside, kept);
    await holder.removeEmptyDirectory(previous);
  }

  async #unlessRestored(
    { copies, id, rules }: HostRestore,
    step: (place: Place) => Promise<RestoredHostDirectory>,
  ): Promise<readonly RestoredHostDirectory[]> {
    const results: RestoredHostDirectory[] = [];
    for (const copy of copies) {
      const key = hash('sha256', JSON.stringify([id, copy.path, copy.snapshot]));
      await this.#mutex.run(copy.path, async () => {
        const record = await readText(this.#record(key));
        if (record !== undefined) return void results.push(JSON.parse(record));
        const present = await new HostSources(this.#ports, rules).forRestore(copy.path).catch((cause: Error) => {
          throw new Error(`${copy.path} cannot be restored: ${cause.message}`, { cause });
        });
        const isInside = present.isMountPoint && present.kind === 'directory';
        const place = { copy, key, present, holderPath: isInside ? present.real : dirname(present.real) };
        results.push(present.kind === 'no data' ? { path: copy.path } : await step(place));
      });
    }
    return results;
  }

  /** The reserve of the volumes' disk applies if the path is on it. Another disk only needs room for the files. */
  async #download(
    holder: OpenPath,
    { copy: { bytes, path, snapshot }, holderPath }: Place,
    { progress, repository, signal }: Download,
  ): Promise<void> {
    const { directories, space } = this.#ports;
    const staging = join(holderPath, stagingName(path));
    await using volumes = await OpenPath.trusted(directories.own(directories.persistent));
    const isSameDisk = (await volumes.stat()).dev === (await holder.stat()).dev;
    const request = {
      title: `the restore of ${path}`,
      bytes: isSameDisk ? bytes : 0,
      path: staging,
      discard: () => removeHostStaging(holder, path),
      signal,
    };
    await space.write(request, async (grant) => {
      const { bavail, bsize } = await statfs(holder.pathForOtherProcess);
      if (bavail * bsize < bytes)
        throw new Error(
          `${request.title} needs ${formatBytes(bytes)}, but ${holderPath} has ${formatBytes(bavail * bsize)} free: free some space there`,
        );
      await repository(grant.signal, path).restoreUntrusted(snapshot, staging, (written) =>
        progress(`${path}: ${formatBytes(Math.min(written, bytes))} of ${formatBytes(bytes)}`),
      );
    });
  }

  async #open(path: string): Promise<OpenPath> {
    const directory = await openHostDirectory(this.#ports.directories.root, path, 'create');
    if (directory === undefined) throw new Error(`the directory ${path} was removed during the restore`);
    return directory;
  }

  #record(key: string): string {
    const { directories } = this.#ports;
    return directories.own(join(directories.hostRestores, key));
  }
}

async function isStaged(holder: OpenPath, path: string, key: string): Promise<boolean> {
  await using staging = await holder.entry(stagingName(path));
  return staging !== undefined && (await staging.stat()).isDirectory() && (await hasEntry(staging, key));
}

/** A mount point in whose place the saved files would have to go. */
async function coveringMount(present: HostSource, files: OpenPath): Promise<string | undefined> {
  const saved = await savedKindOf(files);
  const isExchanged = saved === 'directory' && present.kind === 'directory';
  if (!isExchanged) return present.isMountPoint && saved !== 'no data' ? present.real : undefined;
  for (const each of present.mountPoints) if (!(await isEmptyAt(files, each))) return join(present.real, each);
  return undefined;
}
