import { hash } from 'node:crypto';
import { join, relative } from 'node:path';
import type { Pod } from '@berth/api';
import { savedHostDirectory } from '@berth/api/backup';
import { isSnapshotDirectory } from '@berth/api/volume-copy';
import { messageOf } from '@berth/world';
import type { HostCommands } from '../../host/host-commands.ts';
import type { Log } from '../../logging/log.ts';
import { checkedPath } from '../copy/copy-records.ts';
import { listNames } from '../files/agent-files.ts';
import type { PodDirectories } from '../pod-directories.ts';
import { removeVolumeData } from '../records/data-removal.ts';
import {
  type CaptureRequest,
  type CaptureResult,
  CaptureRun,
  type CaptureRunOptions,
  type VolumeUsers,
} from './capture-run.ts';
import { LocalCopy } from './local-copy.ts';
import { PreparedTrees, type PreparedTreesOptions } from './prepared-trees.ts';
import type { CopyPlace } from './script-runs.ts';

/** The files of several volumes. Disposing of it gives the copy up, and never rejects. */
export interface Capture extends CaptureResult, AsyncDisposable {
  /** A path on the host whose last element is `directory`. A host directory is given by its path. */
  pathOf(directory: string): string;
}

export interface VolumeCapturesOptions extends Pick<CaptureRunOptions, 'nodeName' | 'suspension' | 'world'> {
  readonly space: CaptureRunOptions['space'] & PreparedTreesOptions['space'];
  readonly gate: PreparedTreesOptions['gate'];
  readonly commands: Pick<HostCommands, 'startOnHost'>;
  readonly directories: PodDirectories;
  usersOf(directories: readonly string[], isHostUser?: (pod: Pod) => boolean): Promise<VolumeUsers>;
  /** Removes a directory with files from pods, given as a path of the agent. */
  removeTree(path: string): Promise<unknown>;
  readonly log: Pick<Log, 'warn'>;
}

/** A stopping agent waits this long for hooks, and then leaves them to the watchdog. */
const closingMs = 5_000;
/** No volume has a name that begins with a dot. */
export const capturesName = '.captures';

/** The path of a volume or a snapshot on the host. Throws if the name could lead elsewhere. */
export function capturablePath(directories: PodDirectories, name: string): string {
  return isSnapshotDirectory(name) ? directories.persistentVolume(name) : checkedPath(directories, name);
}

/** Takes local copies of volumes, which backups and standby copies then read while the pods run. */
export class VolumeCaptures implements AsyncDisposable {
  readonly prepared: PreparedTrees;
  readonly #options: VolumeCapturesOptions;
  readonly #root: string;
  readonly #cleaned: Promise<void>;
  readonly #closing = new AbortController();
  readonly #running = new Set<Promise<unknown>>();
  readonly #workDirectories = new Set<string>();

  /** Removes the captures of an earlier agent. */
  constructor(options: VolumeCapturesOptions) {
    this.#options = options;
    this.#root = join(options.directories.persistent, capturesName);
    this.#cleaned = this.#remove(this.#root).catch((error: unknown) => this.#warn(error));
    this.prepared = new PreparedTrees({
      ...options,
      remove: (path) => this.#remove(path),
      signal: this.#closing.signal,
    });
  }

  /** Aborts the captures that are being taken, and waits until their pods have resumed. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(new Error('the agent is stopping'));
    const limit = Promise.withResolvers<void>();
    using _timer = this.#options.world.timers.after(closingMs, limit.resolve);
    await Promise.race([Promise.allSettled([...this.#running, this.prepared.settled()]), limit.promise]);
  }

  /** Rejects if a directory is missing or a hook fails. A lack of space or time gives an inconsistent capture. */
  take(request: CaptureRequest): Promise<Capture> {
    const taking = this.#take({ ...request, signal: AbortSignal.any([request.signal, this.#closing.signal]) });
    this.#running.add(taking);
    return taking.finally(() => this.#running.delete(taking));
  }

  async #take(request: CaptureRequest): Promise<Capture> {
    const { commands, directories, usersOf } = this.#options;
    await this.#cleaned;
    await using stack = new AsyncDisposableStack();
    const present = await listNames(directories.own(directories.persistent));
    const places: CopyPlace[] = [];
    const use = { purpose: request.hooks === true ? 'backup' : 'copy', isForCopy: request.isForCopy === true } as const;
    for (const name of new Set(request.directories)) {
      const source = capturablePath(directories, name);
      if (!present.includes(name)) throw new Error(`the directory ${source} is missing`);
      const workDirectory = this.#allocate(use.purpose, name, stack);
      await this.#remove(workDirectory);
      places.push({ name, source, workDirectory });
    }
    for (const host of request.host?.sources ?? []) {
      const workDirectory = this.#allocate('host', hash('sha256', host.path), stack);
      await this.#remove(workDirectory);
      places.push({ name: savedHostDirectory, source: host.real, workDirectory, host });
    }
    for (const place of places) if (place.host === undefined) await this.prepared.lend(place, use, request.signal);
    await using copy = await LocalCopy.open(commands, places, request.signal);
    const result = await new CaptureRun({
      ...this.#options,
      request,
      copy,
      users: () => usersOf(request.directories, request.host?.isUser),
      discard: async () => {
        await copy[Symbol.asyncDispose]();
        for (const { workDirectory } of places) await this.#remove(workDirectory);
      },
    }).run();
    if (result.method !== 'Live' && result.consistency.isConsistent)
      for (const place of places) if (copy.isCloned(place)) stack.use(await this.prepared.follow(place, use));
    const kept = result.method === 'Live' ? undefined : stack.move();
    return {
      ...result,
      pathOf(directory) {
        const place = places.find(({ host, name }) => (host?.path ?? name) === directory);
        if (place === undefined) throw new Error(`the capture does not contain the directory ${directory}`);
        return kept === undefined ? place.source : join(place.workDirectory, place.name);
      },
      [Symbol.asyncDispose]: async () => await kept?.disposeAsync(),
    };
  }

  /** Successive backups get the same path, by which restic finds the previous snapshot. */
  #allocate(purpose: string, name: string, stack: AsyncDisposableStack): string {
    for (let number = 0; ; number += 1) {
      const path = join(this.#root, `${purpose}-${number}`, name);
      if (this.#workDirectories.has(path)) continue;
      this.#workDirectories.add(path);
      stack.defer(async () => {
        await this.#remove(path).catch((error: unknown) => this.#warn(error));
        this.#workDirectories.delete(path);
      });
      return path;
    }
  }

  async #remove(path: string): Promise<void> {
    const own = this.#options.directories.own(path);
    if ((await listNames(own)).length > 0)
      await removeVolumeData(this.#options, relative(this.#options.directories.persistent, path), 'discarded');
  }

  #warn(error: unknown): void {
    this.#options.log.warn({ error: messageOf(error) }, 'cannot remove a capture of a volume');
  }
}
