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
} from './row-differences.ts';

/** `control` is the state in which the serving release has left the data. The rows of `counted` are not kept. */
export type Side = 'before' | 'after' | 'control' | 'counted';
export type TableLoss = Pick<DataLoss, 'change' | 'column' | 'count' | 'excused' | 'total'> & {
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

/** In the table of an entry's losses, this replaces the 1 of a loss that the serving release causes too. */
const excused = 2;
const lossesOf = ({ sql }: StoredTable): string => `${sql}_lost`;
const flagsOf = ({ table }: StoredTable): readonly string[] => table.columns.map((_, index) => `c${index}`);

export class RowStore implements Disposable {
  readonly #store: DatabaseSync;
  readonly #renamed: (readonly [string, string])[] = [];

  constructor(path: string) {
    this.#store = new DatabaseSync(path);
    this.#store.function('plain_value', { deterministic: true }, plainValue);
    this.#store.function('single_value', { deterministic: true }, singleValue);
    this.#store.function('follows_rename', (earlier, later) => Number(followsRename(this.#renamed, earlier, later)));
    this.#store.exec(`pragma journal_mode = off; pragma synchronous = off; pragma temp_store = file;
      pragma cache_size = -32768;
      create table if not exists entries (id integer primary key autoincrement, side, name, definition, rows, outcome)`);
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
    this.#renamed.push(...renamed);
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
      if (own !== undefined && unused.delete(own)) this.#renamed.push([table, own.table.name]);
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

  /** Excuses what these tables have lost on the side `control`. One that is missing there is gone. */
  excuse(names: readonly string[]): void {
    const controls = this.#entries('control');
    for (const entry of this.#entries('before').filter(({ table }) => names.includes(table.name))) {
      const control = controls.find(({ table }) => table.name === entry.table.name);
      const { isKeyed } = markDifferences(this.#store, 'own', entry, control);
      const changes = [
        // Without a key, a deleted row looks like an overwritten one.
        `gone = iif(lost.gone and (own.gone or ${isKeyed ? 0 : 1}), ${excused}, lost.gone)`,
        ...flagsOf(entry).map(
          (each) => `${each} = iif(lost.${each} and (own.gone or own.${each}), ${excused}, lost.${each})`,
        ),
      ];
      this.#store.exec(`update ${lossesOf(entry)} as lost set ${changes} from own where own.id = lost.id`);
    }
    for (const { sql } of controls) this.#store.exec(`drop table ${sql}`);
    this.#store.exec("delete from entries where side = 'control'");
  }

  losses(): readonly TableLoss[] {
    return this.#entries('before').flatMap((entry) => {
      const { outcome, rows: total, table } = entry;
      const sums = (value: number): readonly number[] => {
        const all = ['gone', ...flagsOf(entry)].map((each) => `total(${each} = ${value}) as ${each}`);
        return Object.values(this.#store.prepare(`select ${all} from ${lossesOf(entry)}`).get() ?? {}).map(Number);
      };
      const [counts, excuses] = [sums(1), sums(excused)];
      const parts: readonly Pick<TableLoss, 'change' | 'column'>[] = [
        { change: outcome?.isGone ? 'removed' : outcome?.isKeyed ? 'deleted' : 'changed' },
        ...table.columns.map(({ name }, index) => ({
          change: outcome?.successors[index] === null ? ('removed' as const) : ('overwritten' as const),
          column: name,
        })),
      ];
      return parts
        .map((part, at) => ({ ...part, table: table.name, total, count: counts[at] ?? 0, excused: excuses[at] ?? 0 }))
        .filter((each) => each.count + each.excused > 0);
    });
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
