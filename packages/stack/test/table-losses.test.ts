import { type CountedDatabase, parseTableCounts, tableLine } from '@berth/api';
import { expect, test } from 'vitest';
import {
  drainingTables,
  latestCounts,
  listed,
  type TableComparison,
  tableLines,
  totalRows,
} from '../src/copies/table-losses.ts';

type Tables = CountedDatabase['tables'];

const db = (tables: Tables, more: Partial<CountedDatabase> = {}): CountedDatabase => ({
  place: 'db',
  name: 'shop',
  tables,
  ...more,
});
const report = (
  before: readonly CountedDatabase[],
  after: readonly CountedDatabase[],
  more: Partial<TableComparison> = {},
) => tableLines({ before, after, draining: [], accepted: [], ...more }).map(({ result, text }) => `${result}: ${text}`);
const intact = (text: string): string => `passed: no table was emptied or lost: ${text}`;
const sampled = 'unchecked: too large to count in time, so only checked for rows: a';
const lost = (name: string, text: string) =>
  `failed: ${name}: ${text}. If that is intended, pass --accept-loss ${name}`;

test.each<readonly [string, Tables, Tables, readonly string[]]>([
  ['more rows, and an empty table that goes', { a: 1, b: 0 }, { a: 2 }, [intact('2 with 1 row')]],
  ['the same rows', { a: 1200 }, { a: 1200 }, [intact('1 with 1,200 rows')]],
  ['an emptied table', { a: 2, b: 1 }, { a: 0, b: 1 }, [lost('a', '2 rows before, 0 after')]],
  ['a dropped table', { a: 1 }, {}, [lost('a', '1 row before, and the table is gone')]],
  ['fewer rows', { a: 2000 }, { a: 1000 }, ['warning: a: 2,000 rows before, 1,000 after']],
  ['a tenth of the rows', { a: 100 }, { a: 10 }, ['warning: a: 100 rows before, 10 after']],
  ['a tenth of the estimate', { a: -50_000 }, { a: 5000 }, [intact('1 with about 50,000 rows'), sampled]],
  ['less than that', { a: -50_000 }, { a: 4999 }, [lost('a', 'about 50,000 rows before, 4,999 after'), sampled]],
  ['a small estimate afterwards', { a: 900_000 }, { a: -20_000 }, [sampled]],
  [
    'a large table that is counted under only one of its names',
    { a: 900_000 },
    { b: -20_000 },
    ['warning: a is gone, and the new b has many rows too'],
  ],
  ['large tables of two sizes', { a: 30_000 }, { b: 20_000 }, [lost('a', '30,000 rows before, and the table is gone')]],
  [
    'a large table, and a new small one',
    { a: -20_000 },
    { b: 19_999 },
    [lost('a', 'about 20,000 rows before, and the table is gone'), sampled],
  ],
  ['a counted and an uncounted table', { a: -1, b: 7 }, { a: -1, b: 7 }, [intact('1 with 7 rows'), sampled]],
  ['a counted and an estimated table', { a: -20_000, b: 7 }, { a: -20_000, b: 7 }, [intact('1 with 7 rows'), sampled]],
  ['less than a tenth', { a: 100 }, { a: 9 }, [lost('a', '100 rows before, 9 after')]],
  ['less than a tenth of few rows', { a: 99 }, { a: 1 }, ['warning: a: 99 rows before, 1 after']],
  ['a renamed table', { a: 3 }, { b: 3 }, [intact('1 with 3 rows'), 'note: a is gone, and the new b has 3 rows too']],
  [
    'moved rows',
    { a: 3, b: 0 },
    { a: 0, b: 3 },
    [intact('2 with 3 rows'), 'note: a is empty, and the new b has 3 rows too'],
  ],
  ['an old table with as many rows', { a: 3, b: 3 }, { b: 3 }, [lost('a', '3 rows before, and the table is gone')]],
  ['a new table with other rows', { a: 3 }, { b: 4 }, [lost('a', '3 rows before, and the table is gone')]],
  [
    'one successor for two',
    { a: 3, b: 3 },
    { c: 3 },
    ['note: a is gone, and the new c has 3 rows too', lost('b', '3 rows before, and the table is gone')],
  ],
  [
    'an emptied queue',
    { delayed_jobs: 3 },
    { delayed_jobs: 0 },
    ['warning: delayed_jobs: 3 rows before, 0 after; it seems to be a queue or a cache'],
  ],
  [
    'uncounted jobs',
    { jobs: -1 },
    { jobs: 0 },
    [lost('jobs', 'some rows before, 0 after'), expect.stringContaining('too large')],
  ],
  ['many jobs that were not shrinking', { jobs: 100 }, { jobs: 0 }, [lost('jobs', '100 rows before, 0 after')]],
  ['a shorter queue', { sessions: 3 }, { sessions: 1 }, [intact('1 with 3 rows')]],
  ['a dropped queue', { jobs: 3 }, {}, [lost('jobs', '3 rows before, and the table is gone')]],
  [
    'a large table that is emptied',
    { a: -1 },
    { a: 0 },
    [lost('a', 'some rows before, 0 after'), 'unchecked: too large to count in time, so only checked for rows: a'],
  ],
  ['a table that is counted once', { a: 9 }, { a: -1 }, [sampled]],
  ['a table that is counted only after the release', { a: -1 }, { a: 9 }, [sampled]],
  [
    'a table with an estimate after the release, beside a counted one',
    { a: 90_000, b: 2 },
    { a: -90_000, b: 2 },
    [intact('1 with 2 rows'), sampled],
  ],
  [
    'a renamed large table',
    { a: -1 },
    { b: -1 },
    [
      'warning: a is gone, and the new b has some rows too',
      'unchecked: too large to count in time, so only checked for rows: a',
    ],
  ],
  [
    'tables that were not read',
    { a: null, b: 1, c: 1 },
    { a: 0, b: null, c: 1 },
    [intact('1 with 1 row'), 'unchecked: not read in time: a, b'],
  ],
  ['no table that was read', { a: null }, { a: null }, ['unchecked: not read in time: a']],
  [
    'a name that needs quotes',
    { "o'a b": 1 },
    {},
    [`failed: o'a b: 1 row before, and the table is gone. If that is intended, pass --accept-loss 'o'\\''a b'`],
  ],
])('%s', (_title, before, after, expected) => expect(report([db(before)], [db(after)])).toEqual(expected));

