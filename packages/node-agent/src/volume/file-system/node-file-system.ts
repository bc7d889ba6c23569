import { stat } from 'node:fs/promises';
import { join, relative } from 'node:path';
import {
  type ConversionTask,
  conversionStallMs,
  oldDataRemedy,
  storageCommand,
  type VolumeFileSystem,
} from '@berth/api';
import { KeyedMutex, onSharedTick, RetryLoop, WorkStatus, type World } from '@berth/world';
import type { HostCommands } from '../../host/host-commands.ts';
import type { Log } from '../../logging/log.ts';
import { diskSpace } from '../../node/host-facts.ts';
import type { NodeProblem } from '../../node/node-status.ts';
import { DirectoryQuota } from '../directory-quota.ts';
import { listNames } from '../files/agent-files.ts';
import { prepareConversion } from './conversion-plan.ts';
import type { ConversionCopy, ConversionMachine, PreparedConversion } from './conversion-runner.ts';
import { fileSystemType } from './file-system-facts.ts';
import { FileSystemJournal } from './file-system-journal.ts';
import { describePlace, type FileSystemRecord, isAt, isOwn, type VolumePlace } from './file-system-record.ts';
import { HostPlaces, type HostPlacesOptions } from './host-places.ts';
import { LoopFile } from './loop-file.ts';
import { checkDelayMs, growableBytes, isExhausted, type LoopSpace } from './loop-size.ts';
import { hasReflinks } from './tree-commands.ts';
import { TreeCopy } from './tree-copy.ts';

const checkMs = 10_000;

export interface NodeFileSystemOptions extends HostPlacesOptions {
  readonly commands: Pick<HostCommands, 'filePrefix' | 'readMountTable' | 'runOnHost' | 'startMonitor' | 'startOnHost'>;
  readonly nodeName: string;
  readonly world: Pick<World, 'clock' | 'failures' | 'timers'>;
  readonly log: Log;
}

/** What stays the same for as long as one file system is at `volumes`. */
interface Identity extends Pick<VolumeFileSystem, 'hasReflinks' | 'kind' | 'type'> {
  readonly device: number;
  readonly record: FileSystemRecord;
  readonly loop: LoopFile | undefined;
}

/** The agent's owner of the volume file system. It mounts it, grows a loop file, and is the machine of conversions. */
export class NodeFileSystem implements ConversionMachine, Disposable {
  readonly #options: NodeFileSystemOptions;
  readonly #places: HostPlaces;
  readonly #journal: FileSystemJournal;
  /** The key `journal` orders changes of the journal, and `loop` those of the loop file. */
  readonly #mutex = new KeyedMutex();
  readonly #resources = new DisposableStack();
  readonly #recovery: RetryLoop;
  readonly #checks: RetryLoop;
  readonly #exhaustion: WorkStatus;
  #identity: Identity | undefined;
  #facts: VolumeFileSystem | undefined;
  #last: { readonly atMs: number; readonly usedBytes: number } | undefined;

  private constructor(options: NodeFileSystemOptions) {
    this.#options = options;
    this.#places = new HostPlaces(options);
    this.#journal = new FileSystemJournal(this.#places, options.world.clock);
    const recover = () => this.#mutex.run('journal', () => this.#journal.recover());
    this.#recovery = this.#resources.use(new RetryLoop('volumeMount', recover, { ...options, retryMsMax: 30_000 }));
    this.#checks = this.#resources.use(new RetryLoop('loopFile', () => this.#check(0), options));
    this.#exhaustion = this.#resources.use(new WorkStatus('loopSpace', options));
  }

  /** Resolves after one attempt to mount the volumes. If that has failed, pods find no marker and wait. */
  static async open(options: NodeFileSystemOptions): Promise<NodeFileSystem> {
    const opened = new NodeFileSystem(options);
    opened.#recovery.request();
    await opened.#recovery.running;
    opened.#checks.request();
    opened.#resources.use(onSharedTick(options.world.timers, checkMs, () => opened.#checks.request()));
    return opened;
  }

