import type { ApiObject, Stored } from '@berth/api';
import { messageOf } from './api-request.ts';
import { listPages, type Selection } from './object-pages.ts';
import { type ObjectSource, type Objects, Published } from './object-source.ts';

/**
 * The objects of an API path at a past time. They are fetched on first subscription; until then the previous objects
 * stay visible.
 */
export class PastObjects<T extends Stored<ApiObject>> implements ObjectSource<T> {
  readonly #selection: Selection;
  readonly #at: string;
  readonly #published: Published<T>;
  #pending: AbortController | undefined;

  constructor(selection: Selection, atMs: number, before: readonly T[]) {
    this.#selection = selection;
    this.#at = new Date(atMs).toISOString();
    this.#published = new Published<T>({ items: before, state: 'loading' });
  }

  read(): Objects<T> {
    return this.#published.read();
  }

  subscribe(listener: () => void): () => void {
    const leave = this.#published.subscribe(listener);
    if (this.#published.read().state === 'loading' && this.#pending === undefined) void this.#apiRequest();
    return () => {
      leave();
      // Dragging the slider passes many times, so cancel requests that are no longer needed.
      if (this.#published.isRead) return;
      this.#pending?.abort();
      this.#pending = undefined;
    };
  }

  async #apiRequest(): Promise<void> {
    const pending = new AbortController();
    this.#pending = pending;
    const items: T[] = [];
    try {
      for await (const page of listPages<T>(this.#selection, { at: this.#at }, pending.signal))
        items.push(...page.items);
      this.#published.publish({ items, state: 'current' });
    } catch (error) {
      if (pending.signal.aborted) return;
      const problem = messageOf(error);
      this.#published.publish({ items: [], state: 'denied', problem });
    }
  }
}
