import type { BoundedRange } from '../key-range.ts';
import { gapAt, revisionFrom } from '../mvcc/history-breaks.ts';
import { pageTransactions, recentPage } from '../mvcc/history-page.ts';
import type { KeySpace } from '../mvcc/key-space.ts';
import { PastView } from '../mvcc/past-view.ts';
import { RecentHistory } from '../mvcc/recent-history.ts';
import { type Revision, revision } from '../revision.ts';
import { HistoryDamage, readHistory, wallMsAt } from '../state/history-reader.ts';
import type { StateDatabase } from '../state/state-database.ts';
import type { HistoryPage, KeyValue, Transaction } from '../store.ts';
import { StoreError } from '../store-error.ts';

/** The transactions since the compact revision. The newest are in memory, the rest on disk. */
export class History {
  readonly #database: StateDatabase;
  readonly #space: KeySpace;
  readonly #recent = new RecentHistory();
  readonly #recentBytesMax: number;
  /** First revision from which `#recent` is complete. */
  #recentFrom: number;
  /** Raised when a corrupt record is found on disk: this server cannot serve that revision or earlier ones. */
  #damagedBelow: Revision;
  #closed = false;

  /** `from`: first revision that is on disk, when some of the history was lost. */
  constructor(database: StateDatabase, space: KeySpace, from: number) {
    this.#database = database;
    this.#space = space;
    this.#recentBytesMax = database.disk.bufferBytes();
    this.#recentFrom = space.revision + 1;
    this.#damagedBelow = revision(from);
  }

  /** Reads and watches may begin here. */
  get floor(): Revision {
    return revision(Math.max(this.#damagedBelow, this.#space.compactRevision));
  }

  /** Whether this revision was skipped by a restore, so that a client can only know it from before the restore. */
  isSkipped(at: number): boolean {
    return gapAt(this.#space.breaks.gaps, at) !== undefined;
  }

  append(transaction: Transaction): void {
    this.#recent.append(transaction);
    // A reader would take a transaction that is neither here nor on disk for damage. The writer's backlog is limited.
    const { writtenRevision } = this.#database;
    while (
      this.#recent.bytes > this.#recentBytesMax &&
      this.#recentFrom <= writtenRevision &&
      this.#recent.length > 1
    ) {
      this.#recent.dropOldest();
      this.#recentFrom = this.#recent.oldest?.revision ?? this.#recentFrom;
    }
  }

  /** See `WatchHistory.page` and `Store.history`. */
  page(from: number, limit: number = pageTransactions): HistoryPage | Promise<HistoryPage> {
    if (from >= this.#recentFrom) return recentPage(this.#recent, from, this.#space.revision, limit);
    return this.#diskPage(from, limit);
  }

  /** All keys of a range at a retained revision, in ascending order. */
  async stateAt(range: BoundedRange, at: Revision): Promise<readonly KeyValue[]> {
    if (this.isSkipped(at)) throw new StoreError('compacted', `revision ${at} was lost when the cluster was restored`);
    const view = new PastView(range);
    // The current revision may advance while the disk is read, so loop until the in-memory history is reached.
    for (let next = at + 1; next < this.#recentFrom;) {
      const transactions = await this.#read(next, pageTransactions);
      view.add(transactions);
      next = (transactions.at(-1)?.revision ?? next) + 1;
    }
    view.add(this.#recent.from(at + 1, Number.POSITIVE_INFINITY));
    return view.over(this.#space.present);
  }

  /** The transaction of a retained revision. */
  async at(wanted: Revision): Promise<Transaction | undefined> {
    if (wanted >= this.#recentFrom) return this.#recent.from(wanted, 1)[0];
    return (await this.#read(wanted, 1))[0];
  }

  /** See `Store.revisionAt`. */
  async revisionAt(wallMs: number): Promise<Revision | undefined> {
    let high: number = this.#space.revision;
    // Times ascend only between two resets of the clock. The latest period that has begun by `wallMs` counts.
    for (const start of [2, ...this.#space.breaks.clockResets].toReversed()) {
      const found = await this.#lastAtOrBefore(wallMs, Math.max(start, this.floor), high);
      if (found !== undefined) return revision(found);
      high = Math.min(high, start - 1);
    }
    const { createdMs } = this.#space;
    return this.floor <= 1 && createdMs !== 0 && wallMs >= createdMs ? revision(1) : undefined;
  }

  /** Called before the database is closed, so that watchers that read from it retry with its replacement. */
  close(): void {
    this.#closed = true;
  }

  /** A binary search between two revisions, both included. */
  async #lastAtOrBefore(wallMs: number, first: number, last: number): Promise<number | undefined> {
    let found: number | undefined;
    for (let low = first, high = last; low <= high;) {
      const middle = Math.floor((low + high) / 2);
      const at = revisionFrom(this.#space.breaks.gaps, middle);
      if (at <= high && (await this.#wallMsAt(at)) <= wallMs) {
        found = at;
        low = at + 1;
      } else high = middle - 1;
    }
    return found;
  }

  async #wallMsAt(at: number): Promise<number> {
    const [recent] = at >= this.#recentFrom ? this.#recent.from(at, 1) : [];
    return recent?.wallMs ?? (await this.#guard(() => wallMsAt(this.#database, at)));
  }

  async #diskPage(from: number, limit: number): Promise<HistoryPage> {
    try {
      const transactions = await this.#read(from, limit);
      return { transactions, through: transactions.at(-1)?.revision ?? from - 1 };
    } catch (error) {
      if (this.#closed) return { transactions: [], through: from - 1 };
      throw error;
    }
  }

  #read(from: number, limit: number): Promise<Transaction[]> {
    const { gaps } = this.#space.breaks;
    const first = revisionFrom(gaps, from);
    const end = Math.min(this.#recentFrom, gaps.find((gap) => gap.from > first)?.from ?? this.#recentFrom);
    return this.#guard(() => readHistory(this.#database, first, end - 1, limit));
  }

  /** Never skips a corrupt record: the history then starts after it. A record compacted meanwhile is not corruption. */
  async #guard<T>(read: () => Promise<T>): Promise<T> {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof HistoryDamage)) throw error;
      if (error.revision >= this.floor) this.#damagedBelow = revision(error.revision + 1);
      throw new StoreError('compacted', `${error.message}; history begins at ${this.floor}`, { cause: error });
    }
  }
}
