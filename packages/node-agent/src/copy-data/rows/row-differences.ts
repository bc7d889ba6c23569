// Finds the rows and values of a table that a later state lacks. SQLite sorts on the disk, so no table needs to fit into
// the memory.
import type { DatabaseSync } from 'node:sqlite';
import { sameColumn, type Table } from './catalog.ts';

/** A table in the store. Its columns are `c0`, `c1` and so on. */
export interface StoredTable {
  readonly sql: string;
  readonly table: Table;
  readonly rows: number;
}

/** A column, and the later one that has its values. `before` and `after` give the expressions to compare. */
interface ColumnPair {
  readonly index: number;
  readonly laterIndex: number;
  before(alias?: string): string;
  after(alias?: string): string;
}

export interface Differences {
  /** By the index of each earlier column, the name of its successor. */
  readonly successors: readonly (string | null)[];
  readonly isKeyed: boolean;
}

/** A new type can write the same number or time in another way: `1.50` as `1.5000`, or a date with a time of day. */
export function plainValue(value: unknown): string | null {
  if (typeof value !== 'string') return null;
  if (!/^v-?\d+(?:\.\d+|-\d\d-\d\d[ T][\d:.]+(?:\+00)?|:\d\d:\d\d\.\d+)$/.test(value)) return value;
  return value
    .replace(/\+00$/, '')
    .replace(/(\.\d*?)0+$/, '$1')
    .replace(/\.$/, '')
    .replace(/[ T]00:00:00$/, '');
}

/** A number of four bytes has more digits in a wider type, and fewer in a decimal one. */
export function singleValue(value: unknown): string | null {
  const number = Number(String(value).slice(1));
  return Number.isNaN(number) ? plainValue(value) : `v${Math.fround(number)}`;
}

/** The words of a table's name that its other name lacks, without separators. */
function ownWords(name: string, other: string): string {
  const shared = other.toLowerCase().split('_');
  return name
    .toLowerCase()
    .split('_')
    .filter((word) => !shared.includes(word))
    .join('');
}

/** A value that names a table is renamed with it, as Django does with the content type and the permissions of a model. */
export function followsRename(
  renames: readonly (readonly [string, string])[],
  earlier: unknown,
  later: unknown,
): boolean {
  const letters = (value: unknown): string => String(value).toLowerCase().replaceAll(/[ _]/g, '');
  return renames.some(([one, other]) => {
    const [from, to] = [ownWords(one, other), ownWords(other, one)];
    const hasWords = from !== '' && to !== '' && letters(earlier).includes(from);
    return hasWords && letters(earlier).replace(from, () => to) === letters(later);
  });
}

function pairOf(before: StoredTable, index: number, after: StoredTable, laterIndex: number): ColumnPair {
  const { type = '' } = before.table.columns[index] ?? {};
  const isSameType = type === after.table.columns[laterIndex]?.type;
  const conversion = /^(?:real$|float)/.test(type) ? 'single_value' : 'plain_value';
  const expression =
    (at: number) =>
    (alias = ''): string =>
      isSameType ? `${alias}c${at}` : `${conversion}(${alias}c${at})`;
  return { index, laterIndex, before: expression(index), after: expression(laterIndex) };
}

/** Selects the rows of `before` whose values in these columns occur less often in `after`. */
function missingRows(before: StoredTable, after: StoredTable, pairs: readonly ColumnPair[], filter = '1'): string {
  const list = (texts: readonly string[]): string => ['0 + 0', ...texts].join();
  const [own, later] = [list(pairs.map((each) => each.before())), list(pairs.map((each) => each.after()))];
  const named = (side: 'before' | 'after'): string => list(pairs.map((each, at) => `${each[side]()} as v${at}`));
  const matches = ['1', ...pairs.map((_, at) => `a.v${at} is b.v${at}`)].join(' and ');
  return `select b.id
    from (select rowid as id, row_number() over (partition by ${own} order by rowid) as n, ${named('before')}
      from ${before.sql} where ${filter}) b
    left join (select count(*) as n, ${named('after')} from ${after.sql} group by ${later}) a on ${matches}
    where b.n > ifnull(a.n, 0)`;
}

const isEmpty = (store: DatabaseSync, query: string): boolean => store.prepare(`${query} limit 1`).get() === undefined;

/** A column whose name is gone was renamed if a new column has all its values. */
function columnPairs(store: DatabaseSync, before: StoredTable, after: StoredTable): readonly ColumnPair[] {
  const [earlier, later] = [before.table, after.table];
  const named = earlier.columns.map((column) => sameColumn(column, earlier, later));
  const unused = new Set(later.columns.flatMap((column, index) => (named.includes(column) ? [] : index)));
  return named.flatMap((column, index) => {
    if (column !== undefined) return pairOf(before, index, after, later.columns.indexOf(column));
    const hasValues = `c${index} is not null`;
    if (isEmpty(store, `select 1 from ${before.sql} where ${hasValues}`)) return [];
    const found = [...unused]
      .toSorted((one, other) => Math.abs(one - index) - Math.abs(other - index))
      .map((laterIndex) => pairOf(before, index, after, laterIndex))
      .find((pair) => isEmpty(store, missingRows(before, after, [pair], hasValues)));
    if (found !== undefined) unused.delete(found.laterIndex);
    return found ?? [];
  });
}

