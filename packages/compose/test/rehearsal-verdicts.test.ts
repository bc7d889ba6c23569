import { type CountedDatabase, parseTableCounts, type RefusedConnection, tableLine } from '@berth/api/internal';
import { describe, expect, test } from 'vitest';
import { isBroken, pageLines, pagesOf, workingPages } from '../src/copies/page-checks.ts';
import { drainingTables, latestCounts, listed, type TableComparison, tableLines } from '../src/copies/table-losses.ts';
import {
  type Circumstances,
  controlVerdict,
  refusalLines,
  releaseVerdict,
  uncountedVerdict,
} from '../src/copies/verdicts.ts';
import type { HostAnswer, HostRoute } from '../src/phases/host-verdicts.ts';

type Tables = CountedDatabase['tables'];

const shown = (lines: readonly { result: string; text: string }[]) =>
  lines.map(({ result, text }) => `${result}: ${text}`);

describe('tables', () => {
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
  ) => shown(tableLines({ before, after, draining: [], accepted: [], ...more }));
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
    ['a small estimate afterwards', { a: 900_000 }, { a: -20_000 }, [intact('1 with 900,000 rows'), sampled]],
    [
      'a large table that is counted under only one of its names',
      { a: 900_000 },
      { b: -20_000 },
      ['warning: a is gone, and the new b has many rows too'],
    ],
    [
      'large tables of two sizes',
      { a: 30_000 },
      { b: 20_000 },
      [lost('a', '30,000 rows before, and the table is gone')],
    ],
    [
      'a large table, and a new small one',
      { a: -20_000 },
      { b: 19_999 },
      [lost('a', 'about 20,000 rows before, and the table is gone'), sampled],
    ],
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
    [
      'a table that is counted once',
      { a: 9 },
      { a: -1 },
      [intact('1 with 9 rows'), 'unchecked: too large to count in time, so only checked for rows: a'],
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
      [intact('1 with 2 rows'), 'unchecked: not read in time: a, b'],
    ],
    ['no table that was read', { a: null }, { a: null }, ['unchecked: not read in time: a']],
    [
      'a name that needs quotes',
      { "o'a b": 1 },
      {},
      [`failed: o'a b: 1 row before, and the table is gone. If that is intended, pass --accept-loss 'o'\\''a b'`],
    ],
  ])('%s', (_title, before, after, expected) => expect(report([db(before)], [db(after)])).toEqual(expected));

  test('the second count replaces only what it has reached', () => {
    const silent = db({}, { name: '', problem: 'no answer' });
    expect(latestCounts([db({ a: 9, b: -1, c: -30_000 })], [db({ a: -20_000, b: -20_000, c: -1 })])).toEqual([
      db({ a: 9, b: -20_000, c: -30_000 }),
    ]);
    expect(latestCounts([db({ a: 9, b: 9, c: 9, d: 0, e: 9 })], [db({ a: 0, b: -1, c: null, d: -1 })])).toEqual([
      db({ a: 0, b: 9, c: 9, d: -1 }),
    ]);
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

  test('a database that cannot be read is not checked, and hides no loss in another', () => {
    const before = [db({ a: 1 }), db({ b: 1 }, { name: 'blog' }), db({ c: 1 }, { place: 'other' })];
    const results = (unread: Partial<CountedDatabase>) =>
      report(before, [db({}, { problem: 'no password', ...unread })]);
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
    expect(report([db({}, { problem: 'late' })], [db({ a: 0 })])).toEqual([
      'unchecked: the tables of shop in db: late',
    ]);
  });

  test('a stack without a database, or with a new one, claims no check', () => {
    expect(report([], [])).toEqual(['unchecked: no PostgreSQL, MySQL, MariaDB or SQLite database was found']);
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
});

describe('pages', () => {
  const route = (path: string, more: object = {}) =>
    ({ key: `shop.test${path}`, host: 'shop.test', path, workload: 'web', ...more }) as HostRoute;
  const answer = (path: string, status: number) => ({ route: route(path), path, status, isLoop: false }) as HostAnswer;
  const routes = [route('/')];

  test('a usual page goes to the service of its route, unless that rewrites the path', () => {
    const all = [route('/'), route('/api', { workload: 'api' }), route('/old', { isRewritten: true })];
    const usual = ['/', '/a', '/api/b', '/old/c'].map((path) => ({ host: 'shop.test', path }));
    const pages = pagesOf(all, [...usual, { host: 'gone.test', path: '/a' }]).slice(all.length);
    expect(pages.map(({ key, workload }) => `${key} ${workload}`)).toEqual(['shop.test/a web', 'shop.test/api/b api']);
  });

  test.each<readonly [string, number, number, string]>([
    ['/', 200, 200, 'passed: shop.test/ 200'],
    ['/', 404, 404, 'passed: shop.test/ 404'],
    ['/a', 200, 399, 'passed: shop.test/a 399'],
    ['/a', 500, 200, 'passed: shop.test/a 200'],
    ['/a', 200, 500, 'failed: shop.test/a answers with the status 500; it answered 200 before'],
    ['/', 399, 404, 'failed: shop.test/ answers with the status 404'],
    ['/a', 399, 404, 'warning: shop.test/a answers 404; it answered 399 before'],
    ['/a', 500, 500, 'unchecked: shop.test/a answers with the status 500, and did not work before the release'],
  ])('%s, which gave %i and now gives %i', (path, before, after, expected) => {
    const working = workingPages([answer(path, before)]);
    expect(shown(pageLines([answer(path, after)], working, [...routes, route('/api')]))).toEqual([
      expect.stringContaining(expected),
    ]);
    expect(isBroken(answer(path, after), working, routes)).toBe(expected.startsWith('failed'));
  });

  test('the report names what nothing has answered', () => {
    expect(
      shown(pageLines([answer('/', 200), answer('/b', 200)], { 'shop.test/': 200, 'shop.test/a': 200 }, routes)).slice(
        1,
      ),
    ).toEqual(['unchecked: no service of the new release answers for shop.test/a']);
    expect(shown(pageLines([], {}, []))).toEqual(['unchecked: the stack has no host name, so no page was requested']);
  });
});

describe('the verdict', () => {
  const to = (service: string, host: string, port = 443): RefusedConnection => ({
    service,
    host,
    port,
    protocol: 'TCP',
  });
  const [web, worker, loss] = [
    { service: 'web', text: 'web crashed' },
    { service: 'worker', text: 'worker crashed' },
    { text: 'rows lost' },
  ];
  const api = to('web', 'api.test');
  const database = to('migrate', 'db.test', 5432);
  const outside =
    'Inconclusive: migrate tried to reach db.test:5432, and a database outside the stack cannot be copied';

  test.each<readonly [string, readonly { text: string }[], Partial<Circumstances>, string | undefined]>([
    ['nothing has failed', [], { refused: [api] }, undefined],
    ['a crash', [web], {}, 'Failed: web crashed'],
    [
      'a crash after a new refusal',
      [web],
      { refused: [api, to('web', 'c.test')], refusedInControl: [to('web', 'b.test')] },
      'Inconclusive: web crashed, but web tried to reach api.test:443, which a copy cannot',
    ],
    [
      'a refusal that the control had too',
      [web],
      { refused: [api], refusedInControl: [to('web', 'b.test'), api] },
      'Failed: web crashed',
    ],
    ['a refusal of another service', [web, worker], { refused: [api] }, 'Failed: worker crashed'],
    ['a report to an error tracker', [web], { refused: [to('web', 'o1.ingest.sentry.io')] }, 'Failed: web crashed'],
    [
      'a path that is read-only in the copy',
      [web],
      { readOnlyPaths: new Map([['web', ['/srv/a.db']]]) },
      'Inconclusive: web crashed, but web cannot write to /srv/a.db',
    ],
    [
      'a directory that the release adds',
      [web],
      { readOnlyPaths: new Map([['web', ['/srv/data/a']]]), newDirectories: ['/srv/other', '/srv/data'] },
      'cannot write to /srv/data/a in a copy, because this release is the first to keep it',
    ],
    [
      'a directory that started empty',
      [web],
      { emptyDirectories: new Map([['web', ['/srv/new']]]) },
      'Inconclusive: web crashed, but web may need files in /srv/new',
    ],
    [
      'a path beside a new directory',
      [web],
      { readOnlyPaths: new Map([['web', ['/srv/a']]]), newDirectories: ['/srv/b'] },
      'Add ":ro"',
    ],
    ['a database outside, after a success', [], { refused: [api, database] }, outside],
    ['a database outside, after a crash', [worker], { refused: [database] }, outside],
    ['lost rows, whatever was refused', [loss], { refused: [database] }, 'Failed: rows lost'],
  ])('%s', (_title, failures, circumstances, expected) => {
    const verdict = releaseVerdict(failures, {
      refused: [],
      refusedInControl: [],
      readOnlyPaths: new Map(),
      newDirectories: [],
      emptyDirectories: new Map(),
      ...circumstances,
    });
    expect(verdict && `${verdict.phase}: ${verdict.message}`).toEqual(expected && expect.stringContaining(expected));
  });

  test.each([5433, 6432, 6543, 25060, 3306, 1433, 1521, 27017, 26257])('port %i is that of a database', (port) => {
    expect(controlVerdict('release 1', '', [to('web', 'db.test', port), database]).message).toContain(
      `:${port}, and a database`,
    );
  });

  test('a failed control run names what the application has tried to reach', () => {
    const messages = [[], [api], [database]].map(
      (refused) => controlVerdict('release 1', 'web crashed', refused).message,
    );
    const failure = 'release 1, which serves now, does not run on the copy: web crashed';
    expect(messages).toEqual([
      failure,
      `${failure}. A copy has no network: web tried to reach api.test:443`,
      outside.slice(14),
    ]);
    expect(shown(refusalLines([api, to('web', '192.0.2.1', 0)]))).toEqual(['note: web to api.test:443, 192.0.2.1']);
  });
});

test('a release is not judged if a database that had tables cannot be counted afterwards', () => {
  const before: readonly CountedDatabase[] = [
    { place: 'db', name: 'shop', tables: { orders: 1 } },
    { place: 'cache', name: '', tables: {} },
  ];
  const silent = { place: 'db', name: '', tables: {}, problem: 'the time was over' };
  const after = [{}, { place: 'cache' }, { name: 'shop' }].map((change) => ({ ...silent, ...change }));
  expect(
    [...after, { place: 'db', name: '', tables: {} }].map((each) => uncountedVerdict(before, [each])?.message),
  ).toEqual([
    'the tables of db cannot be counted after the release: the time was over',
    undefined,
    undefined,
    undefined,
  ]);
});
