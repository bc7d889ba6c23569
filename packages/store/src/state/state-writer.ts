import type { LogBase } from '@berth/raft';
import type { Timers } from '@berth/world';
import { type Revision, revision } from '../revision.ts';
import type { KeyValue, Transaction } from '../store.ts';
import { HistoryJournal } from './history-journal.ts';
import { purgeHistory } from './history-purge.ts';
import { type HistorySegment, HistorySegments } from './history-segments.ts';
import type { LoadedMachine } from './load-machine.ts';
import { purgeSegments } from './segment-purge.ts';
import { SettlingPass } from './settling-pass.ts';
import type { StateBatch, StateDatabase } from './state-database.ts';
import type { StateMachine } from './state-machine.ts';
import type { StateMeta } from './state-meta.ts';

/** Changes are gathered for this long, or until they are this many bytes. */
const gatherMs = 100;
const gatherBytes = 1024 * 1024;
/**
 * Current values are settled after this much history. A larger value would save writes of frequently changed keys, but
 * slow down a start after a crash, which reads the history after the settled revision.
 */
const settleBytes = 256 * 1024 * 1024;

/** A task that runs between two writes. It never rejects. */
type ExclusiveTask = () => Promise<void>;

/** The state from which a writer continues. */
export interface StateWriterStart {
  readonly base: LogBase;
  readonly historyBytes: number;
  readonly eras: readonly HistorySegment[];
  readonly historyFrom: number;
  readonly settledRevision: Revision;
  /** Keys that changed after it. */
  readonly unsettled: ReadonlySet<string>;
  /** See `segmentBytesOf`; that of the default retention if undefined. */
  readonly segmentBytes?: number;
}

export function startOf({ meta, unsettled }: LoadedMachine): StateWriterStart {
  const { base, historyBytes, eras, historyFrom, settledRevision } = meta;
  return { base, historyBytes, eras, historyFrom, settledRevision, unsettled };
}

/** The start for an empty state. */
export function freshStart(base: LogBase): StateWriterStart {
  return { base, historyBytes: 0, eras: [], historyFrom: 0, settledRevision: revision(1), unsettled: new Set() };
}

/**
 * Writes the state machine's changes to disk in sequential batches: the next one accumulates while one is being
 * written. Changes are written immediately as history. The current-value records are updated ("settled") much later, so
 * that frequently changed keys are written rarely; until then the history holds their values.
 */
export class StateWriter {
  readonly #timers: Timers;
  readonly #database: StateDatabase;
  readonly #machine: StateMachine;
  readonly #clusterId: string;
  readonly #failed: (error: unknown) => void;
  readonly #journal = new HistoryJournal();
  readonly #segments: HistorySegments;
  /** Keys deleted since the last settling pass began. They may have been recreated. */
  #removed: Set<string>;
  #unsettledBytes = 0;
  #settledRevision: Revision;
  #settling: SettlingPass | undefined;
  /** A caller waits for everything up to this revision to be settled. */
  #settleTo = 0;
  readonly #historyFrom: number;
  #base: LogBase;
  #dirty = false;
  #purgedBelow: number;
  /** The cached start of the history on disk. Finding it requires scanning over all tombstones. */
  #oldest: number | undefined;
  #purging = false;
  #purged: Promise<void> = Promise.resolve();
  #syncWaiting: PromiseWithResolvers<void>[] = [];
  #tasks: ExclusiveTask[] = [];
  #broken: Error | undefined;
  #writing: Promise<void> | undefined;
  /** The last batch that was handed to LevelDB; rejects when it could not be written. */
  #batch: Promise<void> = Promise.resolve();
  #gathering: Disposable | undefined;

  constructor(
    timers: Timers,
    database: StateDatabase,
    machine: StateMachine,
    clusterId: string,
    start: StateWriterStart,
    failed: (error: unknown) => void,
  ) {
    this.#timers = timers;
    this.#database = database;
    this.#machine = machine;
    this.#clusterId = clusterId;
    this.#failed = failed;
    this.#base = start.base;
    this.#segments = new HistorySegments(start.eras, start.historyBytes, start.segmentBytes);
    this.#historyFrom = start.historyFrom;
    this.#settledRevision = start.settledRevision;
    this.#removed = new Set(start.unsettled);
    this.#purgedBelow = machine.space.compactRevision;
  }

  /** Bytes applied in memory and not yet handed to LevelDB. */
  get backlogBytes(): number {
    return this.#journal.bytes;
  }

  /** Bytes of the kept history. */
  get historyBytes(): number {
    return this.#segments.bytes;
  }

