/** Counts the long work on a node's volumes, and lets new work wait while a conversion switches them. */
export class VolumeGate {
  #running = 0;
  #closed: Promise<void> | undefined;

  get isBusy(): boolean {
    return this.#running > 0;
  }

  get isClosed(): boolean {
    return this.#closed !== undefined;
  }

  async use<T>(work: () => Promise<T>): Promise<T> {
    while (this.#closed !== undefined) await this.#closed;
    this.#running += 1;
    try {
      return await work();
    } finally {
      this.#running -= 1;
    }
  }

  /** Work that has begun continues. */
  close(): Disposable {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#closed = promise;
    return {
      [Symbol.dispose]: () => {
        this.#closed = undefined;
        resolve();
      },
    };
  }
}
