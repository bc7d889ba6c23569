import { type CountedDatabase, uncountedRows } from '@berth/api';
import { expect, test } from 'vitest';
import { captureFailure } from '../src/copies/copy-filling.ts';
import { dataVerdict, firstCounts, inventoryLines, proofLines } from '../src/copies/proof-verdicts.ts';

const database = (tables: CountedDatabase['tables'], more: Partial<CountedDatabase> = {}): CountedDatabase => ({
  place: 'db',
  name: 'shop',
  tables,
  ...more,
});
const texts = (lines: readonly { readonly result: string; readonly text: string }[]) =>
  lines.map(({ result, text }) => `${result}: ${text}`);

function judged(
  now: readonly CountedDatabase[],
  earlier?: readonly CountedDatabase[],
  accepted: readonly string[] = [],
) {
  const lines = proofLines(now, earlier && { time: 'Monday', tables: earlier }, accepted);
  return { lines: texts(lines), verdict: dataVerdict(now, lines) };
}

test('the report has the tables of each database, the largest first', () => {
  const counted = [
    database({ small: 1, large: 2_000, medium: 30 }),
    database({ few: 1, huge: uncountedRows, late: null }, { name: '', place: 'volume files' }),
    database({ only: 1 }),
    database({ estimated: -30_000 }),
    database({}, { name: 'postgres' }),
    database({}, { problem: 'access denied' }),
  ];
  expect(texts(inventoryLines(counted))).toEqual([
    'passed: shop in db has 3 tables and 2,031 rows: large 2,000, medium 30, small 1',
    'passed: volume files has 3 tables and at least 1 row: huge (not counted), late (not counted), few 1',
    'passed: shop in db has 1 table and 1 row: only 1',
    'passed: shop in db has 1 table and about 30,000 rows: estimated about 30,000',
    'unchecked: the tables of shop in db: access denied',
  ]);
});

test('a server fails only if none of its databases has a table', () => {
  const empty = database({}, { name: 'postgres' });
  expect(judged([empty, database({ orders: 0 })]).verdict).toBeUndefined();
  expect(judged([empty, database({ orders: 1 }, { place: 'blog' })]).verdict).toEqual({
    phase: 'Failed',
    message: 'the database in db has no tables',
  });
});

test('a table that has lost its rows since the last proof fails, unless that is accepted', () => {
  const [now, earlier] = [[database({ orders: 0, users: 3 })], [database({ orders: 5, users: 3 })]];
  expect(judged(now, earlier).verdict?.message).toMatch(/^since the backup of Monday, orders: 5 rows before, 0 after/);
  expect(judged(now, earlier, ['orders']).verdict).toBeUndefined();
  expect(judged([], earlier).verdict?.phase).toBe('Failed');
});

test('the report says what could not be compared, and an unreadable database proves nothing', () => {
  const same = [database({ orders: 5 })];
  expect(judged(same).lines.slice(1)).toEqual([
    'unchecked: no earlier backup has been proven, so lost rows cannot be noticed yet',
  ]);
  expect(judged(same, same).lines.slice(1)).toEqual([
    'passed: since the backup of Monday, no table was emptied or lost: 1 with 5 rows',
  ]);
  for (const earlier of [undefined, []])
    expect(judged([], earlier)).toEqual({
      lines: [expect.stringMatching(/^unchecked: no .*PostgreSQL, .*MySQL, MariaDB.* or SQLite database was found$/)],
      verdict: undefined,
    });
  expect(judged([...same, database({}, { place: 'blog', name: '', problem: 'access denied' })], same).verdict).toEqual({
    phase: 'Inconclusive',
    message: 'the tables of blog cannot be read: access denied',
  });
});

test('tables that the application creates at its start do not count', () => {
  const [first, other] = [[database({}), database({}, { place: 'blog' })], database({ posts: 1 }, { place: 'wiki' })];
  const newFile = database({ sessions: 0 }, { place: 'volume uploads' });
  expect(firstCounts(first, [database({ migrations: 9 }), newFile, other])).toEqual([...first, other]);
});

test('a failed capture names the volume, and remedies for the user of a Compose file', () => {
  const error =
    'folder.berth.dev: node n1: too slow: raise berth.dev/backup-pause-seconds on the pod. To try again, create a new snapshot';
  expect(captureFailure('uploads', error)).toBe(
    'the volume uploads cannot be copied: node n1: too slow: raise berth.dev/backup-pause-seconds in the `annotations` of the services that mount it. If the node was only busy, repeat the command',
  );
});
