import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { EntryCache } from '../src/log/entry-cache.ts';
import type { Entry } from '../src/types/entry.ts';
import { logIndex } from '../src/types/log-index.ts';

test('the memory of evicted entries can be collected at once', async () => {
  const cache = new EntryCache();
  const frames = Array.from({ length: 10 }, (_, at) => {
    const frame = new Uint8Array(1_000);
    cache.push({ index: logIndex(at + 1), frame } as Partial<Entry> as Entry);
    return new WeakRef(frame);
  });
  cache.evict(logIndex(10), 2_000);
  // A weak reference keeps its target until the end of the turn that made it.
  await nextTurn();
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  expect(frames.filter((frame) => frame.deref() !== undefined)).toHaveLength(2);
  expect([cache.firstIndex, cache.get(logIndex(10))?.index]).toEqual([9, 10]);
});
