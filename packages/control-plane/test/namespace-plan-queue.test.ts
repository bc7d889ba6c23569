import { expect, test } from 'vitest';
import { NamespacePlanQueue } from '../src/rest/export/namespace-plan-queue.ts';

const timers = { after: () => ({ [Symbol.dispose]: () => undefined }) };
const { signal } = new AbortController();

test('plans run one at a time, and a namespace with many users does not keep another one waiting', async () => {
  const queue = new NamespacePlanQueue(timers);
  const events: string[] = [];
  const run = async (holder: string, namespace: string): Promise<void> => {
    using _turn = await queue.enter({ holder, namespace }, signal);
    events.push(holder);
    await Promise.resolve();
    events.push('done');
  };
  await Promise.all([...['a1', 'a2', 'a3', 'a4'].map((holder) => run(holder, 'a')), run('b1', 'b')]);
  expect(events).toEqual(['a1', 'a2', 'b1', 'a3', 'a4'].flatMap((holder) => [holder, 'done']));
});

test('a user has one plan, and may plan again after cancelling it', async () => {
  const queue = new NamespacePlanQueue(timers);
  const first = await queue.enter({ holder: 'ann', namespace: 'a' }, signal);
  await expect(queue.enter({ holder: 'ann', namespace: 'b' }, signal)).rejects.toThrow('another plan of yours');
  const cancelled = new AbortController();
  const waiting = queue.enter({ holder: 'bob', namespace: 'b' }, cancelled.signal);
  cancelled.abort();
  await expect(waiting).rejects.toThrow('busy');
  first[Symbol.dispose]();
  await expect(queue.enter({ holder: 'bob', namespace: 'b' }, signal)).resolves.toBeDefined();
});
