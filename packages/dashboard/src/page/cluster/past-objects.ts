import type { ApiObject, Stored } from '@berth/api';
import { type Known, known, loading } from '../model/known.ts';
import { listPages, type Selection } from './object-pages.ts';
import { type ObjectSource, Published } from './object-source.ts';
import { afterFailure } from './read-failure.ts';

/** How long the objects of the previous time stay visible, so that the page does not flicker during a drag. */
const previousMsMax = 1_000;

/** The objects of an API path at a past time. They are fetched on subscription, until a request has succeeded. */
export class PastObjects<T extends Stored<ApiObject>> implements ObjectSource<T> {
  readonly #selection: Selection;
  readonly #at: string;
  readonly #published: Published<T>;
  #isLoaded = false;
  #pending: AbortController | undefined;

  constructor(selection: Selection, atMs: number, previous: Known<readonly T[]>) {
    this.#selection = selection;
    this.#at = new Date(atMs).toISOString();
    this.#published = new Published<T>(previous.state === 'known' ? previous : loading);
  }

  read(): Known<readonly T[]> {
    return this.#published.read();
  }

  subscribe(listener: () => void): () => void {
    const leave = this.#published.subscribe(listener);
    if (!this.#isLoaded && this.#pending === undefined) void this.#load();
    return () => {
      leave();
      // Dragging the slider passes many times, so cancel requests that are no longer needed.
      if (this.#published.isRead) return;
      this.#pending?.abort();
      this.#pending = undefined;
    };
  }

  async #load(): Promise<void> {
    const pending = new AbortController();
    this.#pending = pending;
    const overdue = setTimeout(() => this.#published.publish(loading), previousMsMax);
    const items: T[] = [];
    try {
      for await (const page of listPages<T>(this.#selection, { at: this.#at }, pending.signal))
        items.push(...page.items);
      this.#isLoaded = true;
      this.#published.publish(known(items));
    } catch (error) {
      if (!pending.signal.aborted) this.#published.publish(afterFailure(error));
    }
    clearTimeout(overdue);
  }
}
