// Reads tables into a store. Each table ends with one of three results: its number of rows, an error or a timeout.
import { formatBytes } from '@berth/api';
import type { DataGap, DataPlace, DataReport } from '@berth/api/databases';
import { messageOf } from '@berth/world';
import { ReadTimeout } from './readers/client-run.ts';
import type { Database, DatabaseSource, Table } from './rows/catalog.ts';
import type { Side } from './rows/row-store.ts';
import { onRows, type WorkPlace } from './work-place.ts';

export interface Reading {
  readonly source: DatabaseSource;
  readonly place: DataPlace & { readonly database: string };
  readonly tables: readonly Table[];
  readonly store: string;
  readonly side: Side;
}

export function gapOf(place: DataPlace, error: unknown): DataGap {
  return { ...place, cause: error instanceof ReadTimeout ? 'timeout' : 'error', problem: messageOf(error) };
}

export async function readTables(work: WorkPlace, reading: Reading): Promise<Pick<DataReport, 'gaps' | 'tables'>> {
  const { place, side, source, store } = reading;
  const result = { gaps: [] as DataGap[], tables: [] as DataReport['tables'][number][] };
  let bytes = 0;
  for (let open = reading.tables; open.length > 0;) {
    let failure: unknown = new Error('the client has ended without all rows');
    async function* rows(tables: readonly Table[]): AsyncGenerator<Uint8Array> {
      try {
        for await (const chunk of source.rows(place.database, tables)) {
          bytes += chunk.length;
          work.progress(`reading ${place.database || place.service}: ${formatBytes(bytes)} so far`);
          yield chunk;
        }
      } catch (error) {
        failure = error;
      }
    }
    const counts = await onRows(work, store, 'load', { side, tables: open }, rows(open));
    const complete = counts.filter((count) => count !== null);
    result.tables.push(...complete.map((count, index) => ({ ...place, table: open[index]?.name ?? '', rows: count })));
    // An error within one table says nothing about the next.
    const end = counts.at(-1) === null && !(failure instanceof ReadTimeout) ? counts.length : open.length;
    result.gaps.push(...open.slice(complete.length, end).map(({ name }) => gapOf({ ...place, table: name }, failure)));
    open = open.slice(end);
  }
  return result;
}

/** The databases whose tables are known, and a gap for the rest. `databases` is undefined if none is known. */
export async function readCatalog(
  source: DatabaseSource,
  place: DataPlace,
): Promise<{ readonly databases: readonly Database[] | undefined; readonly gaps: readonly DataGap[] }> {
  try {
    const databases = await source.catalog();
    const gaps = databases.flatMap(({ name, problem }) =>
      problem ? gapOf({ ...place, database: name }, problem) : [],
    );
    return { databases, gaps };
  } catch (error) {
    return { databases: undefined, gaps: [gapOf(place, error)] };
  }
}

/** Reads every value of every table, so that a damaged page shows. */
export async function inventoryOf(
  work: WorkPlace,
  source: DatabaseSource,
  place: DataPlace,
): Promise<readonly Partial<DataReport>[]> {
  const { databases = [], gaps } = await readCatalog(source, place);
  const parts: Partial<DataReport>[] = [{ gaps }];
  for (const { name: database, tables } of databases.filter(({ problem }) => problem === undefined)) {
    const own = { ...place, database };
    parts.push({ databases: [{ ...own, tables: tables.length }] });
    parts.push(await readTables(work, { source, place: own, tables, store: 'counts', side: 'counted' }));
  }
  return parts;
}
