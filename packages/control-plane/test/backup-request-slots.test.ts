import { expect, test } from 'vitest';
import { RequestSlots, waitingPerNamespaceMax } from '../src/backup/request-slots.ts';

function opened() {
  const slots = new RequestSlots();
  const started: string[] = [];
  const send = (name: string, { namespace = 'shop', signal = new AbortController().signal } = {}) => {
    const [start, end] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const result = slots.run(namespace, signal, () => {
      started.push(name);
      start.resolve();
      return end.promise;
    });
    return { result, hasStarted: start.promise, end: end.resolve };
  };
  return { send, started };
}

test('a third request of a namespace waits for a slot, and does not delay another namespace', async () => {
  const { send, started } = opened();
  const leaving = new AbortController();
  const [first, , gone, third] = [send('a'), send('b'), send('gone', { signal: leaving.signal }), send('c')];
  await send('other', { namespace: 'blog' }).hasStarted;
  expect(started).toEqual(['a', 'b', 'other']);
  leaving.abort(new Error('the client has left'));
  await expect(gone.result).rejects.toThrow('the client has left');
  first.end();
  await third.hasStarted;
  expect(started).toEqual(['a', 'b', 'other', 'c']);
});

test('a namespace whose queue is full gets 429', async () => {
  const { send } = opened();
  for (let count = 0; count < 2 + waitingPerNamespaceMax; count++) send('waiting');
  await expect(send('refused').result).rejects.toThrow('too many requests for backups');
});
