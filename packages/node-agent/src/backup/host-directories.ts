import { hash } from 'node:crypto';
import { statfs } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { formatBytes, type HostRestore, type Pod } from '@berth/api';
import {
  type HostDirectoryCopy,
  hostDirectoriesAnnotation,
  isHostDirectory,
  isWithin,
  type RestoredHostDirectory,
  savedHostDirectory,
  usesHostDirectory,
} from '@berth/api/backup';
import type { Repository } from '@berth/restic';
import { KeyedMutex, writeFileAtomically } from '@berth/world';
import { makeDirectory, readText } from '../volume/files/agent-files.ts';
import {
  hasEntry,
  openHostDirectory,
  removeHostStaging,
  setAside,
  stagingName,
} from '../volume/files/host-directory.ts';
import { OpenPath } from '../volume/files/open-path.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';
import type { VolumeSpace } from '../volume/space/volume-space.ts';

export interface HostDirectoryPorts {
  readonly directories: PodDirectories;
  readonly space: Pick<VolumeSpace, 'write'>;
  readonly runningPods: () => readonly { readonly pod: Pod }[];
  /** The mount points of the host at or below a path. */
  readonly mountsBelow: (path: string) => Promise<readonly string[]>;
  /** Writes the file system of a path to disk. */
  readonly sync: (path: string) => Promise<unknown>;
}

interface Download {
  /** Gives the source of the files of a path: a repository, or a snapshot on this node. */
  readonly repository: (signal: AbortSignal, path: string) => Pick<Repository, 'restoreUntrusted'>;
  readonly signal: AbortSignal;
  readonly progress: (text: string) => void;
}

/**
 * The steps of backups and restores for directories outside the disk of the volumes. Each claim that shares a directory
 * runs the steps of a restore, possibly days apart, so a record on the node lets only the first one replace it.
 */
export class HostDirectories {
  readonly #ports: HostDirectoryPorts;
  readonly #mutex = new KeyedMutex();

  constructor(ports: HostDirectoryPorts) {
    this.#ports = ports;
  }

  /** Rejects unless a capture would get all files of the directory. */
  async requireReadable(path: string): Promise<void> {
    await using directory = await openHostDirectory(this.#ports.directories.root, this.#checked(path), 'existing');
    if (directory === undefined)
      throw new Error(
        `the directory ${path} is missing: restore it, or remove it from the annotation ${hostDirectoriesAnnotation} of the claim`,
      );
    const mount = (await this.#ports.mountsBelow(path)).find((point) => point !== path);
    if (mount !== undefined)
      throw new Error(
        `the directory ${path} contains the mount point ${mount}, whose files a backup would omit: mount that file system elsewhere`,
      );
  }

  /** Downloads the files beside each directory, which stays as it is. */
  stage(restore: HostRestore, download: Download): Promise<readonly RestoredHostDirectory[]> {
    return this.#unlessRestored(restore, async (copy, key) => {
      const { path } = copy;
      const [mount] = await this.#ports.mountsBelow(path);
      if (mount !== undefined)
        throw new Error(
          `the directory ${path} cannot be replaced while a file system is mounted on ${mount}: unmount it first`,
        );
      await using parent = await this.#parent(path);
      if (await isStaged(parent, path, key)) return { path };
      await removeHostStaging(parent, path);
      await parent.makeDirectory(stagingName(path), 0o700);
      await using staging = await parent.directory(stagingName(path));
      await this.#download(parent, copy, download);
      await using _files = await staging.directory(savedHostDirectory);
      await this.#ports.sync(dirname(path));
      await using _marker = await staging.createFile(key, []);
      return { path };
    });
  }

