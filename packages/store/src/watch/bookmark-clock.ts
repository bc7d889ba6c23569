import { onSharedTick, type Timers } from '@berth/world';
import type { Watcher } from './watcher.ts';

/** Calls `bookmark` for each watcher at its interval. The watchers share their timers. */
export class BookmarkClock {
  readonly #timers: Timers;
  readonly #bookmark: (watcher: Watcher) => void;
  readonly #ticks = new Map<Watcher, Disposable>();

  constructor(timers: Timers, bookmark: (watcher: Watcher) => void) {
    this.#timers = timers;
    this.#bookmark = bookmark;
  }

  add(watcher: Watcher, intervalMs: number): void {
    this.#ticks.set(
      watcher,
      onSharedTick(this.#timers, intervalMs, () => this.#bookmark(watcher)),
    );
  }

  delete(watcher: Watcher): void {
    this.#ticks.get(watcher)?.[Symbol.dispose]();
    this.#ticks.delete(watcher);
  }

  close(): void {
    for (const watcher of this.#ticks.keys()) this.delete(watcher);
  }
}
