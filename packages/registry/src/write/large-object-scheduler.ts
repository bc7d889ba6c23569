import type { World } from '@berth/world';

/** Below this size, a step takes at most a few milliseconds. */
export const largeBytes: number = 64 * 1024;

/** Processes large objects at one step per event loop iteration, so that other work can run between the steps. */
export class LargeObjectScheduler {
  readonly #timers: World['timers'];
  readonly #now: Promise<void> = Promise.resolve();
  #last: Promise<void> = Promise.resolve();

  constructor({ timers }: Pick<World, 'timers'>) {
    this.#timers = timers;
  }

  /** Resolves when the next step for an object of this size may run; immediately for a small object. */
  next(bytes: number | undefined): Promise<void> {
    if (bytes === undefined || bytes <= largeBytes) return this.#now;
    this.#last = this.#last.then(() => this.#yieldToEventLoop());
    return this.#last;
  }

  /** Runs interruptible work to completion, yielding between its parts if the object is large. */
  async through<Result>(work: Generator<void, Result>, bytes: number | undefined): Promise<Result> {
    for (;;) {
      const { done, value } = work.next();
      if (done === true) return value;
      await this.next(bytes);
    }
  }

  /** Sleeps twice: a timer set before a long step has expired by its end, and would fire before any I/O is polled. */
  async #yieldToEventLoop(): Promise<void> {
    await this.#timers.sleep(0);
    await this.#timers.sleep(0);
  }
}
