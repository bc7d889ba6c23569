import {
  type Configuration,
  decodeConfiguration,
  type Entry,
  entryKinds,
  entryPayload,
  foundingBase,
  type HardState,
  initialHardState,
  type LogBase,
  LogSummarizer,
  type Persist,
  quarantined,
  type SnapshotMeta,
  type StoredState,
} from '@berth/raft';
import type { SeededRandom } from '@berth/world';
import { KeyValueMachine } from './key-value-machine.ts';

/** The state machine's state with its applied position, written atomically (rule 25). */
export interface StateImage {
  readonly base: LogBase;
  readonly state: string;
}

export interface PartialSnapshot {
  readonly snapshot: SnapshotMeta;
  readonly chunks: Uint8Array[];
  nextOffset: number;
}

/** What a driver recovers from a directory at startup. */
export interface Recovered {
  readonly stored: StoredState;
  readonly machine: KeyValueMachine;
  readonly tornTail: number;
}

/** What in-flight writes leave on the disk when their process crashes. */
export type CrashImage = 'lost' | 'kept' | 'prefix';

/**
 * The durable content of one data directory, and its faults. Real corruption is detected by checksums, so the model
 * marks records as corrupt instead of flipping bits.
 */
export class SimDisk {
  readonly directory: string;
  hardState: HardState = initialHardState;
  base: LogBase;
  image: StateImage;
  partial: PartialSnapshot | undefined;
  staged: { readonly snapshot: SnapshotMeta; readonly image: StateImage } | undefined;
  /** The log is known to be durable up to here. Written periodically, like the store's watermark. */
  watermark = 0;
  #entries: Entry[] = [];
  /** Indexes whose records no longer verify. */
  readonly #damaged = new Set<number>();
  #lastBatchFrom = 0;

  constructor(directory: string, configuration: Configuration) {
    this.directory = directory;
    this.base = foundingBase(configuration);
    this.image = { base: this.base, state: new KeyValueMachine().save() };
  }

  get lastIndex(): number {
    return this.#entries.at(-1)?.index ?? this.base.index;
  }

  get damaged(): boolean {
    return this.#damaged.size > 0;
  }

  entry(index: number): Entry | undefined {
    const first = this.#entries[0];
    return first === undefined ? undefined : this.#entries[index - first.index];
  }

  /** Whether the entry of this term is here, or was and is covered by the base. */
  holds(index: number, term: number): boolean {
    if (index <= this.base.index) return true;
    return this.entry(index)?.term === term && !this.#damaged.has(index);
  }

  /** The latest configuration in the log, which is active when a process starts on this disk. */
  get configuration(): Configuration {
    for (let i = this.#entries.length - 1; i >= 0; i--) {
      const entry = this.#entries[i] as Entry;
      if (entry.kind !== entryKinds.configuration) continue;
      const configuration = decodeConfiguration(entryPayload(entry));
      if (configuration !== undefined) return configuration;
    }
    return this.base.configuration;
  }

