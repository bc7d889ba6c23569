import { deepEqual, resources, type Stored } from '@berth/api';
import type { ImageWatch } from '@berth/api/stack';
import type { ObjectCache } from '@berth/registry';
import { nextCheckMs, type WatchStep, watchStep, withCheckResult } from '@berth/stack';
import { messageOf } from '@berth/world';
import { codec } from './release-work.ts';
import type { StackTask, StackWork } from './stack-task.ts';

const { imageWatches, stackCopies, stackReleases } = resources;
const silent = { line: () => undefined, error: () => undefined };
/** A correction of the clock is noticed after this time. */
const recheckMaxMs = 3_600_000;

/** A watch takes a step when it changes, and when a copy or release of its stack appears, ends or is deleted. */
export function watchWork(cache: ObjectCache, namespace: string): readonly StackWork[] {
  const operations = [...cache.of(stackCopies).list(namespace), ...cache.of(stackReleases).list(namespace)];
  return cache
    .of(imageWatches)
    .list(namespace)
    .map(({ metadata: { name, resourceVersion, uid } }) => {
      const own = operations.filter(({ spec }) => spec.stack === name);
      const ends = own.map(({ metadata, status }) => `${metadata.uid} ${status?.finishedAt}`).sort();
      const state = [resourceVersion, ...ends].join();
      return { name: 'imageWatches', key: uid, state, run: (task) => takeStep(task, namespace, name) };
    });
}

async function takeStep(task: StackTask, namespace: string, stack: string): Promise<void> {
  const { cache, registry } = task.options;
  const { world } = task;
  const watch = cache.of(imageWatches).get(`${namespace}/${stack}`);
  if (watch === undefined) return;
  using client = task.accessAs(watch.spec.author, namespace);
  const context = { client, codec, namespace, stack, terminal: silent, world };
  const { dueMs, status } = await watchStep(context, watch).catch((error: unknown): WatchStep => {
    task.signal.throwIfAborted();
    const nowMs = world.clock.wallMs();
    if (nextCheckMs(watch) > nowMs) return { status: watch.status ?? {}, dueMs: nextCheckMs(watch) };
    return { status: withCheckResult(watch, messageOf(error), nowMs), dueMs: nowMs };
  });
  // The store leaves empty lists out.
  const stored = Object.fromEntries(
    Object.entries(status).filter(([, value]) => !Array.isArray(value) || value.length > 0),
  );
  const change = (present: Stored<ImageWatch>) =>
    present.metadata.uid === watch.metadata.uid ? { ...present, status: stored } : undefined;
  if (!deepEqual(stored, watch.status ?? {}))
    await registry.modify(imageWatches, watch.metadata, 'status', change, task.context);
  task.repeatAfter(Math.min(recheckMaxMs, Math.max(0, dueMs - world.clock.wallMs())));
}
