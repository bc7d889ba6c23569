// Compares the tables of a copy before and after a release.
import { type CountedDatabase, manyRows, shellWord, uncountedRows } from '@berth/api';
import { countedKinds } from '@berth/api/databases';
import type { ReportLine } from '@berth/api/stack';

export interface TableComparison {
  readonly before: readonly CountedDatabase[];
  readonly after: readonly CountedDatabase[];
  /** The keys of the tables that have lost rows while the serving release ran. */
  readonly draining: readonly string[];
  readonly accepted: readonly string[];
}

interface Table {
  readonly key: string;
  readonly name: string;
  readonly database: CountedDatabase;
  readonly rows: number | null;
}

/** Programs empty their queues, sessions and caches by themselves. */
const transientName =
  /(?:^|[._])(?:queue|sessions?|caches?|locks?|outbox)$|(?:^|[._])(?:solid_(?:queue|cache|cable)|oban|pgboss|graphile_worker|river|good_job|django_q|procrastinate)[._]/i;
/** An application can also keep its own records under this name, so only a short table counts as a queue. */
const jobsName = /(?:^|[._])jobs?$/i;
const fewRows = 100;
/** A table of more than a few rows counts as emptied if it keeps less than this part of them. */
const keptPartMin = 0.1;
/** A line names this many tables. */
const namedMax = 8;

const titleOf = ({ name, place }: CountedDatabase): string => (name === '' ? place : `${name} in ${place}`);
const countText = (rows: number): string => `${rows.toLocaleString('en')} ${rows === 1 ? 'row' : 'rows'}`;
const rowsText = (rows: number): string =>
  rows === uncountedRows ? 'some rows' : `${rows < 0 ? 'about ' : ''}${countText(Math.abs(rows))}`;
const isUncounted = (table: Table | undefined): boolean => table !== undefined && (table.rows ?? uncountedRows) < 0;
const line = (result: ReportLine['result'], text: string): ReportLine => ({ subject: 'data', result, text });

function tablesOf(databases: readonly CountedDatabase[]): ReadonlyMap<string, Table> {
  const all = databases.flatMap((database) =>
    Object.entries(database.tables).map(([name, rows]) => {
      const key = JSON.stringify([database.place, database.name, name]);
      return [key, { key, name, database, rows }] as const;
    }),
  );
  return new Map(all);
}

/** An estimate is too rough to show a smaller loss than that of nearly all rows. A new table has none yet. */
function hasFewer(before: number | null, after: number | null | undefined): boolean {
  const [earlier, later] = [before ?? 0, after ?? uncountedRows];
  return later >= 0 && later < (earlier < uncountedRows ? -earlier * keptPartMin : earlier);
}

function mayBeEqual(one: number, other: number): boolean {
  return one === other || (Math.min(one, other) < 0 && Math.min(Math.abs(one), Math.abs(other)) >= manyRows);
}

/** The rows of the tables, or their estimate. */
export function totalRows(counts: readonly (number | null)[]): { readonly rows: number; readonly isEstimate: boolean } {
  const known = counts.map((rows) => rows ?? 0).filter((rows) => rows !== uncountedRows);
  return { rows: known.reduce((sum, rows) => sum + Math.abs(rows), 0), isEstimate: known.some((rows) => rows < 0) };
}

/** The keys of the tables that have fewer rows in the second count. */
export function drainingTables(
  first: readonly CountedDatabase[],
  second: readonly CountedDatabase[],
): readonly string[] {
  const later = tablesOf(second);
  return [...tablesOf(first).values()]
    .filter(({ key, rows }) => hasFewer(rows, later.get(key)?.rows))
    .map(({ key }) => key);
}

/** The names of the tables that had rows and were counted, but could not be counted again. Deleted rows slow a count down. */
export function noLongerCounted(
  before: readonly CountedDatabase[],
  after: readonly CountedDatabase[],
): readonly string[] {
  const later = tablesOf(after);
  return [...tablesOf(before).values()]
    .filter(({ key, rows }) => (rows ?? 0) > 0 && isUncounted(later.get(key)))
    .map(({ name }) => name);
}

/** The state at the second count, which is shorter. The first count supplies what the second has not reached. */
export function latestCounts(
  first: readonly CountedDatabase[],
  second: readonly CountedDatabase[],
): readonly CountedDatabase[] {
  const whole = second.filter(({ problem }) => problem === undefined);
  const keyOf = ({ name, place }: Pick<CountedDatabase, 'name' | 'place'>): string => JSON.stringify([place, name]);
  const earlierOnes = new Map(first.map((each) => [keyOf(each), each]));
  // An entry without a name says that the server has not answered.
  const replaced = new Set(whole.flatMap((each) => [keyOf(each), keyOf({ ...each, name: '' })]));
  const updated = whole.map((database) => {
    const known = new Map(Object.entries(earlierOnes.get(keyOf(database))?.tables ?? {}));
    const tables = Object.entries(database.tables).map(([name, rows]) => {
      const earlier = known.get(name) ?? null;
      const isEarlierBetter = rows === null || (rows < 0 && ![null, 0, uncountedRows].includes(earlier));
      return [name, isEarlierBetter ? earlier : rows] as const;
    });
    return { ...database, tables: Object.fromEntries(tables) };
  });
  const silent = new Set(second.filter((each) => !whole.includes(each)).map(keyOf));
  return [...updated, ...first.filter((each) => silent.has(keyOf(each)) || !replaced.has(keyOf(each)))];
}

