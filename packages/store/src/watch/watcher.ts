import type { BoundedRange } from '../key-range.ts';
import type { Revision } from '../revision.ts';
import type { StoreEvent, Transaction, WatchEnd, WatchSink } from '../store.ts';
import { eventsIn } from './event-filter.ts';

/** One watch: the next revision it needs, and the calls to its sink. The sink is not called after `end`. */
export class Watcher {
  readonly range: BoundedRange;
  /** First revision not yet delivered. */
  next: number;
  readonly #sink: WatchSink;
  #ended = false;

  constructor(range: BoundedRange, next: number, sink: WatchSink) {
    this.range = range;
    this.next = next;
    this.#sink = sink;
  }

  get ended(): boolean {
    return this.#ended;
  }

  /**
   * Returns false if the watch has ended. `events` are the range's events at `revision`, shared with other watchers.
   */
  deliver(events: readonly StoreEvent[], revision: Revision): boolean {
    return this.#callSink(() => this.#sink.events(events, revision)) && this.#advance(revision);
  }

  /** Delivers a page of history that ends at `through`. Returns false if the watch has ended. */
  replay(transactions: readonly Transaction[], through: number): boolean {
    for (const transaction of transactions) {
      if (transaction.revision < this.next) continue;
      const events = eventsIn(this.range, transaction.events);
      if (events.length > 0 && !this.deliver(events, transaction.revision)) return false;
    }
    this.next = Math.max(this.next, through + 1);
    return !this.#ended;
  }

  bookmark(revision: Revision): boolean {
    const { bookmark } = this.#sink;
    if (bookmark === undefined || revision < this.next - 1) return !this.#ended;
    return this.#callSink(() => bookmark.call(this.#sink, revision));
  }

  end(reason: WatchEnd): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#sink.end(reason);
  }

  /** Ends the watch without calling the sink, because the receiver cancelled it. */
  cancel(): void {
    this.#ended = true;
  }

  #advance(revision: Revision): boolean {
    this.next = revision + 1;
    return !this.#ended;
  }

  /** A sink that throws ends only its own watch, and affects neither other watchers nor the store. */
  #callSink(call: () => boolean): boolean {
    if (this.#ended) return false;
    try {
      if (call()) return !this.#ended;
      this.end({ kind: 'slow' });
    } catch (error) {
      this.end({ kind: 'failed', error: error instanceof Error ? error : new Error(String(error)) });
    }
    return false;
  }
}
