/** A FIFO mutex per name. */
export class KeyedMutex {
  readonly #last = new Map<string, Promise<void>>();

  isLocked(name: string): boolean {
    return this.#last.has(name);
  }

  /** Resolves with the release function once the lock is acquired. `wait` may stop waiting for earlier holders. */
  async next(name: string, wait = (before: Promise<void>): Promise<void> => before): Promise<() => void> {
    const before = this.#last.get(name);
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#last.set(name, promise);
    if (before !== undefined) await wait(before);
    return () => {
      if (this.#last.get(name) === promise) this.#last.delete(name);
      resolve();
    };
  }

  async run<T>(name: string, work: () => Promise<T>): Promise<T> {
    using _lock = { [Symbol.dispose]: await this.next(name) };
    return await work();
  }
}
