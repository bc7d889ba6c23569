import { expect, test } from 'vitest';
import { countedTimers, RetryLoop, VirtualWorld, WorkStatus, withFailureRegistry } from '../src/index.ts';

function open(work: () => Promise<unknown>) {
  const time = new VirtualWorld({ seed: 1, clockReadUs: 0 });
  const timers = countedTimers(time.timers);
  const world = withFailureRegistry({ clock: time.clock, random: time.random, timers });
  const reports: (string | undefined)[] = [];
  world.failures.onChange(() => reports.push(world.failures.summary('network')));
  const loop = new RetryLoop('policies', work, { world });
  loop.request();
  return { loop, reports, time, timers, world };
}

test('requests during an attempt share the next one, and an idle loop has no timer', async () => {
  let attempts = 0;
  const { loop, timers } = open(async () => attempts++);
  loop.request();
  loop.request();
  expect(attempts).toBe(1);
  await loop.running;
  expect([attempts, timers.open]).toEqual([2, []]);
});

test('a failure is retried with a limited back-off, reported once when it lasts, and cleared by its own success', async () => {
  let attempts = 0;
  const { reports, time, timers, world } = open(async () => {
    if (++attempts < 10) throw new Error(`rules-${attempts}.nft`);
  });
  await time.runFor(9_000);
  expect([attempts, reports]).toEqual([6, []]);
  await time.runFor(15_000);
  new WorkStatus('policies', { world }).succeeded();
  expect([attempts, reports]).toEqual([9, ['cannot apply the network policies: rules-1.nft']]);
  await time.runFor(5_000);
  expect([reports.slice(1), timers.open]).toEqual([[undefined], []]);
});

test('an attempt that never returns is reported until the work is no longer wanted', async () => {
  const { loop, reports, time, timers } = open(() => new Promise(() => undefined));
  await time.runFor(59_000);
  expect(reports).toEqual([]);
  await time.runFor(2_000);
  loop[Symbol.dispose]();
  expect(reports).toEqual(['cannot apply the network policies: an attempt has not finished within 20 s', undefined]);
  expect(timers.open).toEqual([]);
});
