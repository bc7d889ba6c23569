import { dirname } from 'node:path';
import { type CloneTask, isSnapshotDirectory, type SnapshotTask } from '@berth/api';
import type { HostCommands } from '../../host/host-commands.ts';
import { flush } from '../copy/rsync.ts';
import type { DirectoryQuota } from '../directory-quota.ts';
import { ignoring, OpenPath } from '../files/open-path.ts';
import type { VolumeDisk } from '../volume-disk.ts';
import { capturablePath, type VolumeCaptures, type VolumeCapturesOptions } from './volume-captures.ts';

export interface VolumeClonesOptions extends Pick<VolumeCapturesOptions, 'directories' | 'removeTree'> {
  readonly captures: Pick<VolumeCaptures, 'take'>;
  readonly commands: Pick<HostCommands, 'startOnHost'>;
  readonly disk: Pick<VolumeDisk, 'require'>;
  readonly quota: Pick<DirectoryQuota, 'includeFiles'>;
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

  async #clone({ directory, source }: CloneTask, signal: AbortSignal): Promise<number> {
    const { commands, directories, quota } = this.#options;
    const path = capturablePath(directories, directory);
    // A repeated task changes nothing, because a pod may be using the directory by now.
    await using existing = await OpenPath.trusted(directories.own(path)).catch(ignoring('ENOENT'));
    if (existing !== undefined) {
      await flush(commands, path, signal);
      return (await existing.stat()).ctimeMs;
    }
    if (source === undefined) throw new Error(`the directory ${path} is missing`);
    await using capture = await this.#options.captures.take({
      directories: [source.directory],
      pauseSeconds: source.pauseSeconds,
      pauseSetting: 'berth.dev/backup-pause-seconds on the pod',
      signal,
    });
    const { consistency } = capture;
    if (!consistency.isConsistent) throw new Error(`there is no consistent copy, because ${consistency.reason}`);
    const copy = capture.pathOf(source.directory);
    if (!isSnapshotDirectory(directory)) await quota.includeFiles(copy, path);
    await flush(commands, copy, signal);
    await using from = await OpenPath.trusted(directories.own(dirname(copy)));
    await using volumes = await OpenPath.trusted(directories.own(directories.persistent));
    signal.throwIfAborted();
    await from.move(source.directory, volumes, directory);
    await flush(commands, path, signal);
    return capture.takenAtMs;
  }

  async #remove(directory: string): Promise<void> {
    const { directories, removeTree } = this.#options;
    if (!isSnapshotDirectory(directory)) throw new Error(`${JSON.stringify(directory)} is not a snapshot`);
    await using volumes = await OpenPath.trusted(directories.own(directories.persistent)).catch(ignoring('ENOENT'));
    // Renamed first, so that a partly removed snapshot is never taken for a whole one.
    const ending = `.ending-${directory}`;
    await volumes?.move(directory, volumes, ending).catch(ignoring('ENOENT'));
    await removeTree(directories.own(directories.persistentVolume(ending)));
  }
}
