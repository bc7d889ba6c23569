import type { World } from '@berth/world';
import type { Retention } from '../retention.ts';
import { type Revision, revision } from '../revision.ts';
import { StoreError } from '../store-error.ts';

export interface CompactorPorts {
  /** Only the leader compacts. */
  readonly isLeader: () => boolean;
  readonly present: () => Revision;
  readonly revisionAt: (wallMs: number) => Promise<Revision | undefined>;
  readonly compact: (to: Revision) => Promise<void>;
  readonly usedBytes: () => Promise<number>;
  readonly quotaBytes: () => number;
}

const ageCheckEveryMs = 5 * 60_000;
const sizeCheckEveryMs = 30_000;
/** Minimum history for running watches and paginated lists, unless etcd is nearly full. */
const keptMs = 5 * 60_000;
/**
 * Fraction of the quota that history may use. etcd's files only grow, so compaction must happen before they are large.
 */
const historyShare = 0.5;
const nearlyFull = 0.75;
/** After this fraction of the history limit has been written, the size is checked early. */
const earlyCheckShare = 1 / 16;

/** Limits etcd's history by age and by size, because etcd rejects all writes once its files reach the quota. */
export class EtcdCompactor implements Disposable {
  readonly #world: World;
  readonly #retention: Retention;
  readonly #ports: CompactorPorts;
  readonly #timers: readonly Disposable[];
  #compactedTo: Revision = revision(0);
  #writtenBytes = 0;
  #checking = false;

  constructor(world: World, retention: Retention, ports: CompactorPorts) {
    this.#world = world;
    this.#retention = retention;
    this.#ports = ports;
    this.#timers = [
      world.timers.every(ageCheckEveryMs, () => void this.#compactByAge()),
      world.timers.every(sizeCheckEveryMs, () => void this.#compactBySize()),
    ];
  }

  /** Must be called for every change. */
  written(bytes: number): void {
    this.#writtenBytes += bytes;
    if (this.#writtenBytes > this.#limitBytes * earlyCheckShare) void this.#compactBySize();
  }

  get #limitBytes(): number {
    return Math.min(this.#retention.historyBytes, this.#ports.quotaBytes() * historyShare);
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers) timer[Symbol.dispose]();
  }

  async #compactByAge(): Promise<void> {
    if (!this.#ports.isLeader()) return;
    try {
      const horizon = await this.#ports.revisionAt(this.#world.clock.wallMs() - this.#retention.historyMs);
      if (horizon !== undefined) await this.#compact(horizon);
    } catch {
      // etcd is unavailable. The next round retries.
    }
  }

  /**
   * Compacts the older half of the history while it is too large, because etcd does not report the size per revision.
   */
  async #compactBySize(): Promise<void> {
    if (this.#checking || !this.#ports.isLeader()) return;
    this.#checking = true;
    this.#writtenBytes = 0;
    try {
      const usedBytes = await this.#ports.usedBytes();
      if (usedBytes <= this.#limitBytes) return;
      const present = this.#ports.present();
      const recent =
        usedBytes > this.#ports.quotaBytes() * nearlyFull
          ? present
          : ((await this.#ports.revisionAt(this.#world.clock.wallMs() - keptMs)) ?? this.#compactedTo);
      await this.#compact(revision(Math.min(recent, Math.ceil((this.#compactedTo + present) / 2))));
    } catch {
      // etcd is unavailable. The next round retries.
    } finally {
      this.#checking = false;
    }
  }

  async #compact(to: Revision): Promise<void> {
    if (to <= this.#compactedTo) return;
    try {
      await this.#ports.compact(to);
    } catch (error) {
      // Another client has already compacted further. Record the progress, so that the next round starts from here.
      if (!(error instanceof StoreError && error.code === 'compacted')) throw error;
    }
    this.#compactedTo = to;
  }
}
