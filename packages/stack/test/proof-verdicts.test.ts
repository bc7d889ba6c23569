import { type DataGap, type DataReport, joinedReports, type SavedServer } from '@berth/api/databases';
import { describe, expect, test } from 'vitest';
import { captureFailure } from '../src/copies/copy-filling.ts';
import {
  inventoryLines,
  type Judgement,
  judgeFiles,
  judgeTables,
  missingRecord,
} from '../src/copies/proof-verdicts.ts';

const names = new Map([
  ['c1', 'data'],
  ['c2', 'uploads'],
]);
const db = { claim: 'c1', kind: 'postgresql', service: 'db' };
const shop = { ...db, database: 'shop' };
const server = (more: Partial<SavedServer> = {}): SavedServer => ({
  ...{ service: 'db', kind: 'postgresql', directory: '/data/pg', path: 'pg' },
  databases: [{ name: 'shop', filled: ['orders'], others: ['jobs'] }],
  ...more,
});
const shown = ({ lines, message, phase }: Judgement) => ({
  ...{ phase, message },
  lines: lines.map(({ result, subject, text }) => `${result} ${subject}: ${text}`),
});

test('a backup is not proven unless it has a record of every volume', () => {
  const content = { files: 1, bytes: 1, servers: [] };
  expect(missingRecord({ names, saved: new Map([...names.keys()].map((claim) => [claim, content])) })).toBeUndefined();
  expect(missingRecord({ names, saved: new Map([['c1', content]]) })).toEqual({
    phase: 'Inconclusive',
    message: expect.stringMatching(/^the backup has no record of what uploads contained.*create a new backup/),
  });
});

describe('files', () => {
  const directories = [
    { kind: 'redis', path: '' },
    { kind: 'postgresql', path: 'pg' },
  ];
  function judged({ had = [1_200, 3], has = had, servers = [server()], found = directories, accepted = [] }: Case) {
    const saved = had.map(
      (files, at) => [`c${at + 1}`, { files, bytes: files * 1_024, servers: at ? [] : servers }] as const,
    );
    const volumes = has.map((files, at) => ({ claim: `c${at + 1}`, files, directories: at ? [] : found }));
    return shown(judgeFiles({ accepted, names, saved: new Map(saved), report: joinedReports([{ volumes }]) }));
  }
  type Case = Partial<
    Record<'had' | 'has', number[]> & { servers: SavedServer[]; found: typeof directories; accepted: string[] }
  >;

  test('every volume gets a line, also an empty one', () => {
    expect(judged({ had: [1_200, 0], has: [1_201, 0] })).toEqual({
      phase: 'Passed',
      lines: [
        expect.stringMatching(/^passed data: data has its 1,200 files \(1\.\d+ MiB\)$/),
        'passed data: uploads is empty, as it was in production',
      ],
    });
  });

  test('one missing file fails, unless its volume is accepted', () => {
    const text = expect.stringMatching(
      /^uploads had 3 files \(3.* KiB\), but the restored copy has 2\. To accept that, pass --accept-loss uploads$/,
    );
    expect(judged({ has: [1_200, 2] })).toMatchObject({ phase: 'Failed', message: text });
    expect(judged({ has: [1_200, 2], accepted: ['data'] }).phase).toBe('Failed');
    expect(judged({ has: [1_200, 2], accepted: ['uploads'] })).toMatchObject({
      phase: 'Passed',
      lines: [expect.any(String), expect.stringMatching(/^warning .* has 2; accepted as uploads$/)],
    });
  });

  test.each([
    ['is absent', []],
    ['is of another kind', [{ kind: 'mysql', path: 'pg' }]],
    ['is elsewhere', [{ kind: 'postgresql', path: 'old' }]],
  ])('a data directory that %s fails, before an entry point creates it', (_title, found) => {
    expect(judged({ found })).toMatchObject({
      phase: 'Failed',
      message: 'data lacks the data directory of the database in db. To accept that, pass --accept-loss db',
    });
  });

  test('Redis need not have saved a file yet', () => {
    expect(judged({ servers: [server({ kind: 'redis' })], found: [] }).phase).toBe('Passed');
  });

  test('a backup without any data is not proven, until that is accepted', () => {
    expect(judged({ had: [0, 0], servers: [] })).toMatchObject({
      phase: 'Inconclusive',
      message: expect.stringMatching(
        /^data is empty, and no other volume has data; uploads .* --accept-loss data --accept-loss uploads$/,
      ),
    });
    expect(judged({ had: [0, 0], servers: [], accepted: ['data', 'uploads'] }).phase).toBe('Passed');
  });

  test.each([{ has: [1_200] }, { had: [1_200], has: [1_200, 3] }])(
    'a volume that was not compared has not passed: %j',
    (own) => {
      expect(judged(own)).toMatchObject({
        phase: 'Inconclusive',
        message: 'no node has compared uploads. To go on without that check, pass --accept-loss uploads',
      });
    },
  );
});

