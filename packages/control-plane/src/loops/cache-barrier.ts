import { resources } from '@berth/api';
import { selectionOf } from '@berth/registry';
import { revision } from '@berth/store';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import type { LoopCache, LoopRegistry } from './loop-ports.ts';

const { namespaces } = resources;
/** Pause before asking the store again for its newest revision. */
const catchUpRetryMs = 200;

interface CatchUpOptions {
  readonly cache: Pick<LoopCache, 'waitFor'>;
  readonly registry: Pick<LoopRegistry, 'list'>;
  readonly world: Pick<World, 'timers'>;
  readonly log: Pick<Logger, 'warn'>;
}

/** An object that another client deleted first, so that the revision of the deletion is unknown. */
export interface DeletedObject {
  readonly resource: string;
  readonly key: string;
  readonly uid: string;
}

/** What one plan did to the store. */
export interface PlanWrites {
  /** The highest revision among the responses, or 0 if there was none. */
  readonly revision: number;
  readonly deleted: readonly DeletedObject[];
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
  for (const deleted of written.deleted) await untilDeleted(cache, deleted, signal);
}

async function untilDeleted(
  cache: Pick<LoopCache, 'of' | 'onChange'>,
  deleted: DeletedObject,
  signal: AbortSignal,
): Promise<void> {
  const isGone = (): boolean => {
    return cache.of(deleted.resource).get(deleted.key)?.metadata.uid !== deleted.uid;
  };
  if (isGone()) return;
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const abort = (): void => reject(signal.reason);
  using _changes = cache.onChange(
    () => {
      if (isGone()) resolve();
    },
    { resources: [deleted.resource] },
  );
  signal.addEventListener('abort', abort, { once: true });
  if (signal.aborted) abort();
  try {
    await promise;
  } finally {
    signal.removeEventListener('abort', abort);
  }
}

/** Gets the store's current revision with a linearizable read, then waits for the cache to reach it. */
export async function catchUp({ cache, log, registry, world }: CatchUpOptions, signal: AbortSignal): Promise<void> {
  for (;;) {
    try {
      const { revision } = await registry.list(
        namespaces,
        selectionOf(namespaces, {}),
        { limit: 1 },
        { kind: 'linearizable' },
      );
      return await cache.waitFor(revision, signal);
    } catch (error) {
      signal.throwIfAborted();
      log.warn({ err: error }, 'the control loops are waiting for the store');
      await world.timers.sleep(catchUpRetryMs, signal);
    }
  }
}
