// Compares the databases of one server, or the SQLite files of one volume. It reads only the tables that have changed.
import { randomUUID } from 'node:crypto';
import type { DataGap, DataLoss, DataPlace, DataRename, DataReport } from '@berth/api/databases';
import {
  type Database,
  type DatabaseSource,
  databasePairs,
  isUntouched,
  readingPlan,
  resetColumns,
  sameColumn,
  type Table,
} from './rows/catalog.ts';
import type { TableLoss } from './rows/row-store.ts';
import { gapOf, readCatalog, readTables } from './table-reading.ts';
import { onRows, type WorkPlace } from './work-place.ts';

/** An earlier database with changed tables, and a later one that must have their data. */
interface Pair {
  readonly place: DataPlace & { readonly database: string };
  readonly laterName: string;
  /** The later one, if the earlier one still exists beside it. */
  readonly successor: string | undefined;
  readonly store: string;
  readonly changed: readonly string[];
  readonly added: readonly string[];
  /** The changed tables as the baseline had them when they were last read. */
  seen: readonly Table[];
  losses: readonly TableLoss[];
}

const namesOf = (tables: readonly Table[]): readonly string[] => tables.map(({ name }) => name);

/** Call `readAfter`, `readBefore`, optionally `readScripts`, and any number of `readControl`, in this order. */
export class DatabaseComparison {
  readonly #place: DataPlace;
  readonly #marked: readonly Database[];
  readonly #pairs: Pair[] = [];
  readonly #renames: DataRename[] = [];
  readonly #gaps: DataGap[] = [];
  readonly #resets: DataLoss[] = [];

  /** `marked` is the catalog from before the release. */
  constructor(place: DataPlace, marked: readonly Database[]) {
    this.#place = place;
    this.#marked = marked;
  }

  get hasChanges(): boolean {
    return this.#pairs.length > 0;
  }

  /** The names of the databases with losses that nothing has excused. */
  get losingDatabases(): readonly string[] {
    return [...new Set(this.#pairs.filter((pair) => openTables(pair).length > 0).map(({ place }) => place.database))];
  }

  report(): Partial<DataReport> {
    return {
      databases: this.#marked.map(({ name, tables }) => ({ ...this.#place, database: name, tables: tables.length })),
      losses: this.#resets.concat(
        this.#pairs.flatMap(({ losses, place, successor }) =>
          losses.map((loss) => ({ ...place, ...loss, ...(successor !== undefined && { successor }) })),
        ),
      ),
      renames: this.#renames,
      gaps: this.#gaps,
    };
  }

  /** Records that a step could not run. */
  miss(problem: unknown): void {
    this.#gaps.push(gapOf(this.#place, problem));
  }

