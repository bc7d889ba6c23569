import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  type Database,
  databasePairs,
  readingPlan,
  resetColumns,
  type Table,
} from '../../src/copy-data/rows/catalog.ts';
import { followsRename, plainValue } from '../../src/copy-data/rows/row-differences.ts';
import { RowStore, type Side } from '../../src/copy-data/rows/row-store.ts';
import { changeOf } from '../../src/copy-data/rows/value-changes.ts';

/** By table, a header and rows with spaces between their fields. `*` marks the key, `:` a type, and `-` is null. */
type Tables = Readonly<Record<string, readonly string[]>>;

function tableOf(name: string, header: string, version?: string): Table {
  const columns = header.split(' ').map((text) => {
    const [, own = '', id = own, type = ''] = /^\*?(\w+)(?:#(\d))?(?::(\w+))?$/.exec(text) ?? [];
    return { name: own, id, type, isKey: text.startsWith('*') };
  });
  return {
    name,
    reference: name,
    columns,
    version,
    key: columns.filter(({ isKey }) => isKey).map((each) => each.name),
  };
}

async function* batches(...lines: readonly string[]) {
  yield lines;
}

async function load(store: RowStore, side: Side, tables: Tables) {
  const field = (text: string): string => (text === '-' ? 'NULL' : `v${text}`);
  const rows = Object.values(tables).flatMap(([, ...own]) => [
    'T',
    ...own.map((row) => row.split(' ').map(field).join('\t')),
  ]);
  const definitions = Object.entries(tables).map(([name, [header = '']]) => tableOf(name, header));
  return await store.load(side, definitions, batches(...rows, 'E'));
}

async function compare(before: Tables, after: Tables, ...controls: readonly Tables[]): Promise<readonly string[]> {
  using store = new RowStore(':memory:');
  await load(store, 'after', after);
  await load(store, 'before', before);
  const added = Object.keys(after).filter((name) => !(name in before));
  const renames = store.compare(added, [['shop_unread', 'shop_moved']]);
  for (const control of controls) {
    await load(store, 'control', control);
    store.excuse(Object.keys(before), false);
  }
  const title = ({ column, table }: { column?: string; table?: string }) => (column ? `${table}.${column}` : table);
  return [
    ...store
      .losses()
      .map(
        (each) =>
          `${title(each)} ${each.change} ${each.count}${each.excused ? `+${each.excused}` : ''} of ${each.total}`,
      ),
    ...renames.map((each) => `${title(each)} to ${each.to}`),
  ];
}

describe('with a primary key', () => {
  const t = ['*id a b', '1 x p', '2 y -', '3 z q'];
  test.each<[string, Tables, readonly string[]]>([
    ['new rows, columns and values', { t: ['*id c a b', '4 n n n', '3 n z q', '2 n y n', '1 n x p'] }, []],
    ['a deleted row beside a new one', { t: ['*id a b', '1 x p', '2 y -', '4 z q'] }, ['t deleted 1 of 3']],
    [
      'exchanged and blanked values',
      { t: ['*id a b', '1 y -', '2 x -', '3 z q'] },
      ['t.a overwritten 2 of 3', 't.b overwritten 1 of 3'],
    ],
    ['a dropped column', { t: ['*id a', '1 x', '2 y'] }, ['t deleted 1 of 3', 't.b removed 1 of 3']],
    ['a dropped column beside a new one', { t: ['*id a c', '1 x p', '2 y p', '3 z p'] }, ['t.b removed 2 of 3']],
    ['a renamed column', { t: ['*id a d c', '1 x n p', '2 y n n', '3 z n q'] }, ['t.b to c']],
    [
      'a renamed column whose values have moved',
      { t: ['*id a c', '1 x q', '2 y -', '3 z p'] },
      ['t.b overwritten 2 of 3', 't.b to c'],
    ],
    ['a dropped key', { t: ['a b', 'x p', 'y -', 'z q'] }, ['t.id removed 3 of 3']],
    ['a renamed table', { other: ['*id a b', '1 n n', '2 n n', '3 n n'], u: t }, ['t to u']],
    ['a table that gives way to one of its size', { u: ['*id a b', '1 x p', '2 y -', '3 z n'] }, ['t removed 3 of 3']],
    ['an emptied table beside its copy', { t: ['*id a b'], u: t }, ['t deleted 3 of 3']],
  ])('%s', async (_, after, expected) => {
    expect(await compare({ t }, after)).toEqual(expected);
  });

  test('the whole key identifies a row', async () => {
    expect(await compare({ t: ['*a *b c', '1 1 x', '1 2 y'] }, { t: ['*a *b c', '1 2 y', '1 3 x'] })).toEqual([
      't deleted 1 of 2',
    ]);
    expect(await compare({ t: ['*a *b c', '1 1 x', '1 2 y'] }, { t: ['a c', '1 y', '1 x'] })).toEqual([
      't.b removed 2 of 2',
    ]);
  });

  test('one new table or column explains one that is gone, and an empty one needs none', async () => {
    expect(await compare({ s: t, t, empty: ['id'] }, { u: t, v: ['id'] })).toEqual(['t removed 3 of 3', 's to u']);
    expect(await compare({ t: ['*id none a b', '1 - x x'] }, { t: ['*id c', '1 x'] })).toEqual([
      't.b removed 1 of 1',
      't.a to c',
    ]);
  });

  test('renamed columns with the same values keep their order', async () => {
    const renamed = await compare({ t: ['*id a b', '1 x y', '2 y x'] }, { t: ['*id c d', '1 x y', '2 y x'] });
    expect(renamed).toEqual(['t.a to c', 't.b to d']);
  });

  test('a column or table that stays is not the successor of its twin', async () => {
    expect(await compare({ t: ['*id a#1 b#2', '1 x x'] }, { t: ['*id b#1', '1 x'] })).toEqual(['t.a removed 1 of 1']);
    const twins = { s: t, t };
    expect(await compare(twins, { t })).toEqual(['s removed 3 of 3']);
  });

  test('the serving release excuses only the tables that were read again, each by its own rows', async () => {
    using store = new RowStore(':memory:');
    await load(store, 'before', { r: t, s: t, t });
    store.compare([], []);
    await load(store, 'control', { s: ['*id a b'], t });
    store.excuse(['s', 't'], false);
    expect(store.losses().map(({ count, table }) => `${table} ${count}`)).toEqual(['r 3', 's 0', 't 3']);
  });

  test('the ID of a column shows its rename although rows are gone', async () => {
    expect(await compare({ t: ['*id a#2', '1 x', '2 y'] }, { t: ['*id b#2', '1 x'] })).toEqual([
      't deleted 1 of 2',
      't.a to b',
    ]);
  });

  test('a value that names a renamed table is renamed with it', async () => {
    const before = { types: ['*id model', '1 user', '2 unread', '3 tag', '4 user', '5 '], shop_user: ['*id', '1'] };
    const after = { types: ['*id model', '1 client', '2 moved', '3 client', '4 -', '5 x'], shop_client: ['*id', '1'] };
    expect(await compare(before, after)).toEqual(['types.model overwritten 3 of 5', 'shop_user to shop_client']);
  });

  test('only a new type may write a value in another way', async () => {
    const before = { t: ['*id:int a:short b:text', '1 1.5 1.10'] };
    expect(await compare(before, { t: ['*id:decimal a:long b:text', '1.0 1.500 1.1'] })).toEqual([
      't.b overwritten 1 of 1',
    ]);
  });

  test('a number of four bytes keeps its value in a wider type, but not the reverse', async () => {
    const wide = { t: ['*id a:double b:double', '1 1.100000023841858 2.5', '2 - x'] };
    expect(await compare({ t: ['*id a:real b:float', '1 1.1 2.4', '2 - y'] }, wide)).toEqual([
      't.b overwritten 2 of 2',
    ]);
    expect(await compare({ t: ['*id a:double', '1 1.100000023841858'] }, { t: ['*id a:real', '1 1.1'] })).toHaveLength(
      1,
    );
  });

  test('the serving release excuses the same rows and values, over several rounds', async () => {
    const after = { t: ['*id a b', '3 n n'] };
    const [first, second] = [{ t: ['*id a b', '2 n -', '3 n q'] }, { t: ['*id a b', '1 x p', '3 z q'] }];
    expect(await compare({ t }, after, first)).toEqual([
      't deleted 1+1 of 3',
      't.a overwritten 0+1 of 3',
      't.b overwritten 1 of 3',
    ]);
    expect(await compare({ t }, after, first, second)).toContain('t deleted 0+2 of 3');
    expect(await compare({ t }, after, {})).toEqual([
      't deleted 0+2 of 3',
      't.a overwritten 0+1 of 3',
      't.b overwritten 0+1 of 3',
    ]);
  });
});

describe('a value that the serving release overwrites too', () => {
  const rows = (...values: readonly string[]): Tables => ({
    t: ['*id a', ...values.map((each, at) => `${at} ${each}`)],
  });

  test.each([
    ['100', '103', '101', true],
    ['100', '3', '101', false],
    ['100', '110', '101', true],
    ['100', '111', '101', false],
    ['-1.5', '-2e+0', '-1.6', true],
    ['2020-01-02', '2019-12-31', '2020-01-03', false],
    ['2020-01-02', '2020-02-01', '2020-01-03', true],
    ['running', 'done', 'failed', true],
    ['running', '-', 'failed', false],
    ['running', '', '-', true],
    ['{"cart":[1,2]}', '{}', '{"cart":[1]}', false],
    ['7', 'x', '8', false],
  ])('%s becomes %s, and %s on the baseline; excused: %s', async (before, after, control, isExcused) => {
    expect(await compare(rows(before), rows(after), rows(control))).toEqual([
      `t.a overwritten ${isExcused ? '0+1' : 1} of 1`,
    ]);
  });

  test('does not excuse a dropped column', async () => {
    expect(await compare(rows('1'), { t: ['*id', '0'] }, rows('2'))).toEqual(['t.a removed 1 of 1']);
  });

  test('in another row explains one value that has changed in the same way, over several rounds', async () => {
    const [before, after] = [rows('1', '1', '1', '1', '1', '1'), rows('2', '5', '0', '1', '1', '1')];
    const [one, three] = [rows('1', '1', '1', '2', '1', '1'), rows('1', '1', '1', '2', '2', '2')];
    expect(await compare(before, after, one, one)).toEqual(['t.a overwritten 2+1 of 6']);
    expect(await compare(before, after, one, three)).toEqual(['t.a overwritten 1+2 of 6']);
    expect(await compare(before, after, one, rows('2', '1', '1', '2', '1', '1'))).toEqual(['t.a overwritten 1+2 of 6']);
  });

  test('in another row explains a token of the same length, and no number that has moved much further', async () => {
    const token = (letter: string, length = 16): string => letter.repeat(length);
    const [before, after] = [
      rows('a', 'b', 'c', 'd', 'e', 'f'),
      rows(token('u'), token('v', 17), token('w', 15), 'd', 'e', 'f'),
    ];
    expect(await compare(before, after, rows('a', 'b', 'c', token('x'), token('y'), token('z', 15)))).toEqual([
      't.a overwritten 2+1 of 6',
    ]);
    expect(await compare(rows('5', '5', '5', '5'), rows('4', '-500', '5', '5'), rows('5', '5', '3', '2'))).toEqual([
      't.a overwritten 1+1 of 4',
    ]);
  });

  test('in another row explains a text only if both of its values are the same', async () => {
    const [before, after] = [
      rows('new', 'new', 'void', 'new', 'new', 'new'),
      rows('done', 'lost', 'done', 'new', 'new', 'new'),
    ];
    expect(await compare(before, after, rows('new', 'new', 'void', 'done', 'done', 'done'))).toEqual([
      't.a overwritten 2+1 of 6',
    ]);
  });

  test.each([
    [false, [1, 1, 1]],
    [true, [0, 0, 2]],
  ])('is lost if the one-off services overwrite it alone; excusesScripts: %s', async (excusesScripts, counts) => {
    using directory = mkdtempDisposableSync(join(tmpdir(), 'berth-rows-'));
    const open = () => new RowStore(join(directory.path, 'store'));
    using first = open();
    const renamed = (...values: readonly string[]): Tables => ({ u: rows(...values)['t'] ?? [] });
    await load(first, 'before', rows('1', '1', '1'));
    await load(first, 'after', rows('9', '2', '1'));
    first.compare(
      [],
      [
        ['other', 'moved'],
        ['t', 'u'],
      ],
    );
    using store = open();
    await load(store, 'control', renamed('8', '1', '1'));
    store.attribute(['t']);
    await load(store, 'control', rows('2', '2', '2'));
    store.excuse(['t'], excusesScripts);
    expect(store.losses().map(({ count, excused, scripted }) => [count, scripted, excused])).toEqual([counts]);
  });
});

describe('without a primary key', () => {
  const t = ['a b', '1 x', '1 x', '2 -', '3 y'];
  test.each<[string, readonly string[], readonly string[]]>([
    ['new rows', ['a b', '3 y', '2 -', '1 x', '1 x', '1 x'], []],
    ['a filled null', ['a b', '1 x', '1 x', '2 n', '3 y'], []],
    ['one of two equal rows', ['a b', '1 x', '2 -', '3 y'], ['t changed 1 of 4']],
    ['an overwritten value', ['a b', '1 x', '1 n', '2 -', '3 y'], ['t.b overwritten 1 of 4']],
    ['exchanged values', ['a b', '1 x', '1 y', '2 -', '3 x'], ['t changed 2 of 4']],
    ['a replaced row', ['a b', '1 x', '1 x', '2 -', '4 n'], ['t changed 1 of 4']],
    ['a dropped column', ['a', '1', '1', '2', '3'], ['t.b removed 3 of 4']],
  ])('%s', async (_, after, expected) => {
    expect(await compare({ t }, { t: after })).toEqual(expected);
  });

  test('a row that is gone counts as a row, although a column still has all its values', async () => {
    expect(await compare({ t: ['a b', '1 x', '2 y'] }, { t: ['a b', '2 y'] })).toEqual(['t changed 1 of 2']);
  });

  test('a value that the serving release overwrites too is excused', async () => {
    const [after, control] = ['n', 'm'].map((value) => ({ t: ['a b', '1 x', '1 x', '2 -', `3 ${value}`] }));
    expect(await compare({ t }, after as Tables, control as Tables)).toEqual(['t.b overwritten 0+1 of 4']);
  });

  test('any change of a row by the serving release excuses its loss', async () => {
    const control = { t: ['a b', '1 x', '1 x', '2 -', '3 n'] };
    expect(await compare({ t }, { t: ['a b', '1 x', '1 x'] }, control)).toEqual(['t changed 1+1 of 4']);
  });
});

test.each([
  ['h0f', 'vshort', 'emptied'],
  ['vfourth', 'vx', 'emptied'],
  ['vmath', 'vx', 'replaced'],
  ['vx', 'v1', 'replaced'],
  ['vx', 'v2020-01-01', 'replaced'],
  ['v2020-01-01', 'vnever', 'replaced'],
])('%s to %s is %s', (earlier, later, change) => {
  expect(changeOf(earlier, later)).toBe(change);
});

test('a table counts only if the next marker follows it', async () => {
  using store = new RowStore(':memory:');
  const tables = ['a', 'b', 'c'].map((name) => tableOf(name, 'id'));
  for (const side of ['before', 'counted'] as const)
    expect(await store.load(side, tables, batches('a warning', 'T', 'v1', 'v2', 'T', 'v3'))).toEqual([2, null]);
  expect(await store.load('counted', tables.slice(2), batches('T', 'v1', 'E'))).toEqual([1]);
  store.compare([], []);
  expect(store.losses().map(({ table }) => table)).toEqual(['a']);
  await expect(store.load('after', tables, batches('T', 'v1\tv2'))).rejects.toThrow('has 2 fields, expected 1');
});

test.each([
  ['v10.500', 'v10.5'],
  ['v100', 'v100'],
  ['v100.0', 'v100'],
  ['v2020-01-10 00:00:00+00', 'v2020-01-10'],
  ['v2020-01-10 10:20:30.000000', 'v2020-01-10 10:20:30'],
  ['vversion 1.0', 'vversion 1.0'],
  [null, null],
])('%s is compared as %s after a change of its type', (value, plain) => {
  expect(plainValue(value)).toBe(plain);
});

test.each([
  ['shop_orderitem', 'shop_Line', 'Can add order item', 'Can add line', true],
  ['shop_orderitem', 'shop_line', 'add_orderitem', 'add_line', true],
  ['shop_orderitem', 'shop_line', 'add_orderitem', 'view_line', false],
  ['shop_orderitem', 'shop_line', 'Ada Lovelace', 'adalovelace', false],
  ['old_orders', 'orders', 'old town', 'town', false],
  ['orders', 'orders_v', 'town', 'vtown', false],
])('when %s becomes %s, "%s" may become "%s": %s', (from, to, earlier, later, follows) => {
  expect(followsRename([[from, to]], `v${earlier}`, `v${later}`)).toBe(follows);
});

describe('the catalog decides what is read', () => {
  const database = (name: string, ...tables: readonly Table[]): Database => ({ name, tables });
  const earlier = database('shop', tableOf('t', 'a#1 b#2', 'one'), tableOf('s', 'a', 'two'));
  test.each<[string, Table, string]>([
    ['an added column', tableOf('t', 'a#1 b#2 c#3', 'one'), ' / '],
    ['a rename over another table', tableOf('s', 'a#1 b#2', 'one'), 't / new'],
    ['renames', tableOf('u', 'a#1 c#2', 'one'), ' / '],
    ['a write', tableOf('t', 'a#1 b#2', 'other'), 't / t'],
    ['a dropped column', tableOf('t', 'a#1', 'one'), 't / t'],
    ['a new column under the old name', tableOf('t', 'a#1 c#2 b#3', 'one'), 't / t'],
    ['a column that takes the name of another', tableOf('t', 'b#1', 'one'), 't / t'],
    ['a rename with a write', tableOf('u', 'a#1 b#2', 'other'), 't / u,new'],
  ])('%s', (_, table, expected) => {
    const { changed, wanted } = readingPlan(
      earlier,
      database('shop', table, tableOf('s', 'a', 'two'), tableOf('new', 'a')),
    );
    expect([changed, wanted].map((all) => all.map(({ name }) => name).join()).join(' / ')).toBe(expected);
  });

  test('an untouched table is kept under its new name, and is not read for another', () => {
    const moved = tableOf('u', 'a#1 b#2', 'one');
    expect(readingPlan(earlier, database('shop', moved))).toEqual({
      ...{ changed: [earlier.tables[1]], wanted: [], kept: [[earlier.tables[0], moved]] },
    });
  });

  test('a sequence is reset only if it did not lag before', () => {
    const lagging = (name: string, ...columns: readonly string[]): Table => ({
      ...tableOf(name, 'a b'),
      lagging: columns,
    });
    const [before, after] = [
      database('shop', lagging('s', 'b'), lagging('t', 'a')),
      database('shop', lagging('t', 'a', 'b'), lagging('u', 'a')),
    ];
    expect(resetColumns(before, after)).toEqual([
      { table: 't', column: 'b' },
      { table: 'u', column: 'a' },
    ]);
  });

  test('a table without a version is always read', () => {
    const same = database('shop', tableOf('t', 'a'));
    expect(readingPlan(same, same).changed).toEqual(same.tables);
  });

  test('a database is paired with its name, with its successor, and with a new one that has all its tables', () => {
    const pairs = (...later: readonly Database[]) =>
      databasePairs([database('empty'), earlier], later).map(
        ([one, other]) => `${one.name} ${other.name} ${other.tables.length}`,
      );
    const [part, twin] = [database('part', tableOf('t', 'a')), { ...earlier, name: 'twin' }];
    expect(pairs(earlier, part)).toEqual(['empty empty 0', 'shop shop 2']);
    expect(pairs(part, earlier, twin)).toEqual(['empty empty 0', 'shop shop 2', 'shop twin 2']);
    expect(pairs(part, twin)).toEqual(['empty empty 0', 'shop twin 2']);
    expect(pairs(twin)).toEqual(['empty empty 0', 'shop twin 2']);
    expect(pairs(part)).toEqual(['empty empty 0', 'shop part 1']);
    expect(pairs(database('other', tableOf('x', 'a')))).toEqual(['empty empty 0', 'shop shop 0']);
  });
});