export function listed(names: readonly string[], separator = ', '): string {
  const more = names.length > namedMax ? ` and ${names.length - namedMax} more` : '';
  return names.slice(0, namedMax).join(separator) + more;
}

/** A table with rows that becomes empty or disappears fails the release, unless a new table has taken its rows. */
export function tableLines(comparison: TableComparison): readonly ReportLine[] {
  const { accepted, after, before } = comparison;
  const [earlier, later] = [tablesOf(before), tablesOf(after)];
  const unknown = [...before, ...after].filter(({ problem }) => problem !== undefined);
  const isKnown = ({ database }: Table): boolean =>
    !unknown.some(({ name, place }) => place === database.place && (name === '' || name === database.name));
  const compared = [...earlier.values()].filter((each) => later.has(each.key) || isKnown(each));
  const filled = new Set([...later.values()].filter(({ key }) => !earlier.get(key)?.rows));
  const changes = compared.flatMap((table) => changeOf(table, later.get(table.key), filled, comparison) ?? []);
  const late = compared.filter((each) => isUncounted(each) || isUncounted(later.get(each.key)));
  const { skipped = [], sampled = [] } = Object.groupBy(late, ({ key, rows }) =>
    rows === null || later.get(key)?.rows === null ? 'skipped' : 'sampled',
  );
  const names = (tables: readonly Table[]): string => listed(tables.map(({ name }) => name));
  // Only a complete count after the release shows that a table has kept its rows.
  const checked = compared.filter(
    ({ key, rows }) => (rows ?? uncountedRows) !== uncountedRows && !isUncounted(later.get(key)),
  );
  const total = totalRows(checked.map(({ rows }) => rows));
  const count = checked.length;
  const isIntact = count > 0 && changes.every(({ result }) => result === 'note');
  return [
    ...(isIntact
      ? [
          line(
            'passed',
            `no table was emptied or lost: ${count} with ${total.isEstimate ? 'about ' : ''}${countText(total.rows)}`,
          ),
        ]
      : []),
    ...changes,
    ...(sampled.length > 0
      ? [line('unchecked', `too large to count in time, so only checked for rows: ${names(sampled)}`)]
      : []),
    ...(skipped.length > 0 ? [line('unchecked', `not read in time: ${names(skipped)}`)] : []),
    ...[...new Set(unknown.map((each) => `the tables of ${titleOf(each)}: ${each.problem}`))].map((text) =>
      line('unchecked', text),
    ),
    ...(before.length + after.length === 0 ? [line('unchecked', noDatabaseText())] : []),
    ...accepted
      .filter((name) => !changes.some(({ text }) => text.endsWith(acceptedSuffix(name))))
      .map((name) => line('note', `--accept-loss ${name} matches no loss, so you can remove it`)),
  ];
}

const acceptedSuffix = (name: string): string => `; accepted with --accept-loss ${name}`;

/** A table of `filled` that has taken the rows is removed from it, so that it explains only one loss. */
function changeOf(
  { database, key, name, rows }: Table,
  now: Table | undefined,
  filled: Set<Table>,
  { accepted, before, draining }: TableComparison,
): ReportLine | undefined {
  if (rows === null || rows === 0) return undefined;
  const title = before.length > 1 ? `${name} of ${titleOf(database)}` : name;
  const isFew = rows > 0 && rows < fewRows;
  const isTransient = draining.includes(key) || transientName.test(name) || (isFew && jobsName.test(name));
  if (now !== undefined && now.rows !== 0) {
    if (!hasFewer(rows, now.rows) || isTransient) return undefined;
    const text = `${title}: ${rowsText(rows)} before, ${now.rows?.toLocaleString('en')} after`;
    return isFew || (now.rows ?? 0) >= Math.abs(rows) * keptPartMin
      ? line('warning', text)
      : lossLine(text, name, accepted);
  }
  const successor = filled.values().find((each) => mayBeEqual(each.rows ?? 0, rows));
  if (successor !== undefined) {
    filled.delete(successor);
    const result = rows > 0 && successor.rows === rows ? 'note' : 'warning';
    return line(
      result,
      `${title} is ${now ? 'empty' : 'gone'}, and the new ${successor.name} has ${successor.rows === rows ? rowsText(rows) : 'many rows'} too`,
    );
  }
  const loss = `${title}: ${rowsText(rows)} before, ${now ? '0 after' : 'and the table is gone'}`;
  if (isTransient && now !== undefined && !accepted.includes(name))
    return line('warning', `${loss}; it seems to be a queue or a cache`);
  return lossLine(loss, name, accepted);
}

function lossLine(loss: string, name: string, accepted: readonly string[]): ReportLine {
  if (accepted.includes(name)) return line('warning', loss + acceptedSuffix(name));
  return line('failed', `${loss}. If that is intended, pass --accept-loss ${shellWord(name)}`);
}

export function noDatabaseText(): string {
  const products = countedKinds().flatMap(({ title }) => title.split(' or '));
  return `no ${products.join(', ')} or SQLite database was found`;
}
