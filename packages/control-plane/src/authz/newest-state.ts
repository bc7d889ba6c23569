import type { ObjectCache } from '@berth/registry';
import type { Store } from '@berth/store';
import type { World } from '@berth/world';

export interface NewestStateOptions {
  readonly store: Pick<Store, 'range'>;
  readonly cache: Pick<ObjectCache, 'waitFor'>;
  readonly world: Pick<World, 'timers'>;
}

/** How long a request waits for a quorum before the local state is used. */
const timeoutMs = 3_000;

/**
 * Returns a function that waits until the cache is linearizable or the attempt fails. It never rejects. Callers share
 * reads: at most one is in flight and one is queued.
 */
export function newestState({ cache, store, world }: NewestStateOptions): () => Promise<void> {
  let inFlight: Promise<void> = Promise.resolve();
  let next: Promise<void> | undefined;
  const read = async (): Promise<void> => {
    const { revision } = await store.range({ from: '/', countOnly: true, consistency: { kind: 'linearizable' } });
    await cache.waitFor(revision);
  };
  const readWithTimeout = async (): Promise<void> => {
    const waited = new AbortController();
    const timeout = world.timers.sleep(timeoutMs, waited.signal).catch(() => undefined);
    await Promise.race([read().catch(() => undefined), timeout]);
    waited.abort();
  };
  return () => {
    // A read that is already in flight may predate the write that this caller has seen.
    next ??= inFlight.then(() => {
      next = undefined;
      inFlight = readWithTimeout();
      return inFlight;
    });
    return next;
  };
}
