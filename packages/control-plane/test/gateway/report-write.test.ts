import { ApiError } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { withFailureRegistry } from '@berth/world';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import type { Reporter } from '../../src/gateway/pod-status-writer.ts';
import { writeReport } from '../../src/gateway/report-write.ts';

test.each([
  ['InternalError', "cannot store a node's report (n1, volume v): oops"],
  ['Conflict', undefined],
] as const)('while a write fails with %s, the problem of the server is %s', async (reason, problem) => {
  const time = new FakeWorld();
  const world = withFailureRegistry(time);
  const reporter = { nodeName: 'n1', signal: new AbortController().signal } as Reporter;
  let fails = true;
  const written = writeReport({ world, log: pino({ enabled: false }) }, reporter, 'volume v', async () => {
    if (fails) throw new ApiError(reason, 'oops');
  });
  for (let second = 0; second < 30; second++) await time.advance(1_000);
  expect(world.failures?.summary('warning')).toBe(problem);
  fails = false;
  await time.advance(5_000);
  await written;
  expect(world.failures?.summary('warning')).toBeUndefined();
});
