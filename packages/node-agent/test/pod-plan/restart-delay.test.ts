import { expect, test } from 'vitest';
import { afterCrash, afterLostSandbox, retryDelayMs } from '../../src/pod-plan/restart-delay.ts';

test('delays double from 10 s to 5 minutes and stay there', () => {
  const series = [0];
  for (let restart = 0; restart < 7; restart += 1)
    series.push(afterCrash({ finishedAtMs: 0, backoffSeconds: series.at(-1) ?? 0 }).backoffSeconds);
  expect(series).toEqual([0, 10, 20, 40, 80, 160, 300, 300]);
});

test.each([
  { what: 'a short run waits for its backoff', ranMs: 599_999, delay: 40 },
  { what: 'a ten-minute run resets the backoff', ranMs: 600_000, delay: 0 },
])('$what', ({ ranMs, delay }) => {
  expect(afterCrash({ startedAtMs: 1000, finishedAtMs: 1000 + ranMs, backoffSeconds: 40 }).delaySeconds).toBe(delay);
});

test('a container that never ran waits for its recorded backoff', () => {
  expect(afterCrash({ finishedAtMs: 1_000_000_000, backoffSeconds: 20 }).delaySeconds).toBe(20);
});

test('failures without a container are retried after 10 s at first', () => {
  expect([1, 2, 3, 6, 7].map(retryDelayMs)).toEqual([10_000, 20_000, 40_000, 300_000, 300_000]);
});

test('the loss of a sandbox neither increases nor resets the backoff', () => {
  expect(afterLostSandbox({ finishedAtMs: 0, backoffSeconds: 40 })).toEqual({ delaySeconds: 10, backoffSeconds: 40 });
});
