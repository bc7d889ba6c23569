import { expect, test } from 'vitest';
import { byRemovalOrder, expiredDirectories, removableIn, spareBytes } from '../../src/archive/archive-retention.ts';
import { ArchiveSpace } from '../../src/archive/archive-space.ts';
import { breakOf, needsBase } from '../../src/archive/history-rules.ts';
import { pendingBase, pendingBatches, uploadState, withBatch } from '../../src/archive/log-uploads.ts';
import {
  type Base,
  type Batch,
  directoriesOf,
  type History,
  type PartRecord,
  rangesOf,
  withoutDirectories,
} from '../../src/archive/part-record.ts';
import type { PartStore } from '../../src/archive/part-store.ts';

const [minuteMs, hourMs, dayMs] = [60_000, 3_600_000, 86_400_000];
const gibibyte = 2 ** 30;
const identity = {
  id: 'a',
  part: 'db',
  path: '',
  system: '7',
  timeline: 1,
  sinceMs: 0,
  segmentBytes: 2 ** 24,
  pageBytes: 8_192,
};
const target = { name: 'default', id: '1' };

/** The position counts hours. */
const batch = (hour: number): Batch => ({
  directory: `log ${hour}`,
  fromLsn: hour,
  toLsn: hour + 1,
  sinceMs: hour * hourMs,
  untilMs: (hour + 1) * hourMs,
});
const base = (hour: number): Base => ({
  directory: `base ${hour}`,
  fromLsn: hour + 0.1,
  endLsn: hour + 0.2,
  startMs: hour * hourMs,
  endMs: hour * hourMs + 1,
  bytes: gibibyte,
});
const snapshot = (hour: number, untilHour = hour) => ({
  directory: `files ${hour}`,
  source: 'v',
  takenMs: hour * hourMs,
  untilMs: untilHour * hourMs,
  changingBytes: 0,
});

function history(
  hours: readonly [number, number],
  baseHours: readonly number[],
  changes: Partial<History> = {},
): History {
  const [from, to] = hours;
  const batches = Array.from({ length: to - from }, (_, at) => batch(from + at));
  const tip = { lsn: to, untilMs: to * hourMs, commitMs: to * hourMs, record: { lsn: to - 0.5, digest: 'd' } };
  return {
    identity,
    controlInode: 5,
    firstLsn: from,
    tip,
    batches,
    bases: baseHours.map(base),
    backups: {},
    uploads: {},
    ...changes,
  };
}

const record = (histories: readonly History[], snapshots: PartRecord['snapshots'] = []): PartRecord => ({
  version: 1,
  name: 'db',
  histories,
  snapshots,
});
const without = (own: History, ...names: readonly string[]) =>
  withoutDirectories(record([own]), new Set(names)).histories[0] as History;
const uploaded = (toLsn: number, changes = {}) => ({
  uploads: { default: { targetId: '1', fromLsn: 0, toLsn, untilMs: toLsn * hourMs, ...changes } },
});

test('a range needs a base and its log without a hole, and says why it ends', () => {
  const hours = (own: PartRecord, liveMs?: number) =>
    rangesOf(own, liveMs).map(({ endedBecause = '', sinceMs, untilMs }) =>
      `${Math.floor(sinceMs / hourMs)}-${untilMs / hourMs} ${endedBecause}`.trim(),
    );
  const ended = history([0, 4], [1], { endedBecause: 'a rollback', tip: { lsn: 4, untilMs: 5 * hourMs, commitMs: 0 } });
  expect(hours(record([ended, history([6, 9], [6, 8])]), 10 * hourMs)).toEqual(['1-5 a rollback', '6-10']);
  expect(hours(record([without(history([0, 9], [1, 4, 6]), 'log 4')]), 10 * hourMs)).toEqual([
    '1-4 a part of the log was removed for lack of space',
    '6-10',
  ]);
  expect([hours(record([history([0, 9], [])])), hours(record([history([0, 9], [8])]), 8 * hourMs)]).toEqual([[], []]);
  const sinceMs = 8 * hourMs + 1;
  expect(rangesOf(record([history([0, 9], [8])]), sinceMs)).toStrictEqual([{ sinceMs, untilMs: sinceMs }]);
});