/** The `from` clause, the condition for a row that is gone, and the condition and the result for a value that differs. */
interface Matching {
  readonly from: string;
  readonly gone: string;
  differs(pair: ColumnPair): string;
  /** The expression of the later value. Without a key, it is not known. */
  later?(pair: ColumnPair): string;
}

function byKey(store: DatabaseSync, before: StoredTable, after: StoredTable, key: readonly ColumnPair[]): Matching {
  store.exec(
    `drop index if exists later_key; create index later_key on ${after.sql} (${key.map((each) => each.after())})`,
  );
  const matches = key.map((each) => `${each.after('a.')} is ${each.before('b.')}`).join(' and ');
  return {
    from: `${before.sql} b left join ${after.sql} a on ${matches}`,
    gone: 'a.rowid is null',
    later: (pair) => pair.after('a.'),
    differs(pair) {
      const [earlier, later] = [pair.before('b.'), pair.after('a.')];
      return `a.rowid is not null and ${earlier} is not ${later} and not follows_rename(${earlier}, ${later})`;
    },
  };
}

/** Without a primary key, the columns that have kept all their values identify a row. */
function byValues(
  store: DatabaseSync,
  before: StoredTable,
  after: StoredTable,
  pairs: readonly ColumnPair[],
): Matching {
  const missing = (columns: readonly ColumnPair[]): string => missingRows(before, after, columns);
  const from = `${before.sql} b`;
  const mayBeOverwritten = after.rows >= before.rows && pairs.length > 1;
  if (mayBeOverwritten && isEmpty(store, missing(pairs))) return { from, gone: '0', differs: () => '0' };
  const intact = mayBeOverwritten ? pairs.filter((pair) => isEmpty(store, missing([pair]))) : [];
  const key = intact.length > 0 ? intact : pairs;
  return {
    from,
    gone: `b.rowid in (${missing(key)})`,
    differs: (pair) => (key.includes(pair) ? '0' : `b.rowid in (${missing([...key, pair])})`),
  };
}

/** In a table of losses, this stands in the place of a column's index if the whole row is missing. */
export const wholeRow = -1;

/**
 * Creates the table `name` with a row for each loss: the `id` of the row in `before`, the index `col` of the column,
 * and the `change`, `kind` and `distance` of `value-changes.ts`. A null that has got a value is no loss.
 */
export function markDifferences(
  store: DatabaseSync,
  name: string,
  before: StoredTable,
  after: StoredTable | undefined,
): Differences {
  const { columns, key: keyNames } = before.table;
  const pairs = after === undefined ? [] : columnPairs(store, before, after);
  const pairAt = (index: number): ColumnPair | undefined => pairs.find((each) => each.index === index);
  const key = pairs.filter(({ index }) => keyNames.includes(columns[index]?.name ?? ''));
  const isKeyed = key.length > 0 && key.length === keyNames.length;
  const { differs, from, gone, later }: Matching =
    after === undefined
      ? { from: `${before.sql} b`, gone: '1', differs: () => '0' }
      : isKeyed
        ? byKey(store, before, after, key)
        : byValues(store, before, after, pairs);
  const lost = columns.map((_, index) => {
    const pair = pairAt(index);
    const values = pair && later && `json_array(${pair.before('b.')}, ${later(pair)})`;
    const isLost = `b.c${index} is not null and ${pair === undefined ? 1 : differs(pair)}`;
    return `iif(${isLost}, ${values ?? "'[]'"}, null)`;
  });
  const flags = columns.map((_, index) => `c${index}`);
  // The limit keeps SQLite from evaluating each condition twice.
  store.exec(`drop table if exists changed; create table changed (${['id', 'gone', ...flags]});
    insert into changed with compared (${['id', 'gone', ...flags]})
      as (select ${['b.rowid', gone, ...lost]} from ${from} limit -1 offset 0)
    select * from compared where gone or 1 in (${flags.map((each) => `${each} is not null`)});
    drop table if exists ${name};
    create table ${name} (col, id, change, kind, distance default 0, state default 'open', primary key (col, id)) without rowid;
    insert or ignore into ${name} (col, id) select ${wholeRow}, id from changed where gone`);
  const counts = store.prepare(`select ${[0, ...flags.map((each) => `count(${each})`)]} from changed where not gone`);
  counts.setReturnArrays(true);
  for (const [index, count] of Object.values(counts.get() ?? [])
    .slice(1)
    .entries()) {
    if (count === 0) continue;
    const of = (rule: string): string => `${rule}(c${index} ->> 0, c${index} ->> 1)`;
    const known = later === undefined ? "'unknown', null, 0" : ['change_of', 'kind_of', 'distance_of'].map(of);
    store.exec(`insert or ignore into ${name} (col, id, change, kind, distance)
      select ${index}, id, ${pairAt(index) === undefined ? "'dropped', null, 0" : known}
      from changed where c${index} is not null and not gone`);
  }
  const successors = columns.map((_, index) => after?.table.columns[pairAt(index)?.laterIndex ?? -1]?.name ?? null);
  return { successors, isKeyed };
}
