import { FakeWorld } from '@berth/testing';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RetryBackoff } from '../../src/loops/retry-backoff.ts';
import { WorkQueue } from '../../src/loops/work-queue.ts';

function queueIn(world: FakeWorld): WorkQueue {
  return new WorkQueue(world, () => undefined);
}

test('a key that is added twice is returned once, and keys are returned in order', () => {
  const queue = queueIn(new FakeWorld());
  for (const key of ['a', 'b', 'a']) queue.add(key);
  expect([queue.take(), queue.take(), queue.take()]).toEqual(['a', 'b', undefined]);
});

test('a key that is added while it is processed is returned again, but only after it is done', () => {
  const queue = queueIn(new FakeWorld());
  queue.add('a');
  queue.take();
  queue.add('a');
  expect(queue.take()).toBeUndefined();
  queue.done('a');
  expect(queue.take()).toBe('a');
});

test('a delayed key is returned after the shortest of its delays', async () => {
  const world = new FakeWorld();
  const queue = queueIn(world);
  queue.addAfter('a', 1_000);
  queue.addAfter('a', 300);
  queue.addAfter('a', 5_000);
  await world.advance(299);
  expect(queue.take()).toBeUndefined();
  await world.advance(1);
  expect(queue.take()).toBe('a');
  expect(world.waiting).toBe(0);
});

test('a disposed queue holds neither keys nor timers', () => {
  const world = new FakeWorld();
  const queue = queueIn(world);
  for (const key of ['resting', 'waiting']) queue.add(key);
  queue.done(queue.take() ?? '', 1_000);
  queue.addAfter('delayed', 1_000);
  queue[Symbol.dispose]();
  expect(queue.take()).toBeUndefined();
  expect(world.waiting).toBe(0);
});

test('in any order of add, take and done, no key is lost and none is processed concurrently', async () => {
  const moves = fc.array(fc.record({ move: fc.constantFrom('add', 'take', 'done'), key: fc.nat({ max: 3 }) }));
  await fc.assert(
    fc.property(moves, (sequence) => {
      const queue = queueIn(new FakeWorld());
      const inWork = new Set<string>();
      /** Keys added since they were last taken. */
      const owed = new Set<string>();
      const take = (): boolean => {
        const key = queue.take();
        if (key === undefined) return false;
        expect(inWork.has(key)).toBe(false);
        inWork.add(key);
        owed.delete(key);
        return true;
      };
      for (const { move, key } of sequence.map((step) => ({ ...step, key: String(step.key) }))) {
        if (move === 'add') {
          queue.add(key);
          owed.add(key);
        } else if (move === 'take') {
          take();
        } else if (inWork.delete(key)) {
          queue.done(key);
        }
      }
      for (const key of inWork) queue.done(key);
      inWork.clear();
      while (take()) inWork.clear();
      expect([...owed]).toEqual([]);
    }),
  );
});

test('the backoff doubles from 5 ms to a minute, and resets after a success', () => {
  const backoff = new RetryBackoff();
  const delays = Array.from({ length: 16 }, () => backoff.nextDelayMs('a'));
  expect(delays.slice(0, 4)).toEqual([5, 10, 20, 40]);
  expect(delays.at(-1)).toBe(60_000);
  expect(backoff.nextDelayMs('a', 1_000)).toBe(1_000);
  expect(backoff.nextDelayMs('b')).toBe(5);
  backoff.forget('a');
  expect(backoff.nextDelayMs('a')).toBe(5);
});
