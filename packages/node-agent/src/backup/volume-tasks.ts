import { existsSync } from 'node:fs';
import { mkdir, rename, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { checkDnsSubdomain, formatBytes, type HostRestore, type Pod, unreachable } from '@berth/api';
import { type HostDirectoryCopy, type HostPathRules, type OmittedPath, savedHostDirectory } from '@berth/api/backup';
import { Repository, type ResticHost, type VolumeTask } from '@berth/restic';
import { KeyedMutex } from '@berth/world';
import { displaceDirectory } from '../migrations/restore-exchange.ts';
import type { HostSource } from '../volume/capture/host-view.ts';
import { recordRestore } from '../volume/delivery-records.ts';
import { listNames } from '../volume/files/agent-files.ts';
import { unpackVolume } from '../volume/files/unpack-volume.ts';
import { removeStagedFiles, removeVolumeData } from '../volume/records/data-removal.ts';
import { type SpaceGrant, SpaceRefusal, type VolumeSpace } from '../volume/space/volume-space.ts';
import type { VolumeDisk } from '../volume/volume-disk.ts';
import { HostDirectories } from './host-directories.ts';
import { HostSources } from './host-sources.ts';
import { SnapshotFiles } from './snapshot-files.ts';
import { type StagedLogPorts, StagedLogs } from './staged-logs.ts';
import { VolumeArchives } from './volume-archives.ts';
import { usesClaim, VolumeBackup, type VolumeBackupPorts } from './volume-backup.ts';

/** A pod of this node with running containers. */
export interface RunningPod {
  readonly pod: Pod;
}

export interface VolumeTasksOptions extends VolumeBackupPorts, StagedLogPorts {
  readonly space: Pick<VolumeSpace, 'usableBytes' | 'write'>;
  readonly runningPods: () => readonly RunningPod[];
  readonly disk: Pick<VolumeDisk, 'mark' | 'require'>;
  readonly restic: ResticHost;
  /** Removes a directory that pods have written to, if it exists. */
  readonly removeTree: (path: string) => Promise<unknown>;
  /** Writes the file system of a path to disk. */
  readonly sync: (path: string) => Promise<unknown>;
  /** Makes the files of a restored volume count against its quota. */
  readonly applyQuota: (path: string) => Promise<void>;
}

type Task<Kind> = Extract<VolumeTask, { readonly kind: Kind }>;

export interface TaskContext {
  readonly signal: AbortSignal;
  readonly progress: (text: string) => void;
}

/** No volume has a name that begins with a dot. */
const verificationName = '.verify-backup';

/** Copies the local volumes of this node to and from restic repositories. */
export class VolumeTasks {
  readonly archives: VolumeArchives;
  readonly #snapshots: SnapshotFiles;
  readonly #options: VolumeTasksOptions;
  readonly #host: HostDirectories;
  /** A new attempt waits for the interrupted one. */
  readonly #mutex = new KeyedMutex();
  readonly #recovered: Promise<unknown>;
  /** The running backups, with their namespaces. */
  readonly #backups = new Map<Promise<unknown>, string>();

  constructor(options: VolumeTasksOptions) {
    this.#options = options;
    this.archives = new VolumeArchives({ ...options, timers: options.restic.world.timers });
    this.#snapshots = new SnapshotFiles(options);
    this.#host = new HostDirectories(options);
    this.#recovered = this.#removePartial().catch(() => undefined);
  }

  /** Removes what an earlier agent was downloading. Its task may have been withdrawn since. */
  async #removePartial(): Promise<void> {
    const { directories } = this.#options;
    await this.#remove(directories.persistentVolume(verificationName));
    for (const name of await listNames(directories.own(directories.persistent))) {
      const path = directories.persistentVolume(name);
      if (!path.startsWith(directories.restoreStaging(''))) continue;
      const parts = await listNames(directories.own(path));
      if (parts.every((part) => part === 'files' || part === 'new')) await this.#remove(path);
    }
  }

  async run(task: VolumeTask, context: TaskContext): Promise<unknown> {
    await this.#recovered;
    if (task.kind === 'probe') return await this.#repository(task, context).id();
    if (task.kind === 'compare-disks')
      return await this.#options.isOnOtherDisk?.(task.directory, this.#options.directories.persistent);
    await this.#options.disk.require();
    switch (task.kind) {
      case 'backup':
        return await this.#mutex.run(`backup ${task.repository.url}`, () => this.#trackedBackup(task, context));
      case 'verify':
        return await this.#mutex.run(verificationName, () => this.#verify(task, context));
      case 'stage':
        return await this.#stageBackup(task, context);
      case 'stage-local':
        await this.#mutex.run(volumeOf(task), () => this.#stage(task, context));
        return task.host && (await this.#stageHostSnapshots(task.host, task, context));
      case 'commit': {
        await this.#mutex.run(volumeOf(task), () => this.#commit(task));
        const restored = task.host && (await this.#host.commit(task.host, task.namespace));
        await recordRestore(this.#options.directories, task, restored);
        return restored;
      }
      case 'discard':
        await this.#mutex.run(volumeOf(task), () => this.#discard(task));
        return task.host && (await this.#host.discard(task.host));
      default:
        return unreachable(task);
    }
  }

  /** Rejects unless a snapshot would get all data of these host paths. */
  async snapshotSources(
    paths: readonly string[],
    rules: HostPathRules | undefined,
    options: { readonly mayBeMissing?: boolean } = {},
  ): Promise<readonly HostSource[]> {
    const refuse = ({ path, reason }: OmittedPath): never => {
      throw new Error(`${path} cannot be saved: ${reason}`);
    };
    const sources = new HostSources(this.#options, rules);
    const inspected = paths.map(async (path) => {
      const source = await sources
        .forCapture(path, { ...options, beside: paths })
        .catch(({ message }: Error) => refuse({ path, reason: message }));
      return source.omitted[0] === undefined ? source : refuse(source.omitted[0]);
    });
    return await Promise.all(inspected);
  }

  /** Backups of a namespace to different targets run at the same time, if there is space for all their captures. */
  #trackedBackup(task: Task<'backup'>, context: TaskContext): Promise<unknown> {
    const earlier = [...this.#backups].flatMap(([done, namespace]) => (namespace === task.namespace ? [done] : []));
    const repository = (signal: AbortSignal) => this.#repository(task, { ...context, signal });
    const backup = new VolumeBackup(this.#options, task, { ...context, repository });
    const running = backup.run(earlier.length === 0 ? undefined : Promise.allSettled(earlier));
    this.#backups.set(running, task.namespace);
    return running.finally(() => this.#backups.delete(running));
  }

  async #verify(task: Task<'verify'>, context: TaskContext): Promise<readonly HostDirectoryCopy[] | undefined> {
    const path = this.#options.directories.persistentVolume(verificationName);
    await this.#restoreInto(path, task, context);
    const { hostDirectories, kind, repository } = task;
    for (const { bytes, snapshot } of hostDirectories ?? [])
      await this.#restoreInto(path, { kind, repository, snapshot, bytes, saved: savedHostDirectory }, context);
    await this.#remove(path);
    return hostDirectories;
  }

  async #stageBackup(task: Task<'stage'>, context: TaskContext): Promise<unknown> {
    const log = new StagedLogs(this.#options, task, context);
    await this.#mutex.run(volumeOf(task), () => this.#stage(task, context, log));
    const repository = (signal: AbortSignal) => ({
      restoreUntrusted: async (snapshot: string, staging: string, onWritten: (bytes: number) => void) => {
        await this.#repository(task, { ...context, signal }).restoreUntrusted(snapshot, staging, onWritten);
        await log.apply({ snapshot, parent: staging, name: savedHostDirectory }, signal);
      },
    });
    const directories = task.host && (await this.#host.stage(task.host, { ...context, repository }));
    return task.log === undefined ? directories : [...(directories ?? []), ...log.results];
  }

  async #stage(task: Task<'stage' | 'stage-local'>, context: TaskContext, log?: StagedLogs): Promise<void> {
    const { directories, disk } = this.#options;
    const path = this.#staging(task.directory);
    const marker = directories.own(join(path, `complete-${checked(task.id)}`));
    if (existsSync(marker) || this.#isCommitted(task)) return;
    await disk.mark();
    await removeStagedFiles(this.#options, volumeOf(task), task.directory);
    if (task.kind === 'stage') {
      await this.#restoreInto(path, task, context, (signal) =>
        log?.apply({ snapshot: task.snapshot, parent: join(path, 'files'), name: task.saved }, signal),
      );
      await rename(directories.own(join(path, 'files', task.saved)), directories.own(join(path, 'new')));
    } else await this.#copyInto(path, task, context);
    await this.#options.sync(path);
    await writeFile(marker, '', { flush: true });
  }

  /** Writes the directory `new` below `path`, which only root can enter. It is removed if the copy fails. */
  async #copyInto(path: string, task: Task<'stage-local'>, { signal }: TaskContext): Promise<void> {
    const { directories, space } = this.#options;
    const { owner, saved } = task;
    const target = join(path, 'new');
    await this.#remove(path);
    const write = (title: string, bytes: number, fill: (granted: AbortSignal) => Promise<void>) => {
      const turn = { namespace: owner?.namespace, kind: 'restore' } as const;
      const request = { title, ...(bytes > 0 && { bytes }), path, turn, discard: () => this.#remove(path), signal };
      return space.write(request, async (grant) => {
        await mkdir(directories.own(path), { recursive: true, mode: 0o700 });
        await fill(grant.signal);
      });
    };
    // With reflinks, the copy of a snapshot takes no space, so it has no estimate.
    if (saved !== undefined)
      await write('the restore', 0, (granted) => this.#snapshots.copy(saved.claim, target, granted));
    else
      await this.archives.receive(task.directory, signal, (archive) =>
        write('the import', task.bytes, (granted) => unpackVolume(archive(granted), directories.own(target))),
      );
  }

  async #stageHostSnapshots(host: HostRestore, { saved }: Task<'stage-local'>, context: TaskContext): Promise<unknown> {
    const placeOf = (path: string): string => saved?.host[path] ?? '';
    const copies: HostDirectoryCopy[] = [];
    for (const copy of host.copies)
      copies.push({ ...copy, bytes: await this.#snapshots.sizeOf(placeOf(copy.path), context.signal) });
    const repository = (signal: AbortSignal, path: string) => ({
      restoreUntrusted: (_id: string, staging: string) => this.#snapshots.copyUntrusted(placeOf(path), staging, signal),
    });
    return await this.#host.stage({ ...host, copies }, { ...context, repository });
  }

  /** Includes the files of a restore whose place this one has taken. */
  async #discard(task: Task<'discard'>): Promise<void> {
    await this.#remove(this.#staging(task.directory));
    await removeStagedFiles(this.#options, volumeOf(task));
  }

  /** Can be repeated after an interruption at any point. */
  async #commit(task: Task<'commit'>): Promise<void> {
    const { claim, directory, id, namespace } = task;
    const isCommitted = this.#isCommitted(task);
    const { directories, runningPods } = this.#options;
    const staging = this.#staging(directory);
    const own = (name: string): string => directories.own(join(staging, name));
    if (!isCommitted && !existsSync(own(`complete-${checked(id)}`)))
      throw new Error('the restored files are not complete');
    const user = runningPods().find(({ pod }) => usesClaim(pod, namespace, [claim]));
    if (user !== undefined && !isCommitted) throw new Error(`pod ${user.pod.metadata.name} still uses the volume`);
    const volume = directories.persistentVolume(directory);
    if (existsSync(own('new')) && !isCommitted) {
      if (existsSync(directories.own(volume)))
        await this.#options.applyQuota(await displaceDirectory(directories, directory, `${namespace}/${claim}`));
      await rename(own('new'), directories.own(volume));
    }
    await this.#options.sync(directories.persistent);
    await this.#remove(staging);
    await this.#options.applyQuota(volume);
  }

  /** A restored state repeats a restore whose backup may be gone by now. */
  #isCommitted({ directory, isNew }: Task<'commit' | 'stage' | 'stage-local'>): boolean {
    const { directories } = this.#options;
    return isNew === true && existsSync(directories.own(directories.persistentVolume(checked(directory))));
  }

  /** Only root can enter `path`, so nothing interferes with restic. It is removed if the restore fails. */
  async #restoreInto(
    path: string,
    task: Task<'stage' | 'verify'>,
    context: TaskContext,
    complete?: (signal: AbortSignal) => Promise<void> | undefined,
  ): Promise<void> {
    const own = this.#options.directories.own(path);
    await this.#remove(path);
    const { namespace } = task.owner ?? {};
    const request = {
      title: task.kind === 'verify' ? 'the verification' : 'the restore',
      path,
      // A node runs only one verification at a time.
      ...(task.kind === 'stage' && { turn: { namespace, kind: 'restore' } as const }),
      retryKey: task.snapshot,
      isForCopy: task.owner?.isCopy,
      discard: () => this.#remove(path),
      signal: context.signal,
    };
    let hasBegun = false;
    const restore = async ({ signal }: SpaceGrant): Promise<void> => {
      hasBegun = true;
      await mkdir(own, { recursive: true, mode: 0o700 });
      await this.#repository(task, { ...context, signal }).restore(task.snapshot, join(path, 'files'), (bytes) =>
        context.progress(`${formatBytes(Math.min(bytes, task.bytes))} of ${formatBytes(task.bytes)}`),
      );
      if (!existsSync(join(own, 'files', checked(task.saved))))
        throw new Error(`the snapshot has no directory ${task.saved}`);
      await complete?.(signal);
    };
    const { space } = this.#options;
    await space.write({ ...request, bytes: task.bytes }, restore).catch(async (error: unknown) => {
      // The size includes the holes of sparse files, so only an attempt shows whether such files fit.
      const mayFit =
        error instanceof SpaceRefusal && !hasBegun && (await this.#repository(task, context).restoresHoles());
      if (!mayFit) throw error;
      await space.write(request, restore);
    });
  }

  #repository({ repository }: Task<'backup' | 'probe' | 'stage' | 'verify'>, { signal }: TaskContext): Repository {
    return new Repository(this.#options.restic, repository, signal);
  }

  #staging(directory: string): string {
    return this.#options.directories.restoreStaging(checked(directory));
  }

  async #remove(path: string): Promise<void> {
    const own = this.#options.directories.own(path);
    if (existsSync(own))
      await removeVolumeData(this.#options, relative(this.#options.directories.persistent, path), 'discarded');
  }
}

/** The part of a directory's name that all restores of its volume share. */
function volumeOf({ directory }: { readonly directory: string }): string {
  return directory.replace(/-restored-[\da-f-]+$/, '');
}

function checked(name: string): string {
  const error = checkDnsSubdomain(name);
  if (error !== undefined) throw new Error(`${JSON.stringify(name)} is not a valid directory name: ${error}`);
  return name;
}