describe('tables', () => {
  const tablesOf = (rows: Readonly<Record<string, number>>, place = shop) =>
    Object.entries(rows).map(([table, count]) => ({ ...place, table, rows: count }));
  const intact = {
    servers: [{ service: 'db', place: db }],
    databases: [{ ...shop, tables: 2 }],
    tables: tablesOf({ jobs: 0, orders: 5_000 }),
  };
  const gap = (place: object, more: Partial<DataGap> = {}): DataGap => ({
    ...db,
    ...place,
    cause: 'error',
    problem: 'no',
    ...more,
  });
  function judged(
    found: Partial<DataReport>,
    { servers = [server()], accepted = [] as string[], started = ['web', 'db'] } = {},
  ) {
    const saved = new Map([
      ['c1', { files: 1, bytes: 1, servers }],
      ['unused', { files: 1, bytes: 1, servers: [server({ service: 'other' })] }],
    ]);
    return shown(judgeTables({ accepted, names, saved, report: joinedReports([{ ...intact, ...found }]) }, started));
  }
  const failure = (text: string, name: string) => ({
    phase: 'Failed',
    message: `${text}. To accept that, pass --accept-loss ${name}`,
  });

  test('a table that had no lasting row may be empty, and the largest table comes first', () => {
    expect(judged({ tables: tablesOf({ jobs: 0, orders: 5_000, added: 1 }) })).toEqual({
      phase: 'Passed',
      lines: ['passed data: shop in db has 3 tables and 5,001 rows: orders 5,000, added 1, jobs 0'],
    });
  });

  test.each<readonly [string, string, Partial<DataReport>]>([
    ['orders of shop in db had rows, but has none', 'shop/orders', { tables: tablesOf({ jobs: 1, orders: 0 }) }],
    ['orders of shop in db is missing', 'shop/orders', { tables: tablesOf({ jobs: 1 }) }],
    [
      'jobs of shop in db is missing',
      'shop/jobs',
      { tables: [...tablesOf({ orders: 1 }), ...tablesOf({ jobs: 1 }, { ...db, database: 'b' })] },
    ],
    ['shop in db is missing', 'shop', { databases: [{ ...db, database: 'b', tables: 1 }] }],
    ['the database in db does not run on data', 'db', { servers: [], databases: [], tables: [] }],
    [
      'orders of shop in db is damaged: no',
      'shop/orders',
      { tables: tablesOf({ jobs: 1 }), gaps: [gap({ ...shop, table: 'orders' }, { isDamage: true })] },
    ],
    ['shop in db is damaged: no', 'shop', { databases: [], tables: [], gaps: [gap(shop, { isDamage: true })] }],
    [
      'my app.db in uploads is damaged: no',
      "'my app.db'",
      { gaps: [{ claim: 'c2', kind: 'sqlite', database: 'my app.db', cause: 'error', problem: 'no', isDamage: true }] },
    ],
  ])('%s', (text, name, found) => {
    const result = judged(found);
    expect(result).toMatchObject(failure(text, name));
    expect(result.lines).toContain(`failed data: ${text}`);
    expect(judged(found, { accepted: ['customers', name.replaceAll("'", '')] }).phase).toBe('Passed');
  });

  test('the narrowest name that accepts a loss is shown, and a database with a finding gets no tick', () => {
    const other = { ...db, database: 'blog' };
    const tables = [...tablesOf({ jobs: 1, orders: 0 }), ...tablesOf({ posts: 1 }, other)];
    expect(judged({ tables }, { accepted: ['data', 'orders'] }).lines).toEqual([
      'note data: shop in db has 2 tables and 1 row: jobs 1, orders 0',
      'passed data: blog in db has 1 table and 1 row: posts 1',
      'warning data: orders of shop in db had rows, but has none; accepted as orders',
    ]);
    const gaps = [gap({ claim: 'c2', database: 'x' })];
    expect(judged({ gaps }, { servers: [] }).lines[0]).toMatch(/^note data: shop in db/);
  });

  test.each(['postgresql', 'mysql', 'mongodb'])(
    '%s without any table fails, although production had none either',
    (kind) => {
      const place = { ...db, kind };
      const found = { servers: [{ service: 'db', place }], databases: [{ ...place, database: 'shop', tables: 0 }] };
      const servers = [server({ kind, databases: [{ name: 'shop', filled: [], others: [] }] })];
      const tables = tablesOf({ notes: 1 }, { ...shop, kind: 'sqlite' });
      expect(judged({ ...found, tables }, { servers })).toMatchObject(
        failure(`the database in db has no ${kind === 'mongodb' ? 'collections' : 'tables'}`, 'db'),
      );
    },
  );

  test('Redis may be empty', () => {
    const found = { servers: [{ service: 'db', place: { ...db, kind: 'redis' } }], databases: [], tables: [] };
    expect(judged(found, { servers: [server({ kind: 'redis', databases: [] })] })).toEqual({
      phase: 'Passed',
      lines: [],
    });
  });

  const unread = 'To go on without that check, pass --accept-loss';
  const again = `Prove a new backup from a time when it answers. ${unread}`;
  const blog = { name: 'blog', filled: [], others: [], problem: 'busy' };
  test.each<readonly [string, Partial<DataReport>, Parameters<typeof judged>[1]]>([
    [`reading db has failed: no. ${unread} db`, { databases: [], tables: [], gaps: [gap({})] }, {}],
    [
      'reading orders of shop in db has timed out: no; reading jobs of shop in db has failed: no. To wait longer, pass --timeout',
      { tables: [], gaps: [gap({ ...shop, table: 'orders' }, { cause: 'timeout' }), gap({ ...shop, table: 'jobs' })] },
      {},
    ],
    [`the backup could not record the tables of db: busy. ${again} db`, {}, { servers: [server({ problem: 'busy' })] }],
    [
      `reading x in db has failed: no; the backup could not record the tables of blog in db: busy. ${again} x --accept-loss blog`,
      { gaps: [gap({ database: 'x' })] },
      { servers: [server({ databases: [blog] })] },
    ],
    [
      `the database in db did not run during the backup, so its tables were not recorded. ${again} db`,
      {},
      { servers: [] },
    ],
    [
      `the database in old was not read, because that service does not run in a copy. ${unread} old`,
      {},
      { servers: [server(), server({ service: 'old' })] },
    ],
  ])('not proven: %s', (message, found, options) => {
    const result = judged(found, options);
    expect(result).toMatchObject({ phase: 'Inconclusive', message });
    expect(result.lines.at(-1)).toMatch(/^unchecked /);
    expect(judged(found, { ...options, accepted: ['data'] }).phase).toBe('Passed');
  });

  test('what could not be read hides no loss beside it, and is not blamed', () => {
    const gaps = [gap({ ...shop, table: 'jobs' }, { cause: 'timeout' }), gap({ ...shop, claim: 'c2' })];
    expect(judged({ tables: [], gaps })).toMatchObject(failure('orders of shop in db is missing', 'shop/orders'));
  });

  test('each of two servers is compared with its own record', () => {
    const second = { ...db, service: 'second' };
    const found = {
      servers: [...intact.servers, { service: 'second', place: second }],
      databases: [...intact.databases, { ...second, database: 'blog', tables: 1 }],
      tables: [...intact.tables, ...tablesOf({ posts: 1 }, { ...second, database: 'blog' })],
    };
    expect(judged(found).message).toMatch(/^the database in second did not run during the backup/);
    expect(judged(found, { servers: [server(), server({ service: 'second', databases: [] })] }).phase).toBe('Passed');
  });

  test('a volume that backups leave out is not judged', () => {
    const place = { ...db, claim: 'cache', service: 'scratch' };
    const found = {
      servers: [...intact.servers, { service: 'scratch', place }],
      tables: [...intact.tables, ...tablesOf({ a: 1 }, { ...place, database: 'b' })],
      gaps: [gap(place, { isDamage: true })],
    };
    expect(judged(found)).toEqual(judged({}));
  });

  test('an opened copy lists its tables, and what it could not read', () => {
    const report = joinedReports([{ ...intact, gaps: [gap({ database: 'blog' })] }]);
    expect(inventoryLines(report, names).map(({ result, text }) => `${result}: ${text}`)).toEqual([
      'passed: shop in db has 2 tables and 5,000 rows: orders 5,000, jobs 0',
      'unchecked: reading blog in db has failed: no',
    ]);
  });
});

test('a failed capture names the volume, and remedies for the user of a Compose file', () => {
  const error =
    'folder.berth.dev: node n1: too slow: raise berth.dev/backup-pause-seconds on the pod. To try again, create a new snapshot';
  expect(captureFailure('uploads', error)).toBe(
    'the volume uploads cannot be copied: node n1: too slow: raise berth.dev/backup-pause-seconds in the `annotations` of the services that mount it. If the node was only busy, repeat the command',
  );
});
