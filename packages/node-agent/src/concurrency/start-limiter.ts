/**
 * A FIFO concurrency limiter. Container starts are CPU-bound, so more than about two per core only add latency. The
 * queue is bounded by the node's number of containers.
 */
export class StartLimiter {
  readonly #limit: number;
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  async run<T>(start: () => Promise<T>): Promise<T> {
    if (this.#running >= this.#limit) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    else this.#running += 1;
    try {
      return await start();
    } finally {
      const next = this.#waiting.shift();
      // The slot passes to the next waiter, so the count is unchanged.
      if (next === undefined) this.#running -= 1;
      else next();
    }
  }
}
