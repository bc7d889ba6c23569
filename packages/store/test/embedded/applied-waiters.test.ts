import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { AppliedWaiters } from '../../src/embedded/applied-waiters.ts';

test('a waiter that has stopped waiting, for any reason, is no longer evaluated', async () => {
  const waiters = new AppliedWaiters(realWorld.timers);
  let applied = 0;
  const asked: string[] = [];
  const wait = (name: string, wanted: number, timeoutMs: number) =>
    waiters.wait(() => asked.push(name) > 0 && applied >= wanted, timeoutMs);
  const late = wait('late', 9, 1);
  const served = wait('served', 1, 60_000);
  const patient = wait('patient', 2, 60_000);
  expect(await late).toBe('timeout');
  applied = 1;
  waiters.wake();
  expect(await served).toBe('reached');
  asked.length = 0;
  waiters.wake();
  expect(asked).toEqual(['patient']);
  waiters.close();
  expect([await patient, await wait('next', 0, 1)]).toEqual(['closed', 'closed']);
});
