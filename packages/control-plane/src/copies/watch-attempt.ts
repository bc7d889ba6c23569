import { deepEqual, resources, type Stored } from '@berth/api';
import type { ImageWatch } from '@berth/api/internal';
import { nextCheckMs, type WatchStep, watchStep, withCheckResult } from '@berth/compose/internal';
import type { Fence } from '@berth/store';
import { messageOf } from '@berth/world';
import { catchUp } from '../loops/cache-barrier.ts';
import { releaseWriteContext } from '../releases/release-admission.ts';
import { codec, type ReleaseOptions } from '../releases/release-attempt.ts';

const { imageWatches } = resources;
const silent = { line: () => undefined, error: () => undefined };

/** Takes one step with the rights of the watch's author, and returns when the next one is due. */
export async function takeWatchStep(
  options: Omit<ReleaseOptions, 'reports'>,
  key: string,
  { fence, signal }: { readonly fence: Fence; readonly signal: AbortSignal },
): Promise<number> {
  const { accessFor, cache, registry, world } = options;
  await catchUp(options, signal);
  const watch = cache.of(imageWatches).get(key);
  if (watch === undefined) return Infinity;
  const { name: stack, namespace = '', uid } = watch.metadata;
  const author = { user: '', groups: [], ...watch.spec.author, fence };
  using client = accessFor({ author, namespace, signal, warn: () => undefined });
  const timers = { sleep: (ms: number) => world.timers.sleep(ms, signal) };
  const context = {
    client,
    codec,
    namespace,
    stack,
    terminal: silent,
    world: { clock: world.clock, random: world.random, timers },
  };
  const { dueMs, status } = await watchStep(context, watch).catch((error: unknown): WatchStep => {
    signal.throwIfAborted();
    const nowMs = world.clock.wallMs();
    if (nextCheckMs(watch) > nowMs) return { status: watch.status ?? {}, dueMs: nextCheckMs(watch) };
    return { status: withCheckResult(watch, messageOf(error), nowMs), dueMs: nowMs };
  });
  // The store leaves empty lists out.
  const stored = Object.fromEntries(
    Object.entries(status).filter(([, value]) => !Array.isArray(value) || value.length > 0),
  );
  const change = (present: Stored<ImageWatch>) =>
    present.metadata.uid === uid ? { ...present, status: stored } : undefined;
  if (!deepEqual(stored, watch.status ?? {}))
    await registry.modify(imageWatches, watch.metadata, 'status', change, { ...releaseWriteContext, fence });
  return dueMs;
}