  [Symbol.dispose](): void {
    this.#resources.dispose();
  }

  /** As last measured. Undefined before that, and while the volumes are not mounted. */
  get facts(): VolumeFileSystem | undefined {
    return this.#facts;
  }

  /** Why no pod may use what is at `volumes`. */
  get obstacle(): string | undefined {
    if (!this.#journal.isSwitching) return undefined;
    return `a conversion has not finished its switch: ${this.#recovery.status.error ?? 'it is under way'}`;
  }

  get oldDataProblem(): NodeProblem | undefined {
    const { nodeName, world } = this.#options;
    const { conversion, oldData } = this.#journal.record ?? {};
    if (oldData === undefined || conversion !== undefined) return undefined;
    if (world.clock.wallMs() < oldData.sinceMs + conversionStallMs) return undefined;
    const place = describePlace(oldData.place, this.#places.paths, 'other');
    return {
      reason: 'OldDataKept',
      message: `${place} still has the data from before a conversion. ${oldDataRemedy(nodeName)}`,
    };
  }

  /** By how much the file system can still grow. */
  async growableBytes(): Promise<number> {
    if (this.#identity?.loop === undefined || this.#checks.status.error !== undefined) return 0;
    return growableBytes(await diskSpace(this.#places.own(this.#places.paths.dataDir)));
  }

  /** Grows a loop file, if it must and can, so that this much can be written. */
  async makeRoom(neededBytes: number): Promise<void> {
    if (this.#identity?.loop === undefined) return;
    await this.#check(neededBytes).catch(async (error: unknown) => {
      // The regular check records a lasting cause.
      this.#checks.request();
      await this.#checks.running;
      throw error;
    });
  }

  async #check(neededBytes: number): Promise<void> {
    const { own, paths } = this.#places;
    await this.#mutex.run('loop', async () => {
      const identity = await this.#identify();
      if (identity?.loop === undefined) this.#exhaustion.succeeded();
      if (identity === undefined) {
        this.#facts = undefined;
        return;
      }
      const { hasReflinks, kind, loop, record, type } = identity;
      const space = loop && (await this.#maintain(loop, neededBytes));
      const { freeBytes, totalBytes } = space?.inner ?? (await diskSpace(own(paths.volumes)));
      this.#facts = {
        ...{ kind, type, hasReflinks, totalBytes, freeBytes },
        ...(space && { diskFreeBytes: space.outer.freeBytes, growableBytes: growableBytes(space.outer) }),
        ...(record.oldData && { oldData: describePlace(record.oldData.place, paths, 'other') }),
      };
    });
  }

  async #maintain(loop: LoopFile, neededBytes: number): Promise<LoopSpace> {
    const { nodeName, world } = this.#options;
    const space = await loop.maintain(({ inner }) => {
      const now = { atMs: world.clock.monotonicMs(), usedBytes: inner.totalBytes - inner.freeBytes };
      const before = this.#last ?? now;
      this.#last = now;
      // A short interval would turn a small burst into a high rate.
      const seconds = Math.max(1, (now.atMs - before.atMs) / 1_000);
      return { neededBytes, bytesPerSecond: (now.usedBytes - before.usedBytes) / seconds };
    });
    this.#checks.requestAfter(checkDelayMs(space));
    if (isExhausted(space))
      this.#exhaustion.failed(
        `the disk of ${this.#places.paths.loopFile} is almost full. Delete files there, enlarge that disk, or move the volumes to another with "${storageCommand(nodeName, 'UseDisk')}"`,
      );
    else this.#exhaustion.succeeded();
    return space;
  }

  /** Starts a program only on a node whose file system Berth has created, and only after a change. */
  async #identify(): Promise<Identity | undefined> {
    const places = this.#places;
    const { own, paths } = places;
    const { record } = this.#journal;
    const device = (await stat(own(paths.volumes)).catch(() => undefined))?.dev;
    const known = this.#identity;
    if (known !== undefined && known.device === device && known.record === record) return known;
    this.#identity = undefined;
    this.#last = undefined;
    if (record === undefined || device === undefined || this.#journal.isSwitching) return undefined;
    const { current } = record;
    const seen = isOwn(current) ? await places.observe() : undefined;
    if (seen?.hasMarker === false) return undefined;
    const other = device === (await stat(own(paths.dataDir))).dev ? 'Directory' : 'Mount';
    const kind = seen !== undefined && isAt(current, seen, record) ? current.kind : other;
    this.#identity = {
      ...{ device, record, kind },
      type: await fileSystemType(own(paths.volumes)),
      hasReflinks: kind === 'LoopFile' || kind === 'Disk' || (await hasReflinks(own(paths.volumes))),
      loop: kind === 'LoopFile' ? new LoopFile(places, paths.volumes) : undefined,
    };
    return this.#identity;
  }

  async exclusively<T>(work: (journal: FileSystemJournal) => Promise<T>): Promise<T> {
    const before = this.#journal.record;
    try {
      return await this.#mutex.run('journal', () => work(this.#journal));
    } finally {
      if (this.#journal.isSwitching) this.#recovery.request();
      if (this.#journal.record !== before) this.#checks.request();
    }
  }

  async prepare(task: ConversionTask, signal: AbortSignal): Promise<PreparedConversion> {
    const record = await this.exclusively((journal) => journal.recover());
    return await prepareConversion(this.#places, record, { ...task, nodeName: this.#options.nodeName }, signal);
  }

  copyTo(target: VolumePlace): ConversionCopy {
    const copy = new TreeCopy(this.#places, this.#options.commands, target);
    return {
      runningPass: (context) => copy.runningPass(context),
      stoppedPass: async (context) => {
        await copy.stoppedPass(context);
        if (isOwn(target) && target.hasQuotas) await this.#assignProjects();
      },
    };
  }

  /** rsync does not copy the projects of files. A pod's start sets the limit of its volume again. */
  async #assignProjects(): Promise<void> {
    const { own, paths } = this.#places;
    const quota = new DirectoryQuota(this.#options.commands);
    for (const name of await listNames(own(paths.copyMount)))
      if (!name.startsWith('.')) await quota.includeFiles(join(paths.copyMount, name), join(paths.volumes, name));
  }

  async volumeMounts(): Promise<readonly string[]> {
    const real = await this.#places.scripts.run('readlink -f "$1"', this.#places.paths.volumes);
    return mountsOfDirectory(await this.#options.commands.readMountTable(), real);
  }

  removalText(place: VolumePlace): string {
    const text = describePlace(place, this.#places.paths, 'other');
    return place.kind === 'Directory' || place.kind === 'LoopFile'
      ? `${text} with the old data was removed`
      : `${text} is no longer mounted, and keeps the old data until you erase it`;
  }
}

/** The mount points that show something from below the directory. The fields are those of `/proc/PID/mountinfo`. */
export function mountsOfDirectory(mountTable: string, directory: string): readonly string[] {
  const mounts = mountTable.split('\n').map((line) => {
    const [, , device, root = '', point = ''] = line.split(' ').map((field) => field.replaceAll('\\040', ' '));
    return { device, root, point };
  });
  const own = mounts
    .filter(({ point }) => point === '/' || (point !== '' && `${directory}/`.startsWith(`${point}/`)))
    .toSorted((a, b) => a.point.length - b.point.length)
    .at(-1);
  const prefix = own && join(own.root, relative(own.point, directory), '/');
  return mounts
    .filter(({ device, root }) => device === own?.device && root !== prefix && root.startsWith(prefix ?? ''))
    .map(({ point }) => point);
}
