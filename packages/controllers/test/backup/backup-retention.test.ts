import type { BackupRetention } from '@berth/api/backup';
import { expect, test } from 'vitest';
import { expiredBackups } from '../../src/backup/backup-retention.ts';

/** A time that ends in `!` is a partial backup. */
function kept(times: readonly string[], keep: BackupRetention): readonly string[] {
  const entries = times.map((time) => ({
    time,
    timeMs: Date.parse(`${time.slice(0, 13)}:00Z`),
    isComplete: !time.endsWith('!'),
  }));
  const expired = expiredBackups(entries, keep);
  return entries.filter((entry) => !expired.includes(entry)).map(({ time }) => time);
}

// 2 March 2026 is a Monday.
const times = ['2026-01-31T03', '2026-02-27T03', '2026-03-01T03', '2026-03-02T03', '2026-03-03T03', '2026-03-03T15'];

test.each<[BackupRetention, readonly number[]]>([
  [{ last: 2 }, [4, 5]],
  [{ daily: 2 }, [3, 5]],
  [{ weekly: 2 }, [2, 5]],
  [{ monthly: 3 }, [0, 1, 5]],
  [{ last: 2, monthly: 2 }, [1, 4, 5]],
])('%j keeps the newest backup of each period that has one', (keep, indexes) => {
  expect(kept(times, keep)).toEqual(indexes.map((index) => times[index]));
});

test.each([{ daily: 2 }, { weekly: 2 }])('for %j, a backup at midnight belongs to the period that begins', (keep) => {
  expect(kept(['2026-03-01T03', '2026-03-02T00', '2026-03-02T03'], keep)).toEqual(['2026-03-01T03', '2026-03-02T03']);
});

test('partial backups never displace a complete one', () => {
  const partial = ['2026-03-04T03!', '2026-03-05T03!', '2026-03-06T03!'];
  expect(kept([...times, ...partial], { daily: 1 })).toEqual(['2026-03-03T15', '2026-03-06T03!']);
});
