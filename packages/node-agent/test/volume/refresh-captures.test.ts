import { setImmediate } from 'node:timers/promises';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import type { Capture } from '../../src/volume/capture/volume-captures.ts';
import { RefreshCaptures } from '../../src/volume/copy/refresh-captures.ts';

test('a capture is removed when it expires or is replaced, but never while it is read', async () => {
  const timeouts = new Set<() => void>();
  const present = new Set<number>();
  let taken = 0;
  const refreshes = new RefreshCaptures({
    captures: {
      async take() {
        const number = ++taken;
        present.add(number);
        return { [Symbol.asyncDispose]: async () => void present.delete(number) } as unknown as Capture;
      },
    },
    timers: {
      ...realWorld.timers,
      after(_ms, expire) {
        timeouts.add(expire);
        return { [Symbol.dispose]: () => void timeouts.delete(expire) };
      },
    },
    signal: new AbortController().signal,
  });
  const read = (refreshId: string) =>
    refreshes.read({ refreshId, directories: ['data', 'wal'], pauseSeconds: 1, isLast: true }, 'data');
  const remaining = () => setImmediate().then(() => [...present]);
  const readers = [read('first'), read('second')];
  expect(await remaining()).toEqual([1, 2]);
  for (const reader of readers) reader[Symbol.dispose]();
  expect(await remaining()).toEqual([2]);
  for (const expire of timeouts) expire();
  expect(await remaining()).toEqual([]);
  using again = read('second');
  expect(again.captureId).not.toBe(readers[1]?.captureId);
});
