import type { Timers } from '@berth/world';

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
}

/** A writer that holds the lock for longer, e.g. because of a slow webhook, no longer blocks the others. */
const lockTimeoutMs = 1_000;
/** A pause between writers, so that other servers get a chance. Otherwise the leader's writers would always win. */
const pauseMs = 5;

/** How writers of one object wait for each other. */
export async function waitForEarlierWriter(timers: Timers, before: Promise<void>): Promise<void> {
  const timeout = Promise.withResolvers<void>();
  using _limit = timers.after(lockTimeoutMs, timeout.resolve);
  await Promise.race([before, timeout.promise]);
  await timers.sleep(pauseMs);
}
