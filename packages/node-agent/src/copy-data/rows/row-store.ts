// The rows of one database before and after a release, in an SQLite file, and what the release has lost of them.
import { DatabaseSync } from 'node:sqlite';
import type { DataLoss, DataRename } from '@berth/api/databases';
import type { Table } from './catalog.ts';
import {
  type Differences,
  followsRename,
  markDifferences,
  plainValue,
  type StoredTable,
  singleValue,
  wholeRow,
} from './row-differences.ts';
import { changeOf, distanceOf, kindOf } from './value-changes.ts';

/**
 * `control` is the state in which the serving release, or the one-off services alone, have left the data. The rows of
 * `counted` are not kept.
 */
export type Side = 'before' | 'after' | 'control' | 'counted';
export type TableLoss = Pick<DataLoss, 'change' | 'column' | 'count' | 'excused' | 'scripted' | 'total'> & {
  readonly table: string;
};
export type TableRename = Pick<DataRename, 'column' | 'table' | 'to'>;

interface Outcome extends Differences {
  readonly isGone: boolean;
}

interface Entry extends StoredTable {
  readonly outcome: Outcome | undefined;
}

/** A table counts only after its `end`, which returns the number of its rows. */
interface Loading {
  add(line: string): void;
  end(): number;
}

/**
 * The `state` of a loss in this table begins as `open`. It becomes `scripted` if the one-off services cause it alone,
 * `excused` if the serving release causes it too, and `alike` if that release has caused one of its kind in another row.
 */
const lossesOf = ({ sql }: StoredTable): string => `${sql}_lost`;

/** A number may move this many times as far as the serving release has moved any of its column. */
const distanceFactor = 10;

export class RowStore implements Disposable {
  readonly #store: DatabaseSync;
  readonly #renamed: (readonly [string, string])[];

