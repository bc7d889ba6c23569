import type { ApiObject } from '@berth/api';
import type { Known } from '../model/known.ts';

/** A store that components subscribe to. `read` returns the same object until something changes. */
export interface ObjectSource<T> {
  subscribe(listener: () => void): () => void;
  read(): Known<readonly T[]>;
}

/** Holds the latest state and notifies listeners. */
export class Published<T extends ApiObject> implements ObjectSource<T> {
  readonly #listeners = new Set<() => void>();
  #objects: Known<readonly T[]>;

  constructor(first: Known<readonly T[]>) {
    this.#objects = first;
  }

  get isRead(): boolean {
    return this.#listeners.size > 0;
  }

  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  read(): Known<readonly T[]> {
    return this.#objects;
  }

  publish(objects: Known<readonly T[]>): void {
    this.#objects = objects;
    for (const listener of this.#listeners) listener();
  }
}
