import { afterEach, expect, test, vi } from 'vitest';
import { realWorld } from '../src/index.ts';

const dayMs = 86_400_000;
const { timers } = realWorld;

afterEach(() => void vi.useRealTimers());

test('timers of 30 days do not fire at once', async () => {
  const fired: string[] = [];
  const stop = new AbortController();
  using _once = timers.after(30 * dayMs, () => fired.push('after'));
  using _repeated = timers.every(30 * dayMs, () => fired.push('every'));
  const sleeping = timers.sleep(30 * dayMs, stop.signal).then(() => fired.push('sleep'));
  // An overflowing timer is due after 1 ms, so it would run before this one.
  await timers.sleep(5);
  expect(fired).toEqual([]);
  stop.abort();
  await expect(sleeping).rejects.toThrow('aborted');
});

test('long timers fire on time, and can be cancelled at any point', () => {
  vi.useFakeTimers();
  const fired: string[] = [];
  using _once = timers.after(60 * dayMs, () => fired.push('after'));
  using _repeated = timers.every(40 * dayMs, () => fired.push('every'));
  const cancelled = timers.after(60 * dayMs, () => fired.push('cancelled'));
  vi.advanceTimersByTime(60 * dayMs - 1);
  expect(fired).toEqual(['every']);
  cancelled[Symbol.dispose]();
  vi.advanceTimersByTime(20 * dayMs + 1);
  expect(fired).toEqual(['every', 'after', 'every']);
});
