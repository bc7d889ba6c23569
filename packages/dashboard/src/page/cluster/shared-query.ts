/** The result of a request that many components share. It is refreshed while it has subscribers. */
export class SharedQuery<T> {
  readonly #load: () => Promise<T>;
  readonly #everyMs: number;
  readonly #listeners = new Set<() => void>();
  #value: T | undefined;
  #text = '';
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isActive = false;

  constructor(load: () => Promise<T>, everyMs: number) {
    this.#load = load;
    this.#everyMs = everyMs;
  }

  /** Undefined until a request has succeeded. The same object is returned until the content changes. */
  readonly read = (): T | undefined => this.#value;

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    if (!this.#isActive) void this.refresh();
    return () => this.#listeners.delete(listener);
  };

  /** A failed request keeps the last value, and is repeated soon. */
  async refresh(): Promise<void> {
    this.#isActive = true;
    const value = await this.#load().catch(() => undefined);
    const text = value === undefined ? this.#text : JSON.stringify(value);
    if (text !== this.#text) {
      this.#value = value;
      this.#text = text;
      for (const listener of this.#listeners) listener();
    }
    clearTimeout(this.#timer);
    this.#timer = setTimeout(
      () => {
        this.#isActive = false;
        if (this.#listeners.size > 0) void this.refresh();
      },
      value === undefined ? retryMs : this.#everyMs,
    );
  }
}

const retryMs = 2_000;