  async readAfter(work: WorkPlace, source: DatabaseSource): Promise<void> {
    const later = await this.#catalog(source);
    for (const [before, after] of later === undefined ? [] : databasePairs(this.#marked, later)) {
      if (before.problem !== undefined || after.problem !== undefined) continue;
      const place = { ...this.#place, database: before.name };
      const isTwin = after.name !== before.name && later?.some(({ name }) => name === before.name);
      if (after.name !== before.name && !isTwin) this.#renames.push({ ...place, to: after.name });
      const reset = { ...place, database: after.name, change: 'reset', count: 1, excused: 0, total: 1 } as const;
      this.#resets.push(...resetColumns(before, after).map((each) => ({ ...reset, ...each })));
      const { changed, kept, wanted } = readingPlan(before, after);
      this.#renames.push(...kept.flatMap(([one, other]) => renamesOf(place, one, other)));
      const store = randomUUID();
      const reading = {
        source,
        place: { ...place, database: after.name },
        tables: wanted,
        store,
        side: 'after',
      } as const;
      const { gaps } = await readTables(work, reading);
      this.#gaps.push(...gaps);
      const names = namesOf(changed).filter((name) => !gaps.some(({ table }) => table === name));
      const added = namesOf(wanted).filter((name) => !names.includes(name));
      const successor = isTwin ? after.name : undefined;
      const pair = { place, laterName: after.name, successor, store, changed: names, added };
      if (names.length > 0) this.#pairs.push({ ...pair, seen: [], losses: [] });
    }
  }

  /** `source` has the data as it was captured. A table that it lacks was created in the copy. */
  async readBefore(work: WorkPlace, source: DatabaseSource): Promise<void> {
    const earlier = (await this.#catalog(source)) ?? [];
    for (const pair of this.#pairs) {
      const { added, changed, place, store } = pair;
      const all = earlier.find(({ name }) => name === place.database)?.tables ?? [];
      pair.seen = all.filter(({ name }) => changed.includes(name));
      this.#gaps.push(...(await readTables(work, { source, place, tables: pair.seen, store, side: 'before' })).gaps);
      const renamed = this.#renames.flatMap(({ column, table, to }) =>
        table && !column ? [[table, to] as const] : [],
      );
      work.progress(`comparing the rows of ${place.database || place.service}`);
      const { losses, renames } = await onRows(work, store, 'compare', { added, renamed });
      pair.losses = losses;
      this.#renames.push(...renames.map((each) => ({ ...place, ...each })));
    }
  }

  /** `source` has the captured data after the one-off services have run on it alone. */
  async readScripts(work: WorkPlace, source: DatabaseSource): Promise<void> {
    const later = await this.#catalog(source);
    if (later === undefined) return;
    for (const pair of this.#pairs) {
      const { added, laterName, place, store, successor } = pair;
      const named = (name: string) => later.find((each) => each.name === name);
      // A service may be the one that creates the later database.
      if (successor !== undefined && named(successor) === undefined) continue;
      const { name: database = '', problem, tables: all = [] } = named(laterName) ?? named(place.database) ?? {};
      const open = openTables(pair);
      if (problem !== undefined || open.length === 0) continue;
      const tables = all.filter(({ name }) => open.includes(name) || added.includes(name));
      const { gaps } = await readTables(work, {
        source,
        place: { ...place, database },
        tables,
        store,
        side: 'control',
      });
      this.#gaps.push(...gaps);
      const names = open.filter((name) => !gaps.some(({ table }) => table === name));
      pair.losses = await onRows(work, store, 'attribute', { names });
    }
  }

  /** `source` has the captured data after the serving release has run on it. What cannot be read excuses nothing. */
  async readControl(work: WorkPlace, source: DatabaseSource, excusesScripts: boolean): Promise<void> {
    const { databases } = await readCatalog(source, this.#place);
    for (const pair of this.#pairs) {
      const { place, seen, store } = pair;
      const { problem, tables: all = [] } = databases?.find(({ name }) => name === place.database) ?? {};
      if (databases === undefined || problem !== undefined) continue;
      const isAsSeen = (name: string): boolean =>
        seen.some((one) => one.name === name && all.some((other) => other.name === name && isUntouched(one, other)));
      const open = openTables(pair).filter((name) => !isAsSeen(name));
      if (open.length === 0) continue;
      const tables = all.filter(({ name }) => open.includes(name));
      const { gaps } = await readTables(work, { source, place, tables, store, side: 'control' });
      const names = open.filter((name) => !gaps.some(({ table }) => table === name));
      pair.losses = await onRows(work, store, 'excuse', { names, excusesScripts });
      pair.seen = seen.map((one) => tables.find(({ name }) => name === one.name && names.includes(name)) ?? one);
    }
  }

  async #catalog(source: DatabaseSource): Promise<readonly Database[] | undefined> {
    const { databases, gaps } = await readCatalog(source, this.#place);
    this.#gaps.push(...gaps);
    return databases;
  }
}

function openTables({ losses }: Pair): readonly string[] {
  return [...new Set(losses.filter(({ count }) => count > 0).map(({ table }) => table))];
}

function renamesOf(place: DataPlace, earlier: Table, later: Table): readonly DataRename[] {
  const columns = earlier.columns.flatMap((column) => {
    const to = sameColumn(column, earlier, later)?.name ?? column.name;
    return to === column.name ? [] : { ...place, table: earlier.name, column: column.name, to };
  });
  return [...(earlier.name === later.name ? [] : [{ ...place, table: earlier.name, to: later.name }]), ...columns];
}