  /** Compacted history is being deleted, and counts until it is gone. */
  get purging(): boolean {
    return this.#purging;
  }

  /** See `HistoryEras.keeping`. */
  segmentKeeping(least: number, most: number): number | undefined {
    return this.#segments.keeping(least, most);
  }

  /** The last applied entry, which the next batch records. */
  get base(): LogBase {
    return this.#base;
  }

  /** Notes what an entry changed; nothing is written before `advance`. */
  note(transaction: Transaction): void {
    const before = this.#journal.bytes;
    this.#journal.append(transaction, Math.max(this.#referFrom, this.#segments.at(transaction.revision)));
    const bytes = this.#journal.bytes - before;
    this.#segments.add(bytes);
    this.#unsettledBytes += bytes;
    for (const event of transaction.events) if (event.kind === 'delete') this.#removed.add(event.key);
  }

  /**
   * Marks everything up to `base.index` as applied. It is written in the background shortly afterwards, batched with
   * later changes.
   */
  advance(base: LogBase): void {
    this.#base = base;
    this.#dirty = true;
    if (this.#writing === undefined) this.#gather();
    if (!this.#purging && this.#machine.space.compactRevision > this.#purgedBelow) this.#purged = this.#purge();
  }

  /** Everything noted so far is durable when it resolves; rejects when a write has failed, now or before. */
  async sync(): Promise<void> {
    if (this.#broken !== undefined) throw this.#broken;
    const waiting = Promise.withResolvers<void>();
    this.#syncWaiting.push(waiting);
    this.#begin();
    await waiting.promise;
  }

  /**
   * Runs `work` after all noted changes are written to LevelDB and before any later ones. Also rejects if a write has
   * failed.
   */
  betweenWrites<T>(work: () => Promise<T>): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    this.#tasks.push(async () => {
      if (this.#broken === undefined) await work().then(resolve, reject);
      else reject(this.#broken);
    });
    if (this.#broken === undefined) this.#begin();
    else void this.#runTasks(this.#takeTasks());
    return promise;
  }

  /** Resolves when the current-value records include all changes so far. Rejects if any write has failed. */
  async settle(): Promise<void> {
    const to = this.#machine.space.revision;
    this.#settleTo = Math.max(this.#settleTo, to);
    while (this.#settledRevision < to) {
      if (this.#broken !== undefined) throw this.#broken;
      this.#begin();
      await this.#batch;
    }
    await this.#batch;
  }

  /** See `KeySpace.skipThrough`. Everything must be settled: a start cannot read present values across a gap. */
  skipThrough(to: Revision): void {
    const { space } = this.#machine;
    if (this.#settledRevision !== space.revision) throw new Error('revisions are skipped only in a settled state');
    space.skipThrough(to);
    this.#settledRevision = to;
  }

  /** Waits until the current-value records on disk include `to`, so that deleting history up to there is crash-safe. */
  async #settled(to: Revision): Promise<void> {
    if (to > this.#settledRevision) await this.settle();
    else await this.#batch;
  }

  /** Everything noted is handed to LevelDB, and no write is in flight, when it resolves. */
  async idle(): Promise<void> {
    for (;;) {
      if (this.#dirty) this.#begin();
      if (this.#writing === undefined && !this.#purging) break;
      await (this.#writing ?? this.#purged);
    }
    this.#gathering?.[Symbol.dispose]();
  }

  meta(): StateMeta {
    const { space } = this.#machine;
    return {
      clusterId: this.#clusterId,
      base: this.#base,
      revision: space.revision,
      compactRevision: space.compactRevision,
      settledRevision: this.#settledRevision,
      wallMs: space.wallMs,
      createdMs: space.createdMs,
      breaks: space.breaks,
      stateHash: space.stateHash,
      keys: space.present.size,
      historyBytes: this.#segments.bytes,
      eras: this.#segments.all,
      historyFrom: this.#historyFrom,
    };
  }

  /** The first revision that may be referenced. Compacted or lost records cannot be. */
  get #referFrom(): number {
    return Math.max(this.#machine.space.compactRevision, this.#historyFrom);
  }

  #gather(): void {
    if (this.#broken !== undefined) return;
    if (this.#journal.bytes > gatherBytes) this.#begin();
    else this.#gathering ??= this.#timers.after(gatherMs, () => this.#begin());
  }

  #begin(): void {
    this.#gathering?.[Symbol.dispose]();
    this.#gathering = undefined;
    if (this.#broken === undefined) this.#writing ??= this.#drain();
  }

  /** Strictly one write at a time: two in flight could reach LevelDB in the wrong order. */
  async #drain(): Promise<void> {
    let waiting: PromiseWithResolvers<void>[] = [];
    let tasks: ExclusiveTask[] = [];
    try {
      do {
        waiting = this.#syncWaiting;
        this.#syncWaiting = [];
        tasks = this.#takeTasks();
        this.#batch = this.#database.write(this.#takeBatch(), { sync: waiting.length > 0 });
        await this.#batch;
        for (const { resolve } of waiting) resolve();
        if (tasks.length > 0) await this.#runTasks(tasks);
      } while (
        this.#syncWaiting.length > 0 ||
        this.#tasks.length > 0 ||
        this.#journal.bytes > gatherBytes ||
        this.#settledRevision < this.#settleTo
      );
    } catch (error) {
      this.#break(error, waiting, tasks);
    } finally {
      this.#writing = undefined;
    }
    if (this.#dirty) this.#gather();
  }

  /** The tasks count as a batch, so that waiting for the last batch includes them. */
  #runTasks(tasks: readonly ExclusiveTask[]): Promise<void> {
    this.#batch = (async () => {
      for (const task of tasks) await task();
    })();
    return this.#batch;
  }

  #takeTasks(): ExclusiveTask[] {
    const tasks = this.#tasks;
    this.#tasks = [];
    return tasks;
  }

  /** After a failed write nothing is tried any more. */
  #break(error: unknown, waiting: readonly PromiseWithResolvers<void>[], tasks: readonly ExclusiveTask[]): void {
    this.#broken = error instanceof Error ? error : new Error(String(error));
    for (const { reject } of [...waiting, ...this.#syncWaiting]) reject(this.#broken);
    this.#syncWaiting = [];
    void this.#runTasks([...tasks, ...this.#takeTasks()]);
    this.#failed(error);
  }

  #takeBatch(): StateBatch {
    const present = this.#takeSettled();
    this.#dirty = false;
    const { sessions } = this.#machine;
    return {
      meta: this.meta(),
      present,
      referFrom: this.#referFrom,
      history: this.#journal,
      sessions: sessions.takeChanges(),
    };
  }

  /** Values that changed meanwhile are newer than the settling; the history up to now is in the same batch. */
  #takeSettled(): (readonly [string, KeyValue | undefined])[] {
    if (this.#settledRevision < this.#settleTo || this.#unsettledBytes > settleBytes) this.#beginSettling();
    if (this.#settling === undefined) return [];
    const taken = this.#settling.take();
    if (this.#settling.done) {
      this.#settledRevision = this.#settling.through;
      this.#settling = undefined;
    }
    return taken;
  }

  #beginSettling(): void {
    if (this.#settling !== undefined) return;
    const { present, revision: through } = this.#machine.space;
    this.#settling = new SettlingPass(present, this.#settledRevision, through, this.#removed);
    this.#removed = new Set();
    this.#unsettledBytes = 0;
  }

  /**
   * Deletes compacted history in the background, once current values no longer depend on it. The next compaction
   * deletes whatever a crash leaves behind.
   */
  async #purge(): Promise<void> {
    this.#purging = true;
    let deletedBytes = 0;
    const port = {
      database: this.#database,
      present: () => this.#machine.space.present,
      exclusively: (work: () => Promise<void>) => this.betweenWrites(work),
      deleted: (bytes: number) => {
        deletedBytes += bytes;
        this.#segments.deleted(bytes);
      },
    };
    try {
      while (this.#machine.space.compactRevision > this.#purgedBelow) {
        const { breaks, compactRevision } = this.#machine.space;
        await this.#settled(compactRevision);
        const from = this.#oldest ?? (await this.#database.oldestHistory()) ?? compactRevision;
        // Deleting takes time in proportion to the range of revisions, so each side of a gap gets a round of its own.
        const gap = breaks.gaps.find((each) => from <= each.to && each.from <= compactRevision);
        const below = gap?.from ?? compactRevision;
        const segment = this.#segments.beginningUpTo(below);
        if (from < segment) await purgeSegments(port, from, segment, this.#segments.bytesBelow(segment));
        this.#segments.endBelow(segment);
        await purgeHistory(port, Math.max(from, segment), below);
        this.#oldest = gap === undefined ? below : gap.to + 1;
        this.#purgedBelow = this.#oldest;
        this.#database.purged(below, deletedBytes, this.#segments.bytes);
        deletedBytes = 0;
      }
    } catch (error) {
      this.#failed(error);
    } finally {
      this.#purging = false;
    }
  }
}
