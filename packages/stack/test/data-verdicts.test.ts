import { type DataLoss, type DataReport, joinedReports } from '@berth/api/databases';
import { expect, test } from 'vitest';
import { judgeData } from '../src/copies/data-verdicts.ts';

const names = new Map([
  ['db-data', 'db_data'],
  ['files', 'uploads'],
]);
const shop = { claim: 'db-data', kind: 'postgresql', service: 'db', database: 'shop' };
const orders = { ...shop, table: 'orders' };
const intact = {
  volumes: [
    { claim: 'db-data', files: 0, directories: [] },
    { claim: 'files', files: 1_200, directories: [] },
  ],
  databases: [
    { ...shop, tables: 8 },
    { ...shop, database: 'postgres', tables: 0 },
  ],
};
const loss = (fields: Partial<DataLoss> & Pick<DataLoss, 'claim'>): DataLoss => ({
  change: 'deleted',
  count: 2,
  excused: 0,
  total: 5_000,
  ...fields,
});

const orEntry = (entry: string): string => `, or add \`x-berth-accept: ["${entry}"]\` to the Compose file`;

function judge(found: Partial<DataReport>, losses: readonly string[] = [], locks: readonly string[] = []) {
  const { lines, ...verdict } = judgeData({
    report: joinedReports([intact, found]),
    names,
    accepted: { losses, locks },
  });
  return { ...verdict, lines: lines.map(({ result, text }) => `${result}: ${text}`) };
}

test('every volume gets a line', () => {
  expect(judge({ renames: [{ ...orders, to: 'purchases' }] })).toEqual({
    phase: 'Passed',
    lines: [
      'passed: db_data has lost nothing: 8 tables of db',
      'passed: uploads has lost nothing: 1,200 files',
      'passed: no table was locked for 1 s',
      'note: renamed without a loss: orders of shop in db to purchases',
    ],
  });
});

test('a volume without databases has no locks, and one that no node has compared does not pass', () => {
  const report = joinedReports([{ volumes: [{ claim: 'files', files: 0, directories: [] }] }]);
  const { lines, ...verdict } = judgeData({ report, names, accepted: { losses: [], locks: [] } });
  expect(verdict).toEqual({ phase: 'Inconclusive', message: 'no node has compared db_data' });
  expect(lines).toMatchObject([
    { result: 'unchecked' },
    { result: 'passed', text: 'uploads has lost nothing: 0 files' },
  ]);
});

test('a volume names its databases and its other files', () => {
  const databases = [
    { claim: 'files', kind: 'sqlite', database: 'app.db', tables: 1 },
    { claim: 'files', kind: 'mongodb', service: 'docs', database: 'wiki', tables: 2 },
  ];
  expect(judge({ databases }).lines[1]).toBe(
    'passed: uploads has lost nothing: 1 table of SQLite, 2 collections of docs, 1,200 files',
  );
});

test.each<[DataLoss, string, string]>([
  [loss(orders), 'orders of shop in db: 5,000 rows before, 2 deleted', 'orders'],
  [
    loss({ ...orders, count: 1, change: 'changed' }),
    'orders of shop in db: 5,000 rows before, 1 deleted or changed',
    'orders',
  ],
  [loss({ ...orders, change: 'removed' }), 'orders of shop in db: 5,000 rows before, and the table is gone', 'orders'],
  [
    loss({ ...orders, column: 'a b', change: 'removed' }),
    'orders.a b of shop in db: the column is dropped with 2 values',
    "'orders.a b'",
  ],
  [
    loss({ ...orders, column: 'total', change: 'overwritten' }),
    'orders.total of shop in db: 2 values overwritten',
    'orders.total',
  ],
  [
    loss({ ...orders, successor: 'new' }),
    'orders of shop in db: the new database new has the same tables, but lacks 2 rows',
    'orders',
  ],
  [
    loss({ ...orders, column: 'id', successor: 'new' }),
    'orders.id of shop in db: the new database new has the same tables, but lacks 2 values',
    'orders.id',
  ],
  [
    loss({ ...shop, kind: 'redis', database: '', table: 'db0', change: 'removed' }),
    'db0 in db: 5,000 keys before, 2 deleted',
    'db/db0',
  ],
  [loss({ ...orders, kind: 'mongodb' }), 'orders of shop in db: 5,000 documents before, 2 deleted', 'orders'],
  [
    loss({ claim: 'files', kind: 'sqlite', database: 'app.db', table: 't' }),
    't of app.db in uploads: 5,000 rows before, 2 deleted',
    't',
  ],
  [loss({ claim: 'files', examples: ['a', 'b'] }), 'uploads: 2 files deleted, such as a, b', 'uploads'],
  [
    loss({ claim: 'files', table: 'css', change: 'overwritten', examples: ['css/a'] }),
    'uploads/css: 2 files replaced, such as css/a',
    'uploads/css',
  ],
])('a loss fails until the name in its message accepts it: %#', (each, text, name) => {
  const bare = name.replaceAll("'", '');
  const { lines, ...verdict } = judge({ losses: [each] });
  expect(verdict).toEqual({
    phase: 'Failed',
    message: `${text}. If that is intended, pass --accept-loss ${name}${orEntry(`data-loss:${bare}`)}`,
  });
  expect(lines.filter((line) => line.includes('has lost nothing'))).toHaveLength(1);
  const accepted = judge({ losses: [each] }, [bare]);
  expect([accepted.phase, accepted.lines.slice(2, -1)]).toEqual(['Passed', [`warning: ${text}; accepted as ${bare}`]]);
});