test('an ended history goes with its last directory, and an open one stays', () => {
  const own = record([history([0, 1], [0], { endedBecause: 'a rollback' }), history([2, 3], [])], [snapshot(1)]);
  const left = (...names: readonly string[]) => withoutDirectories(own, new Set(names));
  expect(
    [left('log 0'), left('base 0'), left('log 0', 'base 0', 'log 2')].map(({ histories }) => histories.length),
  ).toEqual([2, 2, 1]);
  expect(directoriesOf(left('base 0'))).toEqual(['log 0', 'log 2', 'files 1']);
});

test.each([
  [{}, undefined],
  [{ digest: undefined }, undefined],
  [{ flushedLsn: 8 }, 'another course'],
  [{ digest: 'other' }, 'another course'],
  [{ facts: { timeline: 2 } }, 'another course'],
  [{ facts: { segmentBytes: 2 ** 20 } }, 'another course'],
  [{ facts: { controlInode: 6 } }, 'replaced the data'],
  [{ facts: { system: '8', controlInode: 6 } }, 'created again or upgraded'],
  [{ path: '18/docker' }, 'created again or upgraded'],
])('a history continues only with the same log: %j', ({ facts, ...changes }: { facts?: object }, reason) => {
  const found = {
    path: '',
    flushedLsn: 9,
    digest: 'd',
    ...changes,
    facts: { ...identity, controlInode: 5, majorVersion: 17, identity: '', ...facts },
  };
  expect(breakOf(history([0, 9], []), found)).toEqual(reason && expect.stringContaining(reason));
});

test('a base is due without a usable one, after much log, a changed setting or a day with commits', () => {
  const due = (ageMs: number, { bytes = 0, commitMs = 0, configuredMs = -1, hasReflinks = true } = {}) => {
    const [own, toLsn] = [{ ...base(0), endMs: 0, endLsn: 0.25 }, bytes + 0.25];
    const tip = { lsn: toLsn, untilMs: ageMs, commitMs };
    return needsBase(history([0, 0], [], { bases: [own], batches: [{ ...batch(0), toLsn }], tip }), {
      nowMs: ageMs,
      configuredMs,
      hasReflinks,
    });
  };
  const facts = { nowMs: 0, configuredMs: -1, hasReflinks: true };
  expect([needsBase(history([0, 2], []), facts), needsBase(without(history([0, 3], [0]), 'log 1'), facts)]).toEqual([
    true,
    true,
  ]);
  const twice = history([0, 30], [0, 29]);
  expect(needsBase(twice, { ...facts, nowMs: 30 * hourMs })).toBe(false);
  const [rest, much] = [15 * minuteMs, 256 * 2 ** 20];
  expect([due(rest, { bytes: much }), due(rest - 1, { bytes: much }), due(rest, { bytes: much - 1 })]).toEqual([
    true,
    false,
    false,
  ]);
  const copied = (ageMs: number, bytes: number) => due(ageMs, { bytes, hasReflinks: false });
  expect([copied(hourMs, gibibyte / 2), copied(hourMs - 1, gibibyte), copied(hourMs, much)]).toEqual([
    true,
    false,
    false,
  ]);
  expect([0, rest, rest + 1].map((configuredMs) => due(rest, { configuredMs }))).toEqual([true, true, false]);
  expect([due(dayMs, { commitMs: 1 }), due(dayMs - 1, { commitMs: 1 }), due(dayMs)]).toEqual([true, false, false]);
});

const expired = (own: PartRecord, nowHour: number, isCloned = true) =>
  expiredDirectories(own, { nowMs: nowHour * hourMs, isCloned });
const named = (kind: string, directories: readonly string[]) =>
  directories.filter((each) => each.startsWith(kind)).map((each) => Number(each.split(' ')[1]));

test('every moment of a week stays, with all bases of the last day and one of each day before', () => {
  const own = record([
    history(
      [0, 240],
      Array.from({ length: 20 }, (_, at) => at * 12),
    ),
  ]);
  const left = withoutDirectories(own, new Set(expired(own, 240)));
  expect(named('base', directoriesOf(left))).toEqual([72, 96, 120, 144, 168, 192, 204, 216, 228]);
  expect([named('log', directoriesOf(left)).at(0), rangesOf(left, undefined).length]).toEqual([72, 1]);
  expect(expired(left, 240)).toEqual([]);
  const dayAfter = (ms: number) => expiredDirectories(left, { nowMs: base(216).endMs + dayMs + ms, isCloned: true });
  expect([named('base', dayAfter(-1)), named('base', dayAfter(0))]).toEqual([[], [204]]);
});