  constructor(path: string) {
    this.#store = new DatabaseSync(path);
    this.#store.function('plain_value', { deterministic: true }, plainValue);
    this.#store.function('single_value', { deterministic: true }, singleValue);
    this.#store.function('change_of', { deterministic: true }, changeOf);
    this.#store.function('kind_of', { deterministic: true }, kindOf);
    this.#store.function('distance_of', { deterministic: true }, distanceOf);
    this.#store.function('follows_rename', (earlier, later) => Number(followsRename(this.#renamed, earlier, later)));
    this.#store.exec(`pragma journal_mode = off; pragma synchronous = off; pragma temp_store = file;
      pragma cache_size = -32768;
      create table if not exists entries (id integer primary key autoincrement, side, name, definition, rows, outcome);
      create table if not exists renamed (earlier, later)`);
    const renamed = this.#store.prepare('select * from renamed').all();
    this.#renamed = renamed.map(({ earlier, later }) => [String(earlier), String(later)]);
  }

  [Symbol.dispose](): void {
    this.#store.close();
  }

  /**
   * Stores the output of `DatabaseSource.rows`, which arrives in batches of lines. Resolves with the number of rows of each
   * table that is complete, and with null for one that has only begun.
   */
  async load(
    side: Side,
    tables: readonly Table[],
    batches: AsyncIterable<readonly string[]>,
  ): Promise<(number | null)[]> {
    const counts: (number | null)[] = [];
    let loading: Loading | undefined;
    this.#store.exec('begin');
    for await (const lines of batches)
      for (const line of lines) {
        if (line !== 'T' && line !== 'E') {
          loading?.add(line);
          continue;
        }
        if (loading !== undefined) counts[counts.length - 1] = loading.end();
        const next = tables[counts.length];
        loading = next && this.#begin(side, next);
        if (next !== undefined) counts.push(null);
      }
    this.#store.exec('commit');
    return counts;
  }

  /**
   * `added` names the later tables that did not exist before. One that has lost nothing of a gone table is its successor.
   * `renamed` has the earlier and later names of the tables that were not read.
   */
  compare(added: readonly string[], renamed: readonly (readonly [string, string])[]): readonly TableRename[] {
    const later = this.#entries('after');
    const remains = ({ table }: Entry): number => Number(later.some((each) => each.table.name === table.name));
    const goneFirst = this.#entries('before').toSorted((one, other) => remains(one) - remains(other));
    for (const names of renamed) this.#rename(...names);
    const unused = new Set(later.filter(({ table }) => added.includes(table.name)));
    return goneFirst.flatMap((entry) => {
      const { columns, name: table } = entry.table;
      const mark = (other: StoredTable | undefined) => markDifferences(this.#store, lossesOf(entry), entry, other);
      const keepsAll = (other: StoredTable): boolean => {
        if (entry.rows === 0 || other.rows < entry.rows) return false;
        mark(other);
        return this.#store.prepare(`select 1 from ${lossesOf(entry)} limit 1`).get() === undefined;
      };
      const own = later.find((each) => each.table.name === table) ?? unused.values().find(keepsAll);
      if (own !== undefined && unused.delete(own)) this.#rename(table, own.table.name);
      const outcome: Outcome = { ...mark(own), isGone: own === undefined };
      this.#store.prepare("update entries set outcome = ? where 't' || id = ?").run(JSON.stringify(outcome), entry.sql);
      return [
        ...(own !== undefined && own.table.name !== table ? [{ table, to: own.table.name }] : []),
        ...columns.flatMap(({ name: column }, index) => {
          const to = outcome.successors[index] ?? column;
          return to === column ? [] : { table, column, to };
        }),
      ];
    });
  }

  /** Notes that the one-off services cause what these tables have lost on the side `control`. */
  attribute(names: readonly string[]): void {
    this.#withControl(names, (lost) => {
      this.#store.exec(`insert or replace into ${lost} select col, id, change, kind, distance, 'scripted' from own`);
    });
  }

  /** Excuses what these tables have lost on the side `control` in the same way. */
  excuse(names: readonly string[], excusesScripts: boolean): void {
    const open = excusesScripts ? "'open', 'scripted'" : "'open'";
    this.#withControl(names, (lost, { isKeyed }) => {
      const isNear = `lost.distance <= ${distanceFactor} * (select most from reach r where r.col = lost.col and r.change = lost.change)`;
      this.#store.exec(`drop table if exists reach;
        create table reach as select col, change, max(distance) as most from own group by col, change`);
      // Without a key, a deleted row looks like an overwritten one.
      this.#store.exec(`create index own_rows on own (id);
        update ${lost} as lost set state = 'excused' where state in (${open}, 'alike') and exists (
          select 1 from own where own.id = lost.id and (own.col = ${wholeRow}
            or own.col = lost.col and own.change = lost.change and ${isNear}
            or lost.col = ${wholeRow} and ${!isKeyed}))`);
      // A worker may choose other rows in each run. Each value that only it has overwritten explains one of that kind.
      this.#store.exec(`update ${lost} set state = 'alike' where (col, id) in (
        select col, id from (
          select col, id, kind, row_number() over (partition by col, kind order by state <> 'alike', id) as n
          from ${lost} lost where state in (${open}, 'alike') and kind is not null and (state = 'alike' or ${isNear}))
        join (select col, kind, count(*) as spare from own
          where not exists (select 1 from ${lost} l where l.col = own.col and l.id = own.id) group by col, kind)
        using (col, kind) where n <= spare)`);
    });
  }

  losses(): readonly TableLoss[] {
    return this.#entries('before').flatMap((entry) => {
      const { outcome, rows: total, table } = entry;
      const sums = this.#store.prepare(`select col, sum(state in ('open', 'scripted')) as count,
        sum(state = 'scripted') as scripted, sum(state in ('excused', 'alike')) as excused
        from ${lossesOf(entry)} group by col order by col`);
      return sums.all().map(({ col, count, excused, scripted }): TableLoss => {
        const column = table.columns[Number(col)]?.name;
        const ofRows = outcome?.isGone ? 'removed' : outcome?.isKeyed ? 'deleted' : 'changed';
        const ofValues = outcome?.successors[Number(col)] === null ? 'removed' : 'overwritten';
        return {
          ...(column === undefined ? { change: ofRows } : { change: ofValues, column }),
          ...{ table: table.name, total, count: Number(count), scripted: Number(scripted), excused: Number(excused) },
        };
      });
    });
  }

  /** While `use` runs, the table `own` has the losses on the side `control`. A table that is missing there is gone. */
  #withControl(names: readonly string[], use: (lost: string, differences: Differences) => void): void {
    const controls = this.#entries('control');
    const named = (name: string | undefined) => controls.find(({ table }) => table.name === name);
    for (const entry of this.#entries('before').filter(({ table }) => names.includes(table.name))) {
      const { name } = entry.table;
      const control = named(name) ?? named(this.#renamed.find(([earlier]) => earlier === name)?.[1]);
      use(lossesOf(entry), markDifferences(this.#store, 'own', entry, control));
    }
    for (const { sql } of controls) this.#store.exec(`drop table ${sql}`);
    this.#store.exec("delete from entries where side = 'control'");
  }

  #rename(earlier: string, later: string): void {
    this.#renamed.push([earlier, later]);
    this.#store.prepare('insert into renamed values (?, ?)').run(earlier, later);
  }

  #begin(side: Side, table: Table): Loading {
    let rows = 0;
    if (side === 'counted') return { add: () => void rows++, end: () => rows };
    const { lastInsertRowid: id } = this.#store
      .prepare('insert into entries (side, name, definition) values (?, ?, ?)')
      .run(side, table.name, JSON.stringify(table));
    const width = Math.max(1, table.columns.length);
    const columns = Array.from({ length: width }, (_, index) => `c${index}`);
    this.#store.exec(`create table t${id} (${columns})`);
    const insert = this.#store.prepare(`insert into t${id} values (${columns.map(() => "nullif(?, 'NULL')")})`);
    return {
      add(line) {
        const fields = line.split('\t');
        if (fields.length !== width)
          throw new Error(`a row of ${table.name} has ${fields.length} fields, expected ${width}`);
        insert.run(...fields);
        rows += 1;
      },
      end: () => {
        this.#store.prepare('update entries set rows = ? where id = ?').run(rows, id);
        return rows;
      },
    };
  }

  #entries(side: Side): readonly Entry[] {
    const all = this.#store.prepare('select * from entries where side = ? and rows is not null order by id').all(side);
    return all.map(({ definition, id, outcome, rows }) => ({
      sql: `t${id}`,
      table: JSON.parse(String(definition)) as Table,
      rows: Number(rows),
      outcome: outcome === null ? undefined : (JSON.parse(String(outcome)) as Outcome),
    }));
  }
}
