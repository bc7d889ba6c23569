import { copyMarginBytes, formatBytes, reserveBytes } from '@berth/api';
import { messageOf, onSharedTick, RetryLoop, type World } from '@berth/world';
import type { DiskSpace } from '../node/host-facts.ts';
import { lacksInodes } from '../volume/space/space-limits.ts';

/** While a copy has pods on this node. Otherwise nothing is measured. */
const checkEveryMs = 200;
const lookEveryMs = 1_000;
/** Copies are stopped if the disk, at its present rate, reaches the reserve within this time. */
const stopTimeMs = 1_000;
/** One attempt can fail because its sandbox has just exited. After this many in a row, the copies are stopped. */
const limitAttemptsMax = 10;

export interface CopyShortage {
  /** The label of the eviction metric. */
  readonly signal: string;
  readonly message: string;
}

export interface CopyGuardOptions {
  /** The UIDs of the pods of copies that have not ended. */
  readonly pods: () => readonly string[];
  readonly memoryBytes: number;
  /** Undefined when the kernel does not report it. */
  readonly availableBytes: () => Promise<number | undefined>;
  /** Adjusts the memory limit of the copies to what the other pods use now. */
  readonly limit: () => Promise<void>;
  readonly disks: readonly { readonly path: string; measure(): Promise<DiskSpace> }[];
  /** Called with each check. */
  readonly onCopies: () => void;
  readonly evict: (uid: string, shortage: CopyShortage) => void;
  readonly world: Pick<World, 'clock' | 'failures' | 'timers'>;
}

/** Evicts the pods of all copies before the other pods lack memory or disk space. */
export class CopyGuard implements Disposable {
  readonly #options: CopyGuardOptions;
  readonly #loop: RetryLoop;
  readonly #timer: Disposable;
  /** The previous measurement of each disk, by its path. */
  readonly #measured = new Map<string, { readonly freeBytes: number; readonly atMs: number }>();
  #evicted: ReadonlySet<string> = new Set();
  #failedLimits = 0;

  constructor(options: CopyGuardOptions) {
    this.#options = options;
    this.#loop = new RetryLoop('copyLimits', () => this.#check(), options);
    this.#timer = onSharedTick(options.world.timers, lookEveryMs, () => this.#loop.request());
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#loop[Symbol.dispose]();
  }

  async #check(): Promise<void> {
    const { evict, onCopies, pods } = this.#options;
    if (pods().length === 0) {
      this.#failedLimits = 0;
      return this.#measured.clear();
    }
    onCopies();
    const shortage = (await this.#missingMemory()) ?? (await this.#missingSpace()) ?? (await this.#missingLimit());
    if (shortage !== undefined) {
      const uids = pods();
      for (const uid of uids) if (!this.#evicted.has(uid)) evict(uid, shortage);
      this.#evicted = new Set(uids);
    }
    this.#loop.requestAfter(checkEveryMs);
  }

  async #missingMemory(): Promise<CopyShortage | undefined> {
    const availableBytes = (await this.#options.availableBytes()) ?? Number.POSITIVE_INFINITY;
    const marginBytes = copyMarginBytes(this.#options.memoryBytes);
    if (availableBytes >= marginBytes) return undefined;
    const message = `The node has ${formatBytes(availableBytes)} of memory available, and stops copies below ${formatBytes(marginBytes)}.`;
    return { signal: 'memory.available', message };
  }

  async #missingLimit(): Promise<CopyShortage | undefined> {
    try {
      await this.#options.limit();
      this.#failedLimits = 0;
      return undefined;
    } catch (error) {
      this.#failedLimits += 1;
      if (this.#failedLimits < limitAttemptsMax) return undefined;
      return {
        signal: 'memory.available',
        message: `The node cannot limit the memory of copies: ${messageOf(error)}.`,
      };
    }
  }

  async #missingSpace(): Promise<CopyShortage | undefined> {
    for (const { measure, path } of this.#options.disks) {
      const disk = await measure();
      const { freeBytes, freeInodes, totalInodes } = disk;
      if (lacksInodes(disk))
        return {
          signal: 'nodefs.inodesFree',
          message: `${path} has only ${freeInodes} of ${totalInodes} inodes free.`,
        };
      const atMs = this.#options.world.clock.monotonicMs();
      const before = this.#measured.get(path) ?? { freeBytes, atMs };
      this.#measured.set(path, { freeBytes, atMs });
      const bytesPerMs = Math.max(0, before.freeBytes - freeBytes) / Math.max(checkEveryMs, atMs - before.atMs);
      // A burst, such as one large allocation, says nothing about a disk that is far from its reserve.
      const expectedBytes = Math.min(bytesPerMs * stopTimeMs, reserveBytes(disk));
      if (freeBytes - expectedBytes >= reserveBytes(disk)) continue;
      const message = `${path} has ${formatBytes(freeBytes)} free, and the node stops copies before it reaches its reserve of ${formatBytes(reserveBytes(disk))}.`;
      return { signal: 'nodefs.available', message };
    }
    return undefined;
  }
}