test('an acceptance covers what is inside its name, and nothing else', () => {
  const losses = [loss({ ...orders, column: 'total' })];
  const accepting = (all: readonly DataLoss[], ...tried: readonly string[]) =>
    tried.filter((name) => judge({ losses: all }, [name]).phase === 'Passed');
  const wider = ['shop/orders.total', 'shop/orders', 'orders', 'shop', 'db', 'db_data'];
  expect(accepting(losses, ...wider, 'total', 'orders.id', 'other/orders', 'uploads', 'order')).toEqual(wider);
  expect(accepting([loss(orders)], 'orders.total')).toEqual([]);
  expect(accepting([loss({ claim: 'files', table: 'css' })], 'css', 'uploads/js', 'uploads')).toEqual(['uploads']);
  expect(judge({ losses }, ['orders', 'carts']).lines.filter((line) => line.startsWith('note: the acc'))).toEqual([
    'note: the acceptance of carts matches no loss',
  ]);
});

test('the remedies of an image update need no checkout for a loss', () => {
  const messageOf = (found: Partial<DataReport>) =>
    judgeData({
      report: joinedReports([intact, found]),
      names,
      accepted: { losses: [], locks: [] },
      watchCommand: 'watch',
    }).message;
  expect(messageOf({ losses: [loss(orders)] })).toMatch(
    /repeat "watch" with your settings and --accept-loss orders, and check again$/,
  );
  expect(messageOf({ locks: [{ ...orders, blocks: 'reads', ms: 11_000 }] })).toMatch(
    /pin its digest in the Compose file, and deploy that$/,
  );
});

test('with several databases, the message names the database too', () => {
  const { message } = judge({ losses: [loss(orders)], databases: [{ ...shop, database: 'blog', tables: 1 }] });
  expect(message).toMatch(/--accept-loss shop\/orders,/);
});

test('only a loss that the serving release has excused completely passes', () => {
  const { lines, phase } = judge({ losses: [loss({ ...orders, count: 0, excused: 9 })] }, ['orders']);
  expect([phase, lines[0], ...lines.slice(2)]).toEqual([
    'Passed',
    'passed: db_data has lost nothing: 8 tables of db',
    'note: the serving release deletes the same data in orders of shop in db',
    'passed: no table was locked for 1 s',
    'note: the acceptance of orders matches no loss',
  ]);
  expect(judge({ losses: [loss({ ...orders, count: 0, excused: 9 })] }).phase).toBe('Passed');
  expect(judge({ losses: [loss({ ...orders, count: 1, excused: 9 })] }).phase).toBe('Failed');
});

test('values that the serving release overwrites too are named as not checked', () => {
  const losses = [loss({ ...orders, column: 'seen', change: 'overwritten', count: 0, excused: 9 })];
  expect(judge({ losses }).lines.slice(2, -1)).toEqual([
    'unchecked: the new values of orders.seen of shop in db, which the serving release changes too',
  ]);
});