test('an idle database keeps its only base, and an ended history goes after a week', () => {
  const idle = history([0, 1], [0], { tip: { lsn: 1, untilMs: 1_000 * hourMs, commitMs: 0 } });
  expect(expired(record([idle]), 1_000)).toEqual([]);
  const ended = record([history([0, 1], [0], { endedBecause: 'a rollback' })]);
  expect([expired(ended, 168.9), expired(ended, 169)]).toEqual([[], ['base 0', 'log 0']]);
  // The first base after a hole serves other moments than the one before it.
  expect(named('base', expired(record([without(history([0, 60], [0, 4]), 'log 2')]), 60))).toEqual([]);
});

test('without reflinks, the last two bases stay, and every moment of the last day, also after two rollbacks', () => {
  const ended = { endedBecause: 'a rollback' };
  const own = record([history([0, 3], [0, 1], ended), history([3, 4], [3], ended), history([4, 6], [4])]);
  expect([expired(own, 6, false), expired(own, 6)]).toEqual([['base 1'], []]);
  expect(named('base', expired(own, 27, false))).toEqual([0, 1]);
  const afterHole = record([without(history([0, 9], [0, 4, 7, 8]), 'log 2')]);
  expect(expired(afterHole, 9, false)).toEqual([]);
});

test('without reflinks, a base each hour never takes more than four copies, and leaves a day', () => {
  let bases: readonly number[] = [];
  for (let hour = 1; hour < 100; hour++) {
    const own = record([history([0, hour], [...bases, hour - 1])]);
    bases = named('base', directoriesOf(withoutDirectories(own, new Set(expired(own, hour, false)))));
    expect([bases.length <= 4, (bases[0] ?? hour) <= Math.max(0, hour - 24)], `hour ${hour}`).toEqual([true, true]);
  }
  expect(bases).toEqual([72, 96, 97, 98]);
});

test('log without a base stays for a day, and for a week while a target lacks it', () => {
  expect([
    expired(record([history([0, 3], [])]), 26),
    expired(record([without(history([0, 3], [0]), 'log 0')]), 3),
  ]).toEqual([['log 0'], ['base 0']]);
  const two = { uploads: { ...uploaded(1).uploads, second: uploaded(3).uploads.default } };
  expect([100, 171].map((hour) => expired(record([history([0, 3], [], two)]), hour))).toEqual([
    ['log 0'],
    ['log 0', 'log 1'],
  ]);
});

test('a snapshot stays for a day after the files were last like it', () => {
  expect(expired(record([], [snapshot(0, 5), snapshot(6), snapshot(7, 30)]), 30)).toEqual(['files 0']);
});

test('older data gives way first, then the newest base with its log, and the log that is being written last', () => {
  const order = (own: PartRecord) =>
    removableIn(own)
      .toSorted(byRemovalOrder)
      .map(({ directory, rank }) => `${directory} ${rank}`);
  const ended = history([0, 1], [0], { endedBecause: 'a rollback' });
  expect(order(record([ended, history([2, 7], [2, 5], uploaded(4))], [snapshot(1.5), snapshot(5.5)]))).toEqual([
    ...['base 0 older', 'log 0 older', 'files 1.5 older', 'base 2 older', 'log 2 older', 'log 3 older'],
    ...['base 5 newest', 'log 4 newest', 'files 5.5 newest', 'log 5 newest', 'log 6 current'],
  ]);
  expect([order(record([ended])), order(record([history([2, 4], [])]))]).toEqual([
    ['base 0 older', 'log 0 older'],
    ['log 2 older', 'log 3 current'],
  ]);
});

