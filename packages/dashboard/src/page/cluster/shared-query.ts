import { type Known, known, loading } from '../model/known.ts';
import { afterFailure } from './read-failure.ts';

/** The result of a request that many components share. It is refreshed while it has subscribers. */
export class SharedQuery<T> {
  readonly #load: () => Promise<T>;
  readonly #everyMs: number;
  readonly #listeners = new Set<() => void>();
  #data: Known<T> = loading;
  #text = '';
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isActive = false;

  constructor(load: () => Promise<T>, everyMs: number) {
    this.#load = load;
    this.#everyMs = everyMs;
  }

  /** The same object is returned until the content changes. */
  readonly read = (): Known<T> => this.#data;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    if (!this.#isActive) void this.refresh();
    return () => this.#listeners.delete(listener);
  };

  /** A failed request keeps the last value, and is repeated soon. */
  async refresh(): Promise<void> {
    this.#isActive = true;
    const next = await this.#load().then(known<T>, afterFailure<T>);
    const data = next.state === 'known' || this.#data.state !== 'known' ? next : this.#data;
    const text = JSON.stringify(data);
    if (text !== this.#text) {
      this.#data = data;
      this.#text = text;
      for (const listener of this.#listeners) listener();
    }
    clearTimeout(this.#timer);
    this.#timer = setTimeout(
      () => {
        this.#isActive = false;
        if (this.#listeners.size > 0) void this.refresh();
      },
      next.state === 'known' ? this.#everyMs : retryMs,
    );
  }
}

const retryMs = 2_000;