  read(from: number, to: number, maxBytes: number): Entry[] {
    const result: Entry[] = [];
    let bytes = 0;
    for (let index = from; index <= to; index++) {
      const entry = this.entry(index);
      if (entry === undefined || this.#damaged.has(index)) break;
      bytes += entry.frame.length;
      if (result.length > 0 && bytes > maxBytes) break;
      result.push(entry);
    }
    return result;
  }

  /** Makes one submitted write durable. */
  write(write: Persist): void {
    if (write.install !== undefined) {
      this.#resetLog(write.install.base);
      this.#damaged.clear();
      if (this.staged !== undefined) this.image = this.staged.image;
      this.staged = undefined;
      this.partial = undefined;
    }
    if (write.base !== undefined) this.#compact(write.base);
    if (write.truncateFrom !== undefined) this.#truncateFrom(write.truncateFrom);
    if (write.entries.length > 0) this.#lastBatchFrom = (write.entries[0] as Entry).index;
    for (const entry of write.entries) this.#entries.push(entry);
    if (write.hardState !== undefined) this.hardState = write.hardState;
  }

  #compact(base: LogBase): void {
    const first = this.#entries[0]?.index ?? 0;
    if (first > 0 && base.index >= first) this.#entries.splice(0, base.index - first + 1);
    for (const index of this.#damaged) if (index <= base.index) this.#damaged.delete(index);
    this.base = base;
  }

  #truncateFrom(index: number): void {
    const first = this.#entries[0]?.index;
    if (first !== undefined && index - first < this.#entries.length) this.#entries.length = Math.max(0, index - first);
    for (const damaged of this.#damaged) if (damaged >= index) this.#damaged.delete(damaged);
    this.watermark = Math.min(this.watermark, index - 1);
  }

  /** The process crashed with these writes in flight. `image` decides which prefix of them reaches the disk. */
  crash(inFlight: readonly Persist[], image: CrashImage, random: SeededRandom): void {
    const kept = image === 'lost' ? 0 : image === 'kept' ? inFlight.length : random.between(0, inFlight.length);
    for (const write of inFlight.slice(0, kept)) this.write(write);
    const torn = inFlight[kept];
    if (image === 'prefix' && torn !== undefined && random.chance(0.5)) this.#tear(torn);
  }

  /** A torn write: the batch is on the disk, fails verification, and was never acknowledged. */
  #tear(write: Persist): void {
    if (write.entries.length === 0 || write.truncateFrom !== undefined || write.install !== undefined) return;
    this.#lastBatchFrom = this.lastIndex + 1;
    for (const entry of write.entries) {
      this.#entries.push(entry);
      this.#damaged.add(entry.index);
    }
  }

  /**
   * Corrupts a record at or below the watermark, where a driver can distinguish that from a torn tail. Returns whether
   * there was one.
   */
  rot(random: SeededRandom): boolean {
    const from = this.base.index + 1;
    const to = Math.min(this.watermark, this.lastIndex);
    if (to < from) return false;
    this.#damaged.add(random.between(from, to));
    return true;
  }

  /** Drops the newest entries as if they had never been written. */
  loseTail(count: number): void {
    this.#entries.length = Math.max(0, this.#entries.length - count);
    this.watermark = Math.min(this.watermark, this.lastIndex);
  }

  /**
   * Recovers like a starting driver: verifies, discards a torn tail, and detects lost acknowledged entries (rules 56,
   * 57).
   */
  recover(): Recovered {
    const summarizer = new LogSummarizer(this.base);
    let valid = 0;
    for (const entry of this.#entries) {
      if (this.#damaged.has(entry.index) || summarizer.add(entry) !== undefined) break;
      valid++;
    }
    const lostEntries = this.#entries.length - valid;
    const firstLost = this.#entries[valid]?.index ?? 0;
    const wasAcknowledged = lostEntries > 0 && (firstLost <= this.watermark || firstLost < this.#lastBatchFrom);
    if (wasAcknowledged) this.hardState = quarantined(this.hardState);
    this.#entries.length = valid;
    this.#damaged.clear();
    this.watermark = Math.min(this.watermark, this.lastIndex);
    const machine = KeyValueMachine.load(this.image.state, this.image.base.index);
    // A state that is ahead of the remaining log replaces all of it.
    if (this.image.base.index > this.lastIndex) this.#resetLog(this.image.base);
    const { partial, hardState, base } = this;
    return {
      stored: {
        hardState,
        base,
        log: this.#summary(),
        applied: this.image.base.index,
        partialSnapshot: partial && { snapshot: partial.snapshot, nextOffset: partial.nextOffset },
        promiseLost: wasAcknowledged,
      },
      machine,
      tornTail: wasAcknowledged ? 0 : lostEntries,
    };
  }

  #resetLog(base: LogBase): void {
    this.base = base;
    this.#entries = [];
    this.watermark = base.index;
  }

  #summary(): StoredState['log'] {
    const summarizer = new LogSummarizer(this.base);
    for (const entry of this.#entries) summarizer.add(entry);
    return summarizer.summary();
  }
}
