import type { Release } from '@berth/stack';
import { expect, test } from 'vitest';
import { rollbackAdvice } from '../src/stack/release-report.ts';
import { otherSetLines } from '../src/stack/rollback-snapshots.ts';
import { exitCodes } from '../src/stack/rollout-report.ts';
import type { StackContext } from '../src/stack/stack-context.ts';

const items = [
  { metadata: { name: 'data-2' }, status: { creationTime: '2027-01-02T09:30:12Z' } },
  { metadata: { name: 'wal-2' }, status: { creationTime: '2027-01-02T09:30:05Z' } },
];
const context = {
  stack: 'shop',
  namespace: 'shop',
  client: { json: async () => ({ items }) },
} as unknown as StackContext;
const releasesOf = (results: readonly string[]) =>
  results.map((result, at) => ({
    ...{ number: at + 1, result, time: '2027-01-02T09:45:00Z' },
    snapshots: { data: `data-${at + 1}`, wal: `wal-${at + 1}` },
  })) as unknown as readonly Release[];

test('a set has the time of its first snapshot, and no time once its snapshots are deleted', async () => {
  expect(await otherSetLines(context, releasesOf(['served', 'failed']))).toEqual([
    expect.stringContaining('from before release 1, run'),
    expect.stringContaining('from before release 2 (2027-01-02T09:30:05Z), run'),
  ]);
});

test.each([
  [['failed'], []],
  [['failed', 'failed'], []],
  [
    ['served', 'failed'],
    [expect.stringContaining('To return to release 1'), expect.stringContaining('--data')],
  ],
  [['served', 'served'], [expect.stringContaining('--data')]],
])('after the releases %j, a rollback is advised only if an earlier one has served', (results, lines) => {
  expect(rollbackAdvice(context, exitCodes.failed, releasesOf(results))).toEqual(lines);
});
