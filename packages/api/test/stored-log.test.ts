import { expect, test } from 'vitest';
import {
  expiredLog,
  logTag,
  type StoredBase,
  type StoredBatch,
  storedBases,
  storedBatches,
  storedRecovery,
} from '../src/archive/stored-log.ts';
import { type LogHistory, piecesAfter } from '../src/wal/log-histories.ts';

const [hourMs, dayMs] = [3_600_000, 86_400_000];
const first: LogHistory = {
  id: 'a',
  part: 'db',
  path: '',
  system: '7',
  timeline: 1,
  sinceMs: 0,
  segmentBytes: 2 ** 24,
  pageBytes: 8_192,
};
const second = { ...first, id: 'b', sinceMs: 500 };
const origin = { history: first, namespaceUid: 'shop', epoch: 0 };
const saved = { history: first, fromLsn: 15, endLsn: 18, endMs: 180 };

/** A position is a tenth of its time. */
function batch(fromLsn: number, toLsn: number, changes: Partial<StoredBatch> = {}): StoredBatch {
  const snapshot = `${changes.history?.id ?? 'a'} ${fromLsn}-${toLsn}`;
  return { ...origin, fromLsn, toLsn, untilMs: toLsn * 10, snapshot, ...changes };
}

function base(fromLsn: number, changes: Partial<StoredBase> = {}): StoredBase {
  return {
    ...origin,
    fromLsn,
    endLsn: fromLsn + 1,
    endMs: fromLsn * 10 + 10,
    bytes: 1,
    snapshot: `base ${fromLsn}`,
    ...changes,
  };
}

function way(batches: readonly StoredBatch[], bases: readonly StoredBase[] = [], untilMs?: number) {
  const found = storedRecovery(saved, { batches, bases }, { namespaceUids: ['shop', 'restored'], untilMs });
  return found && [found.base?.snapshot ?? 'backup', ...found.batches.map(({ snapshot }) => snapshot)].join(', ');
}

const log = [batch(0, 10), batch(10, 19), batch(10, 20), batch(20, 30), batch(30, 40), batch(40, 50)];

test('a tag survives restic, and other snapshots are no log', () => {
  const { snapshot: _batch, ...own } = batch(1, 2, { history: { ...first, part: '/srv/a,b=c d+' } });
  const { snapshot: _base, ...other } = base(1);
  const stored = [logTag(own), logTag(other), 'log=%', 'log={}', 'claim=db'].map((tag, id) => ({
    id: String(id),
    tags: Object.fromEntries(tag.split(',').map((each) => each.split('='))),
  }));
  expect([storedBatches(stored), storedBases(stored)]).toEqual([
    [{ ...own, snapshot: '0' }],
    [{ ...other, snapshot: '1' }],
  ]);
});

test('pieces continue a base up to the first hole, and only if they reach its end', () => {
  const ends = (...pieces: readonly StoredBatch[]) =>
    piecesAfter(saved, pieces).map(({ toLsn, untilMs }) => `${toLsn}@${untilMs}`);
  expect(ends(batch(31, 40), batch(20, 30), batch(0, 14), batch(15, 20), batch(15, 19), batch(16, 17))).toEqual([
    '19@190',
    '20@200',
    '30@300',
  ]);
  const idle = { untilMs: 900 };
  expect(ends(batch(20, 30, idle), batch(15, 20, idle), batch(15, 19, idle), batch(16, 19, idle))).toEqual([
    '19@900',
    '20@900',
    '30@900',
  ]);
  expect([ends(batch(10, 17)), ends(batch(16, 30)), ends(batch(10, 18))]).toEqual([[], [], ['18@180']]);
  expect(ends(batch(18, 18, { untilMs: 900 }), batch(18, 18, { untilMs: 800 }), batch(0, 15), batch(15, 18))).toEqual([
    '15@150',
    '18@180',
    '18@800',
    '18@900',
  ]);
});

test('a backup continues with the last snapshot of each batch, up to a hole or just beyond the moment', () => {
  expect(way(log.toReversed())).toBe('backup, a 10-20, a 20-30, a 30-40, a 40-50');
  expect(way(log.toSpliced(4, 1))).toBe('backup, a 10-20, a 20-30');
  expect([way(log, [], 200), way(log, [], 201)]).toEqual([
    'backup, a 10-20, a 20-30',
    'backup, a 10-20, a 20-30, a 30-40',
  ]);
  expect([way([]), way(log, [], 179), way(log, [], 180)]).toEqual([undefined, undefined, 'backup, a 10-20, a 20-30']);
  expect(way([batch(10, 20), batch(10, 19, { untilMs: 200 })])).toBe('backup, a 10-20');
  expect(way([batch(10, 20, { untilMs: 900, snapshot: 'idle' }), batch(10, 20)])).toBe('backup, idle');
});

