import { basename, dirname, join } from 'node:path';
import type { Pod } from '@berth/api';
import {
  type CloneTask,
  isSnapshotDirectory,
  type MemberMoment,
  type SnapshotPart,
  type SnapshotTask,
  snapshotPartsDirectory,
} from '@berth/api/volume-copy';
import type { HostCommands } from '../../host/host-commands.ts';
import { exitOf, flush } from '../copy/rsync.ts';
import type { DirectoryQuota } from '../directory-quota.ts';
import { copyArguments } from '../file-system/tree-commands.ts';
import { ignoring, OpenPath } from '../files/open-path.ts';
import { removeVolumeData } from '../records/data-removal.ts';
import type { VolumeSpace } from '../space/volume-space.ts';
import type { VolumeDisk } from '../volume-disk.ts';
import type { CaptureRequest } from './capture-run.ts';
import { type HostSource, usesHostSource } from './host-view.ts';
import { type Capture, capturablePath, type VolumeCaptures, type VolumeCapturesOptions } from './volume-captures.ts';

export interface VolumeClonesOptions extends Pick<VolumeCapturesOptions, 'directories' | 'removeTree'> {
  readonly space: Pick<VolumeSpace, 'write'>;
  readonly captures: Pick<VolumeCaptures, 'take'>;
  /** As `captures`, with the earlier data of a namespace. Without it, no such snapshot can be taken. */
  readonly archive?: {
    capture(namespace: string, request: CaptureRequest, moments: readonly MemberMoment[]): Promise<Capture>;
  };
  readonly commands: Pick<HostCommands, 'startOnHost'>;
  readonly disk: Pick<VolumeDisk, 'require'>;
  readonly quota: Pick<DirectoryQuota, 'includeFiles'>;
}

/** The agent adds what the host paths among the parts are. */
export interface InspectedClone extends CloneTask {
  readonly hostSources?: readonly HostSource[];
}

/** Keeps captures as snapshots and as new volumes. Such a directory is complete from the moment that it exists. */
export class VolumeClones {
  readonly #options: VolumeClonesOptions;

  constructor(options: VolumeClonesOptions) {
    this.#options = options;
  }

  /** The result of a clone is the time of its data, in milliseconds. */
  async run(task: SnapshotTask, signal: AbortSignal): Promise<unknown> {
    await this.#options.disk.require();
    return task.kind === 'clone' ? await this.#clone(task, signal) : await this.#remove(task.directory);
  }

  async #clone(task: InspectedClone, signal: AbortSignal): Promise<number> {
    const { directory, hostSources: sources = [], owner, parts = [], source, takes } = task;
    const { commands, directories, quota, space } = this.#options;
    const path = capturablePath(directories, directory);
    // A repeated task changes nothing, because a pod may be using the directory by now.
    await using existing = await OpenPath.trusted(directories.own(path)).catch(ignoring('ENOENT'));
    if (existing !== undefined) {
      await flush(commands, path, signal);
      return (await existing.stat()).ctimeMs;
    }
    if (takes !== undefined) return await this.#take(this.#snapshotPath(takes), directory, signal);
    if (source === undefined) throw new Error(`the directory ${path} is missing`);
    if (/\/\d+$/.test(source.directory)) return await this.#copyPart(source.directory, directory, signal);
    const request = {
      title: isSnapshotDirectory(directory) ? 'the snapshot' : 'the clone',
      // The capture asks for the space of its passes.
      bytes: 0,
      isForCopy: owner?.isCopy,
      turn: { namespace: owner?.namespace, kind: 'clone' },
      signal,
    } as const;
    const isUser = (pod: Pod) => sources.some((each) => usesHostSource(pod, owner?.namespace ?? '', each));
    const wanted = {
      directories: [source.directory, ...parts.flatMap((part) => ('path' in part ? [] : part.directory))],
      host: { sources, isUser },
      isForCopy: owner?.isCopy,
      pauseSeconds: source.pauseSeconds,
      pauseSetting: 'berth.dev/backup-pause-seconds on the pod',
    };
    await using stack = new AsyncDisposableStack();
    const capture = await space.write(request, async (grant) =>
      stack.use(await this.#capture(task, { ...wanted, signal: grant.signal })),
    );
    const { consistency } = capture;
    if (!consistency.isConsistent) throw new Error(`there is no consistent copy, because ${consistency.reason}`);
    const copy = capture.pathOf(source.directory);
    if (!isSnapshotDirectory(directory)) await quota.includeFiles(copy, path);
    if (parts.length > 0) await this.#keepParts(snapshotPartsDirectory(directory), parts, capture);
    await flush(commands, copy, signal);
    await using from = await OpenPath.trusted(directories.own(dirname(copy)));
    await using volumes = await OpenPath.trusted(directories.own(directories.persistent));
    signal.throwIfAborted();
    await from.move(source.directory, volumes, directory);
    await flush(commands, path, signal);
    return capture.takenAtMs;
  }

