import { expect, test } from 'vitest';
import { taskReportsOf } from '../src/entry/backup.ts';
import { backupFailureIn, isCancellationText } from '../src/index.ts';

test('the report of a failed task keeps only a reason that this release knows', () => {
  const failed = (reason: unknown) => ({ state: 'failed', error: 'any text', reason });
  expect([
    ...taskReportsOf({ a: failed('TargetFull'), b: failed('Later'), c: failed(undefined) }).values(),
  ]).toStrictEqual([
    failed('TargetFull'),
    { state: 'failed', error: 'any text' },
    { state: 'failed', error: 'any text' },
  ]);
});

test.each([
  ['node n1: the target /backups is full: add space, or delete backups with "berth backup delete"', 'TargetFull'],
  ['node n1: there is no repository at /backups', 'NoRepository'],
  ['node n1: the disk is too full for the restored files (no space left)', undefined],
])('the failure of a backup that release 0.3.0 reports as "%s" is recognized', (message, failure) => {
  expect(backupFailureIn(message)).toBe(failure);
});

test('a Restore that a leader of release 0.3.0 has cancelled is recognized', () => {
  const messages = ['because the restore was cancelled', 'because claim data cannot be restored: it is full'];
  expect(messages.map((why) => isCancellationText(`no data was changed, ${why}`))).toEqual([true, false]);
});
