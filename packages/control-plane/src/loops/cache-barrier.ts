import { revision } from '@berth/store';
import type { LoopCache } from './loop-ports.ts';

/** An object that another client deleted first, so that the revision of the deletion is unknown. */
export interface Departed {
  readonly resource: string;
  readonly key: string;
  readonly uid: string;
}

/** What one plan did to the store. */
export interface PlanWrites {
  /** The highest revision among the responses, or 0 if there was none. */
  readonly revision: number;
  readonly departed: readonly Departed[];
}

/**
 * Resolves when the cache contains all these writes. A controller that ran earlier would act on stale state, and could
 * create a pod twice. Rejects with the signal's reason.
 */
export async function untilSeen(
  cache: Pick<LoopCache, 'of' | 'onChange' | 'waitFor'>,
  written: PlanWrites,
  signal: AbortSignal,
): Promise<void> {
  if (written.revision > 0) await cache.waitFor(revision(written.revision), signal);
  for (const departed of written.departed) await untilDeparted(cache, departed, signal);
}

async function untilDeparted(
  cache: Pick<LoopCache, 'of' | 'onChange'>,
  departed: Departed,
  signal: AbortSignal,
): Promise<void> {
  const isOver = (): boolean => {
    return cache.of(departed.resource).get(departed.key)?.metadata.uid !== departed.uid;
  };
  if (isOver()) return;
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const giveUp = (): void => reject(signal.reason);
  using _changes = cache.onChange(() => {
    if (isOver()) resolve();
  });
  signal.addEventListener('abort', giveUp, { once: true });
  if (signal.aborted) giveUp();
  try {
    await promise;
  } finally {
    signal.removeEventListener('abort', giveUp);
  }
}