  /** Can be repeated after an interruption at any point. */
  commit(restore: HostRestore, namespace: string): Promise<readonly RestoredHostDirectory[]> {
    return this.#unlessRestored(restore, async ({ path }, key) => {
      const user = this.#ports.runningPods().find(({ pod }) => usesHostDirectory(pod, namespace, path))?.pod.metadata;
      if (user !== undefined)
        throw new Error(`pod ${user.namespace}/${user.name} still mounts the directory ${path}: stop its workload`);
      await using parent = await this.#parent(path);
      if (!(await isStaged(parent, path, key))) throw new Error(`the restored files of ${path} are not complete`);
      await using staging = await parent.directory(stagingName(path));
      const previous = `${path}.before-restore-${key.slice(0, 8)}`;
      if (await hasEntry(staging, savedHostDirectory)) {
        await setAside(parent, basename(path), basename(previous));
        await staging.move(savedHostDirectory, parent, basename(path));
      }
      await this.#ports.sync(dirname(path));
      const result = { path, ...((await hasEntry(parent, basename(previous))) && { previous }) };
      await makeDirectory(dirname(this.#record(key)), 0o700);
      await writeFileAtomically(this.#record(key), JSON.stringify(result));
      await removeHostStaging(parent, path);
      return result;
    });
  }

  async discard(restore: HostRestore): Promise<void> {
    await this.#unlessRestored(restore, async ({ path }) => {
      await using parent = await openHostDirectory(this.#ports.directories.root, dirname(path), 'existing');
      if (parent !== undefined) await removeHostStaging(parent, path);
      return { path };
    });
  }

  async #unlessRestored(
    { copies, id }: HostRestore,
    step: (copy: HostDirectoryCopy, key: string) => Promise<RestoredHostDirectory>,
  ): Promise<readonly RestoredHostDirectory[]> {
    const results: RestoredHostDirectory[] = [];
    for (const copy of copies) {
      const key = hash('sha256', JSON.stringify([id, copy.path, copy.snapshot]));
      await this.#mutex.run(this.#checked(copy.path), async () => {
        const record = await readText(this.#record(key));
        results.push(record === undefined ? await step(copy, key) : JSON.parse(record));
      });
    }
    return results;
  }

  /** The reserve of the volumes' disk applies if the directory is on it. Another disk only needs room for the files. */
  async #download(
    parent: OpenPath,
    { bytes, path, snapshot }: HostDirectoryCopy,
    { progress, repository, signal }: Download,
  ): Promise<void> {
    const { directories, space } = this.#ports;
    const staging = join(dirname(path), stagingName(path));
    await using volumes = await OpenPath.trusted(directories.own(directories.persistent));
    const isSameDisk = (await volumes.stat()).dev === (await parent.stat()).dev;
    const request = {
      title: `the restore of ${path}`,
      bytes: isSameDisk ? bytes : 0,
      files: { path: staging, claimBytes: undefined },
      discard: () => removeHostStaging(parent, path),
      signal,
    };
    await space.write(request, async (grant) => {
      const { bavail, bsize } = await statfs(parent.pathForOtherProcess);
      if (bavail * bsize < bytes)
        throw new Error(
          `${request.title} needs ${formatBytes(bytes)}, but ${dirname(path)} has ${formatBytes(bavail * bsize)} free: free some space there`,
        );
      await repository(grant.signal, path).restoreUntrusted(snapshot, staging, (written) =>
        progress(`${path}: ${formatBytes(Math.min(written, bytes))} of ${formatBytes(bytes)}`),
      );
    });
  }

  async #parent(path: string): Promise<OpenPath> {
    const parent = await openHostDirectory(this.#ports.directories.root, dirname(path), 'create');
    if (parent === undefined) throw new Error(`the directory ${dirname(path)} was removed during the restore`);
    return parent;
  }

  #record(key: string): string {
    const { directories } = this.#ports;
    return directories.own(join(directories.hostRestores, key));
  }

  #checked(path: string): string {
    const { persistent } = this.#ports.directories;
    if (!isHostDirectory(path) || isWithin(path, persistent) || isWithin(persistent, path))
      throw new Error(
        `expected a host directory apart from the volumes in ${persistent}, found ${JSON.stringify(path)}`,
      );
    return path;
  }
}

async function isStaged(parent: OpenPath, path: string, key: string): Promise<boolean> {
  await using staging = await parent.entry(stagingName(path));
  return staging !== undefined && (await staging.stat()).isDirectory() && (await hasEntry(staging, key));
}