  #capture({ moments, owner }: CloneTask, request: CaptureRequest): Promise<Capture> {
    const { archive, captures } = this.#options;
    if (moments === undefined) return captures.take(request);
    if (archive === undefined || owner === undefined) throw new Error('the node keeps no earlier data');
    return archive.capture(owner.namespace, request, moments);
  }

  /** Gives a copy of a stack one part of a snapshot that stays. No pod can change it, so it needs no capture. */
  async #copyPart(saved: string, directory: string, signal: AbortSignal): Promise<number> {
    const { commands, directories, space } = this.#options;
    const [from, staging] = [this.#snapshotPath(saved), directories.restoreStaging(directory)];
    const discard = () => removeVolumeData(this.#options, basename(staging), 'discarded');
    await discard();
    await space.write(
      { title: 'the clone', bytes: 0, isForCopy: true, path: staging, discard, signal },
      async (grant) => {
        await using volumes = await OpenPath.trusted(directories.own(directories.persistent));
        await volumes.makeDirectory(basename(staging), 0o700);
        const copying = commands.startOnHost('cp', [...copyArguments, from, join(staging, 'new')]);
        const { code, errors } = await exitOf(copying, grant.signal);
        if (code !== 0) throw new Error(errors);
        // A removal begins with a rename, so a snapshot that still exists was complete throughout the copy.
        await using _present = await OpenPath.trusted(directories.own(from));
      },
    );
    await flush(commands, staging, signal);
    const takenMs = await this.#take(join(staging, 'new'), directory, signal);
    await discard();
    return takenMs;
  }

  #snapshotPath(saved: string): string {
    if (!isSnapshotDirectory(saved.replace(/\/\d+$/, '')))
      throw new Error(`${JSON.stringify(saved)} is not a snapshot`);
    return this.#options.directories.persistentVolume(saved);
  }

  /** A rename needs no space, also without reflinks. */
  async #take(from: string, directory: string, signal: AbortSignal): Promise<number> {
    const { commands, directories, quota } = this.#options;
    const path = directories.persistentVolume(directory);
    await quota.includeFiles(from, path);
    await using parent = await OpenPath.trusted(directories.own(dirname(from)));
    await using volumes = await OpenPath.trusted(directories.own(directories.persistent));
    const { ctimeMs } = await parent.stat();
    signal.throwIfAborted();
    await parent.move(basename(from), volumes, directory);
    await flush(commands, path, signal);
    return ctimeMs;
  }

  /** The parts count only once the snapshot's own directory exists, so those of an interrupted attempt are replaced. */
  async #keepParts(name: string, parts: readonly SnapshotPart[], capture: Capture): Promise<void> {
    const { directories } = this.#options;
    await removeVolumeData(this.#options, name, 'deleted');
    await using volumes = await OpenPath.trusted(directories.own(directories.persistent));
    await volumes.makeDirectory(name, 0o700);
    await using kept = await volumes.directory(name);
    for (const [index, part] of parts.entries()) {
      const copy = capture.pathOf('path' in part ? part.path : part.directory);
      await using from = await OpenPath.trusted(directories.own(dirname(copy)));
      await from.move(basename(copy), kept, String(index));
    }
  }

  async #remove(directory: string): Promise<void> {
    if (!isSnapshotDirectory(directory)) throw new Error(`${JSON.stringify(directory)} is not a snapshot`);
    await removeVolumeData(this.#options, directory, 'deleted');
    await removeVolumeData(this.#options, snapshotPartsDirectory(directory), 'deleted');
  }
}