test('a total leaves out uncounted tables, and is an estimate if one part is', () => {
  expect(totalRows([7, -1, null])).toEqual({ rows: 7, isEstimate: false });
  expect(totalRows([7, -20_000])).toEqual({ rows: 20_007, isEstimate: true });
});

test('the second count replaces only what it has reached', () => {
  const silent = db({}, { name: '', problem: 'no answer' });
  expect(latestCounts([db({ a: 9, b: -1, c: -30_000 })], [db({ a: -20_000, b: -20_000, c: -1 })])).toEqual([
    db({ a: 9, b: -20_000, c: -30_000 }),
  ]);
  expect(latestCounts([db({ a: 9, b: 9, c: 9, d: 0, e: 9 })], [db({ a: 0, b: -1, c: null, d: -1 })])).toEqual([
    db({ a: 0, b: 9, c: 9, d: -1 }),
  ]);
  expect(latestCounts([db({ a: null })], [db({ a: -1, b: -1 })])).toEqual([db({ a: -1, b: -1 })]);
  expect(latestCounts([db({ a: 9 })], [silent])).toEqual([db({ a: 9 })]);
  expect(latestCounts([silent], [db({ a: 9 })])).toEqual([db({ a: 9 })]);
  expect(latestCounts([silent], [silent])).toEqual([silent]);
  expect(latestCounts([silent], [db({ a: 9 }), silent])).toEqual([db({ a: 9 }), silent]);
  const others = [db({ a: 1 }, { name: 'other' }), db({ a: 2 }, { place: 'other' })];
  expect(latestCounts([db({ a: 9 }), ...others], [db({ a: null })])).toEqual([db({ a: 9 }), ...others]);
});

