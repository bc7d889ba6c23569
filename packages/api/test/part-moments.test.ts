import { expect, test } from 'vitest';
import { type PartArchive, partArchiveIn } from '../src/archive/archive-section.ts';
import { archiveText, choiceText } from '../src/archive/archive-wording.ts';
import { choicesAt, isAboutToHave, type StackPart } from '../src/archive/part-moments.ts';

function part(name: string, archive: Partial<PartArchive> | undefined, createdMs = 0): StackPart {
  const whole = archive && ({ content: 'files', ranges: [], snapshots: [], uploads: [], ...archive } as const);
  return { name, nodeName: 'node-1', createdMs, ...(whole && { archive: whole }) };
}

const snapshots = (...times: readonly (number | readonly [number, number])[]) =>
  times.map((each) =>
    typeof each === 'number' ? { takenMs: each, untilMs: each } : { takenMs: each[0], untilMs: each[1] },
  );
const ranges = [
  { sinceMs: 100, untilMs: 400 },
  { sinceMs: 500, untilMs: 900 },
];
const postgres = part('db', { content: 'log', ranges });
const uploads = part('uploads', { snapshots: snapshots(150, [300, 600], 750) });
const mysql = part('mysql', { content: 'primary', snapshots: snapshots(150, [300, 450], 750) });
const redis = part('redis', { content: 'secondary', snapshots: snapshots(200, 760) });

/** Such as `files 300 at 350`: the snapshot, and the time of its data. */
const chosen = (parts: readonly StackPart[], atMs: number): readonly string[] =>
  [...choicesAt(parts, atMs).values()].map((each) =>
    each.kind === 'earlier' ? `${each.moment.kind} ${each.moment.timeMs} at ${each.reachedMs}` : each.kind,
  );

test.each([
  [100, ['log 100 at 100', 'files 150 at 150']],
  [150, ['log 150 at 150', 'files 150 at 150']],
  [151, ['log 151 at 151', 'files 300 at 300']],
  [400, ['log 400 at 400', 'files 300 at 400']],
  [600, ['log 600 at 600', 'files 300 at 600']],
  [601, ['log 601 at 601', 'files 750 at 750']],
  [751, ['log 751 at 751', 'present']],
])('at %i, PostgreSQL gets its moment, and files are never older than that', (atMs, expected) => {
  expect(chosen([postgres, uploads], atMs)).toEqual(expected);
});

test.each([99, 401, 499, 901])(
  'PostgreSQL lacks the moment %i outside its ranges, whatever snapshots it has',
  (atMs) => {
    expect(chosen([part('db', { content: 'log', ranges, snapshots: snapshots(50) })], atMs)).toEqual(['missing']);
  },
);

test('other databases never get a later snapshot, which would have the mistake', () => {
  expect(chosen([mysql, uploads], 299)).toEqual(['files 150 at 150', 'files 150 at 150']);
  expect(chosen([mysql, uploads], 700)).toEqual(['files 300 at 450', 'files 300 at 600']);
  expect(chosen([mysql], 149)).toEqual(['missing']);
  expect(chosen([postgres, mysql, redis], 120)).toEqual(['log 120 at 120', 'present', 'present']);
  expect(chosen([redis], 120)).toEqual(['present']);
});

test('files follow the newest main database, and no cache', () => {
  expect(chosen([postgres, mysql, uploads], 299)).toEqual(['log 299 at 299', 'files 150 at 150', 'files 300 at 300']);
  expect(chosen([redis, uploads], 299)).toEqual(['files 200 at 200', 'files 150 at 150']);
  const late = part('mysql', { content: 'primary', snapshots: snapshots(160) });
  expect(chosen([late, uploads], 299)).toEqual(['files 160 at 160', 'files 300 at 300']);
});

test('without a database, files return to the last snapshot before the moment', () => {
  expect([149, 150, 299, 700].flatMap((atMs) => chosen([uploads], atMs))).toEqual([
    'missing',
    'files 150 at 150',
    'files 150 at 150',
    'files 300 at 600',
  ]);
  expect(chosen([part('/srv/files', {})], 300)).toEqual(['present']);
});

test('a part without a report is missing, and one that did not exist yet keeps its data', () => {
  expect(chosen([postgres, part('other', undefined)], 300)).toEqual(['log 300 at 300', 'missing']);
  expect(chosen([part('new', undefined, 301), part('empty', { content: 'log' }, 301)], 300)).toEqual([
    'present',
    'present',
  ]);
  expect(chosen([part('empty', { content: 'log' }, 300)], 300)).toEqual(['missing']);
  // A claim that was created again has the history of its name.
  expect(chosen([part('db', { content: 'log', ranges }, 480)], 450)).toEqual(['missing']);
});

test('only a log that is being read is waited for', () => {
  const live = part('db', { content: 'log', ranges, isLive: true });
  expect([isAboutToHave([uploads, live], 901), isAboutToHave([live], 900), isAboutToHave([postgres], 901)]).toEqual([
    true,
    false,
    false,
  ]);
  expect([isAboutToHave([part('db', undefined)], 1), isAboutToHave([part('db', { isLive: true })], 1)]).toEqual([
    false,
    true,
  ]);
});

test('the texts name each range with a time inside it, the reason of a gap, and what the target has', () => {
  const format = (wallMs: number) => `${Math.floor(wallMs / 1_000)} s`;
  const archive = {
    isLive: true,
    ranges: [
      { sinceMs: 1_200, untilMs: 5_900, endedBecause: 'its node was short of space' },
      { sinceMs: 8_000, untilMs: 20_000 },
    ],
    uploads: [
      { target: 'default', untilMs: 15_000 },
      { target: 'second', problem: 'it is full' },
    ],
  } as const;
  expect(archiveText(part('db', archive), format)).toBe(
    'any moment from 2 s until 5 s (then its node was short of space), and from 8 s until now. The backup target default has its commits until 15 s. The backup target second cannot continue a backup with this log yet: it is full',
  );
  expect(archiveText(part('db', { problem: 'it is a replica' }), format)).toBe('nothing, because it is a replica');
  expect(choiceText(choicesAt([postgres, uploads], 601).get('uploads'), 601, String)).toBe(
    'gets its files of 750, the first that is not older than the database',
  );
});

test('a report that is not valid counts as none', () => {
  const reportOf = (archive: unknown) => partArchiveIn({ uid: { db: archive } }, 'uid', 'db');
  expect(reportOf(postgres.archive)).toEqual(postgres.archive);
  expect([
    reportOf({ ...postgres.archive, ranges: [{ sinceMs: 1e300, untilMs: 1 }] }),
    reportOf('x'),
    partArchiveIn({ uid: {} }, 'uid', 'constructor'),
  ]).toEqual([undefined, undefined, undefined]);
});
