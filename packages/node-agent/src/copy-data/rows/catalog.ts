// What all kinds of databases have in common for a comparison.

export interface Column {
  readonly name: string;
  /** Stays the same when the column is renamed. It is the name where the database has nothing better. */
  readonly id: string;
  readonly type: string;
}

export interface Table {
  readonly name: string;
  readonly columns: readonly Column[];
  /** The names of the columns of its primary key. */
  readonly key: readonly string[];
  /** Differs from that of every other table, and changes with every write. Absent if the database cannot show that. */
  readonly version?: string | undefined;
  /** How its reader names it in a statement. */
  readonly reference: string;
  /** The columns of unique indexes whose sequence will give a value that is not above all present ones. */
  readonly lagging?: readonly string[];
  /** The names under which its server reports its locks. */
  readonly lockIds?: readonly string[];
}

export interface Database {
  readonly name: string;
  /** The smallest first. */
  readonly tables: readonly Table[];
  /** Why its tables are not known. */
  readonly problem?: string;
}

/** A running server, or clones of SQLite files. */
export interface DatabaseSource {
  catalog(): Promise<readonly Database[]>;
  /**
   * The line `T` begins each table, and `E` follows the last one. A row has a field for each column, with tabs between
   * them: `NULL`, `v` and the value without tabs and line feeds, or `h` and the digest of a long value. Throws at the
   * first table that cannot be read.
   */
  rows(database: string, tables: readonly Table[]): AsyncIterable<Uint8Array>;
}

/** A longer value is replaced with its digest. Every number and time is shorter. */
export const valueLengthMax = 64;

/** The column that has taken the place of `column`, as far as the catalog shows it. */
export function sameColumn({ id, name }: Column, earlier: Table, { columns }: Table): Column | undefined {
  const isNew = (each: Column): boolean => !earlier.columns.some((other) => other.name === each.name);
  return columns.find((each) => each.name === name) ?? columns.find((each) => each.id === id && isNew(each));
}

/** Whether `later` has all values of `earlier` for certain, so that neither needs to be read. */
export function isUntouched(earlier: Table, later: Table): boolean {
  const hasSameFiles = earlier.version !== undefined && earlier.version === later.version;
  return hasSameFiles && earlier.columns.every((column) => sameColumn(column, earlier, later)?.id === column.id);
}

/** The columns whose sequence the release has set back behind their values. */
export function resetColumns(
  earlier: Database,
  later: Database,
): readonly Readonly<Record<'table' | 'column', string>>[] {
  return later.tables.flatMap(({ lagging = [], name: table }) => {
    const known = earlier.tables.find(({ name }) => name === table)?.lagging ?? [];
    return lagging.filter((column) => !known.includes(column)).map((column) => ({ table, column }));
  });
}

export interface ReadingPlan {
  /** The tables of the earlier database that may have lost data. */
  readonly changed: readonly Table[];
  /** The tables of the later database that may have their data. */
  readonly wanted: readonly Table[];
  /** The untouched tables, each with its later form. */
  readonly kept: readonly (readonly [Table, Table])[];
}

/** A table is compared with the one of its name. Only one whose name is gone can have been renamed. */
export function readingPlan(earlier: Database, later: Database): ReadingPlan {
  const byName = new Map(later.tables.map((table) => [table.name, table]));
  const known = new Set(earlier.tables.map(({ name }) => name));
  const added = new Set(later.tables.filter(({ name }) => !known.has(name)));
  const [changed, kept]: [Table[], [Table, Table][]] = [[], []];
  for (const table of earlier.tables) {
    const own = byName.get(table.name) ?? added.values().find((each) => isUntouched(table, each));
    if (own === undefined || !isUntouched(table, own)) changed.push(table);
    else kept.push([table, own]);
    if (own !== undefined) added.delete(own);
  }
  const isAnyGone = changed.some(({ name }) => !byName.has(name));
  return {
    changed,
    kept,
    wanted: [...changed.flatMap(({ name }) => byName.get(name) ?? []), ...(isAnyGone ? added : [])],
  };
}

/**
 * Each earlier database with the later one that must have its data. A new database with all tables of an earlier one
 * must have it too, because the application may have switched to it.
 */
export function databasePairs(
  earlier: readonly Database[],
  later: readonly Database[],
): readonly (readonly [Database, Database])[] {
  const added = new Set(later.filter(({ name }) => !earlier.some((each) => each.name === name)));
  const shared = (one: Database, other: Database): number =>
    one.tables.filter(({ name }) => other.tables.some((each) => each.name === name)).length;
  const take = (database: Database, sharedMin: number): Database | undefined => {
    const [best] = [...added].toSorted((one, other) => shared(database, other) - shared(database, one));
    return best && shared(database, best) >= Math.max(1, sharedMin) && added.delete(best) ? best : undefined;
  };
  const own = earlier.map((database): [Database, Database] => {
    const { name } = database;
    return [database, later.find((each) => each.name === name) ?? take(database, 1) ?? { name, tables: [] }];
  });
  const twins = earlier.flatMap((database): [Database, Database][] => {
    const twin = take(database, database.tables.length);
    return twin === undefined ? [] : [[database, twin]];
  });
  return [...own, ...twins];
}