test('a later base bridges a hole, and is otherwise not downloaded', () => {
  expect(way(log.toSpliced(4, 1), [base(42)])).toBe('base 42, a 40-50');
  expect(way(log, [base(42), base(2)])).toMatch(/^backup/);
  expect(storedRecovery(saved, { batches: log, bases: [] }, { namespaceUids: ['shop'] })).not.toHaveProperty('base');
  expect(way([batch(0, 12)], [base(2), base(3, { endMs: 180 })])).toBeUndefined();
});

test('the latest history wins, although an abandoned server has written for longer, and two are never mixed', () => {
  const later = [batch(20, 35, { history: second, untilMs: 600 })];
  const [own, abandoned] = [base(21, { history: second, endMs: 520 }), [...log, batch(50, 99)]];
  expect(way([...abandoned, ...later], [own])).toBe('base 21, b 20-35');
  expect(way([...log, ...later], [own], 450)).toMatch(/^backup, a 10-20, a 20-30, a 30-40, a 40-50$/);
  expect(way([batch(10, 20), ...later])).toBe('backup, a 10-20');
  expect(way([...abandoned.map((each) => ({ ...each, epoch: 5 })), ...later], [own])).toMatch(/^backup/);
});

test.each([
  ['another namespace with the same name', { namespaceUid: 'other team' }],
  ['another database in the same place', { history: { ...second, system: '8' } }],
  ['a clone in another claim', { history: { ...second, part: 'clone' } }],
  ['a clone in another directory', { history: { ...second, path: 'old' } }],
])('the log of %s is not used', (_title, changes) => {
  const foreign = { history: second, ...changes };
  expect(way([batch(10, 20), batch(20, 35, foreign)], [base(21, foreign)])).toBe('backup, a 10-20');
  expect(way([batch(10, 20), batch(20, 35, { history: second })], [base(21, foreign)])).toBe('backup, a 10-20');
  expect(way([batch(10, 20), batch(20, 35, { ...foreign, history: { ...foreign.history, id: 'a' } })])).toBe(
    'backup, a 10-20',
  );
});

test('the log of the namespace that a restore has created continues its backup', () => {
  const restored = { history: second, namespaceUid: 'restored' };
  expect(way([batch(20, 35, restored)], [base(21, restored)])).toBe('base 21, b 20-35');
});

const days = Array.from({ length: 30 }, (_, day) => batch(day, day + 1, { untilMs: (day + 1) * dayMs }));
function kept(backupDays: readonly number[], bases: readonly StoredBase[] = [], batches = days) {
  const expired = expiredLog(
    { batches, bases },
    backupDays.map((day) => day * dayMs),
    30 * dayMs,
  );
  return [
    batches.find((each) => !expired.batches.includes(each))?.toLsn,
    bases.filter((each) => !expired.bases.includes(each)).length,
  ];
}

test('the log expires with the oldest backup, and after two weeks if a later backup or base replaces it', () => {
  const baseOf = (day: number, changes = {}) => base(day, { endMs: day * dayMs, ...changes });
  expect([kept([25, 29]), kept([1, 29]), kept([1, 3]), kept([])]).toEqual([
    [25, 0],
    [16, 0],
    [3, 0],
    [undefined, 0],
  ]);
  expect([kept([1], [baseOf(8), baseOf(29)]), kept([1], [baseOf(8)]), kept([], [baseOf(29)])]).toEqual([
    [16, 1],
    [8, 1],
    [undefined, 0],
  ]);
  // The base of another database replaces nothing.
  expect(kept([1], [baseOf(29, { history: { ...second, part: 'other' } })])).toEqual([1, 1]);
  // A base that took long needs the log since its beginning, but only that of its own history.
  expect([
    kept([25], [baseOf(20, { endMs: 26 * dayMs })]),
    kept([25], [baseOf(20, { endMs: 26 * dayMs, history: second })]),
  ]).toEqual([
    [20, 1],
    [25, 1],
  ]);
});

test("the leader's clock may be an hour ahead, and earlier snapshots of a batch expire at once", () => {
  const near = [batch(1, 2, { untilMs: 25 * dayMs - hourMs - 1 }), batch(2, 3, { untilMs: 25 * dayMs - hourMs })];
  expect(kept([25], [base(9, { endMs: 25 * dayMs - hourMs })], near)).toEqual([3, 1]);
  expect(expiredLog({ batches: log, bases: [] }, [0], 0).batches).toEqual([batch(10, 19)]);
});
