import type { ApiObject } from '@berth/api';

/** All objects of a kind, with their loading state. */
export interface Objects<T> {
  readonly items: readonly T[];
  /**
   * - `loading`: not complete yet.
   * - `current`: the state now or at the selected time.
   * - `stale`: the server is not responding; this is the last known state.
   * - `denied`: the user lacks permission, or the history is no longer kept.
   */
  readonly state: 'loading' | 'current' | 'stale' | 'denied';
  /** The reason if the state is not `current`. */
  readonly problem?: string;
}

/** A store that components subscribe to. `read` returns the same object until something changes. */
export interface ObjectSource<T> {
  subscribe(listener: () => void): () => void;
  read(): Objects<T>;
}

/** Holds the latest state and notifies listeners. */
export class Published<T extends ApiObject> implements ObjectSource<T> {
  readonly #listeners = new Set<() => void>();
  #objects: Objects<T>;

  constructor(first: Objects<T>) {
    this.#objects = first;
  }

  get isRead(): boolean {
    return this.#listeners.size > 0;
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  read(): Objects<T> {
    return this.#objects;
  }

  publish(objects: Objects<T>): void {
    this.#objects = objects;
    for (const listener of this.#listeners) listener();
  }
}