test('the remedy does not advise an entry that is used up', () => {
  const report = joinedReports([intact, { losses: [loss(orders)] }]);
  const messageOf = (entry: string) =>
    judgeData({ report, names, accepted: { losses: [], locks: [] }, spent: [entry] }).message;
  expect(messageOf('data-loss:orders')).toContain('An earlier release has used the entry data-loss:orders');
  expect(messageOf('data-loss:carts')).toContain(orEntry('data-loss:orders'));
});

test('an error and a timeout are no pass, and each has its remedy', () => {
  const error = { ...orders, cause: 'error', problem: 'invalid page' } as const;
  const timeout = { ...shop, table: 'events', cause: 'timeout', problem: 'no answer for 9 s' } as const;
  expect(judge({ gaps: [error] })).toEqual({
    phase: 'Inconclusive',
    message: `reading orders of shop in db has failed: invalid page. To go on without that comparison, pass --accept-loss orders${orEntry('data-loss:orders')}`,
    lines: [
      'unchecked: a part of db_data was not compared',
      'passed: uploads has lost nothing: 1,200 files',
      'unchecked: reading orders of shop in db has failed: invalid page',
    ],
  });
  expect(judge({ gaps: [error, timeout] }).message).toMatch(
    /events of shop in db has timed out: no answer for 9 s. To wait longer, pass --timeout$/,
  );
  expect(
    judge({ gaps: [{ claim: 'db-data', kind: 'redis', service: 'db', cause: 'error', problem: 'NOAUTH' }] }).message,
  ).toMatch(/^reading db has.*--accept-loss db,/);
  expect(judge({ gaps: [error] }, ['orders'])).toMatchObject({ phase: 'Passed', lines: { length: 3 } });
  expect(judge({ gaps: [timeout], losses: [loss(orders)] }).phase).toBe('Failed');
});

test('the narrowest acceptance is named, and only tables have locks', () => {
  expect(judge({ losses: [loss(orders)] }, ['db', 'orders']).lines).toContainEqual(
    expect.stringMatching(/accepted as orders$/),
  );
  expect(judge({ gaps: [{ ...shop, cause: 'error', problem: 'denied' }] }).message).toContain('--accept-loss shop,');
  const report = joinedReports([{ ...intact, databases: [{ ...shop, kind: 'redis', tables: 1 }] }]);
  const { lines } = judgeData({ report, names, accepted: { losses: [], locks: [] } });
  expect(lines.map(({ subject }) => subject)).toEqual(['data', 'data']);
});

test('a sequence that is set back fails', () => {
  expect(judge({ losses: [loss({ ...orders, column: 'id', change: 'reset', count: 1 })] }).message).toBe(
    `orders.id of shop in db: its sequence is set back, so new rows will get values that exist. If that is intended, pass --accept-loss orders.id${orEntry('data-loss:orders.id')}`,
  );
});

test('a lock of more than ten seconds fails until it is accepted as a lock', () => {
  const lock = (ms: number, blocks: 'reads' | 'writes' = 'reads', table = 'orders') => ({ ...shop, table, blocks, ms });
  const linesOf = (...locks: DataReport['locks']) => judge({ locks }).lines.slice(2);
  expect(linesOf(lock(999))).toEqual(['passed: no table was locked for 1 s']);
  expect(linesOf(lock(1_000, 'writes', 'carts'), lock(10_000), lock(10_000, 'writes'))).toEqual([
    'note: orders of shop in db could not be read or written for 10.0 s',
    'note: carts of shop in db could not be written for 1.0 s',
  ]);
  expect(linesOf(lock(2_000), lock(3_000, 'writes'))).toHaveLength(2);
  expect(linesOf(lock(12_000), lock(12_500, 'writes'))).toEqual([
    expect.stringContaining('read or written for 12.0 s'),
  ]);
  expect(judge({ locks: [lock(10_000), lock(10_100, 'writes')] }).phase).toBe('Failed');
  const locks = [lock(9_900), lock(10_100, 'writes')];
  expect(judge({ locks }, ['orders'])).toMatchObject({
    phase: 'Failed',
    message: `orders of shop in db could not be written for 10.1 s. If that is intended, pass --accept long-lock:orders${orEntry('long-lock:orders')}`,
  });
  expect(judge({ locks }, [], ['orders'])).toMatchObject({
    phase: 'Passed',
    lines: { 2: expect.stringMatching(/^warning.*accepted as orders$/) },
  });
});
