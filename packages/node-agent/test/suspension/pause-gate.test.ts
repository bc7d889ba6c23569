import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { commandWaitMs, PauseGate } from '../../src/suspension/pause-gate.ts';

/** Commands run until the end of the test, and start when it calls their entry of `starts`. */
function gateWithCommands() {
  const world = new FakeWorld();
  const gate = new PauseGate(world);
  const starts: (() => void)[] = [];
  const admit = (id: string) => void gate.admit(id, (onStart) => new Promise(() => starts.push(onStart)));
  return { admit, gate, starts, world };
}

test('a pause begins when each admitted command has started, and new commands wait for its end', async () => {
  const { admit, gate, starts, world } = gateWithCommands();
  for (const id of ['db', 'db', 'other']) admit(id);
  let closed: Disposable | undefined;
  void gate.close(['db']).then((result) => {
    closed = result;
  });
  admit('db');
  starts[0]?.();
  await world.advance(commandWaitMs - 2);
  expect(closed).toBeUndefined();
  starts[1]?.();
  await world.advance(1);
  expect([closed, starts.length]).toEqual([expect.anything(), 3]);
  closed?.[Symbol.dispose]();
  await world.advance(1);
  expect(starts).toHaveLength(4);
});

test('a pause is given up if a command does not start, and the waiting commands then run', async () => {
  const { admit, gate, starts, world } = gateWithCommands();
  admit('db');
  const closed = gate.close(['db']);
  admit('db');
  await world.advance(commandWaitMs);
  expect([await closed, starts.length]).toEqual([undefined, 2]);
});

test('a command that the engine has refused delays no pause', async () => {
  const { gate } = gateWithCommands();
  await expect(gate.admit('db', () => Promise.reject(new Error('refused')))).rejects.toThrow('refused');
  expect(await gate.close(['db'])).toBeDefined();
});