test('the archive leaves room for every shared block to be written, and removes no more than it must', async () => {
  const disk = { totalBytes: 80 * gibibyte, freeBytes: 10 * gibibyte };
  const changing = record([], [snapshot(0), { ...snapshot(1), changingBytes: gibibyte / 2 }]);
  const grown = record([history([0, 2], [], { bases: [{ ...base(0), bytes: 1 }, base(1)] })]);
  expect([[], [grown], [grown, changing]].map((records) => spareBytes(disk, records) / gibibyte)).toEqual([1, 0, -0.5]);

  const store = {
    record: record([history([0, 4], [0, 2])]),
    isRead: (directory: string) => directory === 'log 0',
    hostPath: String,
    async remove(directories: readonly string[]) {
      store.record = withoutDirectories(store.record, new Set(directories));
      disk.freeBytes += 100;
    },
  };
  const space = new ArchiveSpace(
    { measure: async () => disk },
    () => [store as unknown as PartStore],
    async () => undefined,
  );
  expect(space.reclaimable().map(({ path }) => path)).toEqual(['base 0', 'log 1', 'base 2', 'log 2', 'log 3']);
  await space.thin();
  expect([
    await space.makeRoom(100, {} as PartStore),
    await space.makeRoom(100),
    directoriesOf(store.record)[0],
  ]).toEqual([100, 0, 'base 2']);
  expect([await space.makeRoom(1_000), directoriesOf(store.record)]).toEqual([700, ['base 2', 'log 2', 'log 3']]);
  disk.freeBytes = 0;
  await space.thin();
  expect(directoriesOf(store.record)).toEqual(['log 3']);
});

const pending = (own: History) => pendingBatches(own, target).map(({ fromLsn }) => fromLsn);
const backedUp = (hour: number) => ({ backups: { default: base(hour) } });

test('uploads begin at the last backup or base, and repeat a batch that has grown', () => {
  expect([
    pending(history([0, 4], [1, 3], backedUp(2))),
    pending(history([0, 4], [0, 2])),
    pending(history([0, 4], [])),
  ]).toEqual([
    [2, 3],
    [2, 3],
    [2, 3],
  ]);
  const ended = { endedBecause: 'a rollback' };
  expect([pending(history([0, 4], [1], ended)), pending(history([0, 4], [], { ...ended, ...backedUp(3) }))]).toEqual([
    [],
    [3],
  ]);
  expect(
    [
      uploaded(4),
      uploaded(2.5),
      uploaded(4, { untilMs: 4 * hourMs - 1 }),
      uploaded(3, { untilMs: 4 * hourMs }),
      uploaded(4, { targetId: '2' }),
    ].map((each) => pending(history([0, 4], [3], each))),
  ).toEqual([[], [2, 3], [3], [3], [3]]);
});

test('a target counts only with a backup or a base that its log continues, and gets a base after a hole', () => {
  const reach = (own: History, lsn = 4) =>
    (uploadState(own, target, { lsn, untilMs: 9 * hourMs, commitMs: 0 }).untilMs ?? 0) / hourMs;
  const baseHour = (own: History, nowMs = 0) => pendingBase(own, target, nowMs)?.directory;
  const whole = history([0, 4], [0, 3], { ...uploaded(2), ...backedUp(1) });
  expect([reach(whole), reach(whole, 2), baseHour(whole), reach(withBatch(whole, target, batch(2)))]).toEqual([
    2,
    9,
    undefined,
    3,
  ]);
  expect([
    reach({ ...whole, ...backedUp(2) }),
    reach({ ...whole, ...uploaded(1.2) }),
    reach(history([0, 4], [], backedUp(1))),
  ]).toEqual([0, 1.2, 0]);

  const broken = withBatch(whole, target, batch(3));
  expect([
    reach(broken),
    baseHour(broken),
    baseHour(without(broken, 'base 3')),
    baseHour(history([0, 4], [3])),
  ]).toEqual([0, 'base 3', undefined, undefined]);
  const mended = { ...broken, ...uploaded(4, { fromLsn: base(3).fromLsn, base: base(3) }) };
  expect([
    reach(mended),
    baseHour(mended),
    baseHour({ ...mended, ...uploaded(4, { fromLsn: base(3).fromLsn }) }),
  ]).toEqual([9, undefined, 'base 3']);

  const weekMs = 7 * dayMs + base(1).endMs;
  expect([baseHour(whole, weekMs), baseHour(whole, weekMs + 1), baseHour(mended, 2 * weekMs)]).toEqual([
    undefined,
    'base 3',
    undefined,
  ]);
  expect(baseHour({ ...whole, ...uploaded(2, { base: base(0) }) }, weekMs)).toBeUndefined();
  expect(baseHour(without(history([0, 4], [0], uploaded(2)), 'log 2'))).toBeUndefined();
  expect(reach(withBatch(history([0, 4], [], backedUp(0)), target, batch(0)))).toBe(1);
});