test('the accepted loss of a queue says that it is accepted', () => {
  expect(report([db({ queue: 1 })], [db({ queue: 0 })], { accepted: ['queue'] })).toEqual([
    expect.stringContaining('accepted with'),
  ]);
});

test('only the named loss is accepted, and a flag without one causes a note', () => {
  expect(report([db({ a: 1, b: 1 })], [db({})], { accepted: ['a', 'c'] })).toEqual([
    'warning: a: 1 row before, and the table is gone; accepted with --accept-loss a',
    lost('b', '1 row before, and the table is gone'),
    'note: --accept-loss c matches no loss, so you can remove it',
  ]);
});

test('a table that the serving release drains may become empty', () => {
  const draining = drainingTables(
    [db({ mail: 9, a: 1, b: null, c: 5, d: 5, e: 5 })],
    [db({ mail: 8, a: 1, b: 0, c: null, d: -1 })],
  );
  expect(draining).toHaveLength(1);
  expect(report([db({ mail: 9 })], [db({ mail: 0 })], { draining })).toEqual([expect.stringMatching(/^warning/)]);
});

test('a table counts as drained if it has lost its last row', () => {
  expect(drainingTables([db({ mail: 1 })], [db({ mail: 0 })])).toHaveLength(1);
});

test('a database that cannot be read is not checked, and hides no loss in another', () => {
  const before = [db({ a: 1 }), db({ b: 1 }, { name: 'blog' }), db({ c: 1 }, { place: 'other' })];
  const results = (unread: Partial<CountedDatabase>) => report(before, [db({}, { problem: 'no password', ...unread })]);
  expect(results({})).toEqual([
    expect.stringMatching(/^failed: b of blog in db/),
    expect.stringMatching(/^failed: c of shop in other/),
    'unchecked: the tables of shop in db: no password',
  ]);
  expect(results({ name: '' })).toEqual([
    expect.stringMatching(/^failed: c of/),
    'unchecked: the tables of db: no password',
  ]);
  expect(report([db({ a: 1 })], [db({ a: 0 }), db({}, { name: '', problem: 'late' })])[0]).toMatch(/^failed/);
});

test('tables of the same name in other databases are compared apart', () => {
  for (const other of [{ name: 'blog' }, { place: 'other' }])
    expect(report([db({ a: 1 }), db({ a: 1 }, other)], [db({ a: 0 }), db({ a: 1 }, other)])).toEqual([
      expect.stringMatching(/^failed: a of shop in db/),
    ]);
  expect(report([db({}, { problem: 'late' })], [db({ a: 0 })])).toEqual(['unchecked: the tables of shop in db: late']);
});

test('a stack without a database, or with a new one, claims no check', () => {
  expect(report([], [])).toEqual([
    expect.stringMatching(/^unchecked: no .*PostgreSQL, .*MySQL, MariaDB.* or SQLite database was found$/),
  ]);
  expect(report([], [db({ a: 1 })])).toEqual([]);
});

test('output that is cut off leaves tables unread, and never empty', () => {
  const lines = [
    tableLine('S'),
    tableLine('D', 'é'),
    tableLine('E'),
    tableLine('T', 'é', 'a b'),
    tableLine('L', 'é'),
    tableLine('C', 'é', 'a b', 10),
  ];
  const parsed = (count: number, cut = 0) =>
    parseTableCounts(
      'db',
      lines
        .slice(0, count)
        .join('')
        .slice(0, -cut || undefined),
      'late',
    );
  expect([0, 1, 4, 5, 6].map((count) => parsed(count))).toEqual([
    [],
    [db({}, { name: '', problem: 'late' })],
    [db({}, { name: 'é', problem: 'late' })],
    [db({ 'a b': null }, { name: 'é' })],
    [db({ 'a b': 10 }, { name: 'é' })],
  ]);
  expect(parsed(6, 2)).toEqual(parsed(5));
});

test('a line names eight', () => {
  expect([8, 9].map((length) => listed([...'abcdefghi'].slice(0, length)))).toEqual([
    'a, b, c, d, e, f, g, h',
    'a, b, c, d, e, f, g, h and 1 more',
  ]);
});
