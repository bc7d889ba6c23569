import { expect, test } from 'vitest';
import type { Pod } from '../src/core/v1/pod.ts';
import { repeatedCrashesCondition } from '../src/stack/docker-restarts.ts';
import { readySinceMs, worksAgain } from '../src/stack/service-recovery.ts';
import { formatTime } from '../src/text/time.ts';

/** A replica in a series of crashes, with the seconds of each container's last run. */
function crashing(runs: readonly (number | undefined)[], status = 'True'): Pod {
  const containerStatuses = runs.map((seconds) => {
    const terminated = { startedAt: formatTime(1_000), finishedAt: formatTime(1_000 + (seconds ?? 0) * 1_000) };
    return seconds === undefined ? {} : { lastState: { terminated } };
  });
  return { status: { conditions: [{ type: repeatedCrashesCondition, status }], containerStatuses } } as unknown as Pod;
}

const healthy = {} as Pod;

test.each([
  ['a healthy replica', [healthy], 0, 0],
  ['a healthy replica', [healthy], 30, 30],
  ['a series of crashes that has ended', [crashing([6], 'False')], 0, 0],
  ['short runs', [crashing([2])], 0, 10],
  ['an unknown run', [crashing([undefined])], 0, 10],
  ['longer runs of one container', [healthy, crashing([2, 6, undefined])], 0, 12],
  ['longer runs', [crashing([6])], 20, 20],
  ['very long runs', [crashing([500])], 20, 30],
])('a service with %s works again after its steady time or later (%#)', (_case, replicas, steadySeconds, seconds) => {
  const verdicts = Array.from({ length: 40 }, (_, second) =>
    worksAgain(replicas, { sinceMs: 5_000, steadyMs: steadySeconds * 1_000, nowMs: 5_000 + second * 1_000 }),
  );
  expect(verdicts.indexOf(true)).toBe(seconds);
});

test('an unknown time, or one of a clock that is ahead, suffices only without a steady time', () => {
  for (const sinceMs of [readySinceMs(healthy), 90_000])
    expect([0, 1].map((steadyMs) => worksAgain([healthy], { sinceMs, steadyMs, nowMs: 60_000 }))).toEqual([
      true,
      false,
    ]);
});
