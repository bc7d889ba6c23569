import { backoffDelay, type Table } from '@berth/api';
import { parseExactJson } from '@berth/api/basics';
import { useEffect, useState } from 'react';
import { type Known, known, loading, mapKnown } from '../model/known.ts';
import { type Column, type Row, rowKey } from '../model/resource-table.ts';
import { ApiError, apiResponse, bodyOf } from './api-request.ts';
import { paused } from './live-objects.ts';
import { type Selection, selectorQuery } from './object-pages.ts';
import { afterFailure } from './read-failure.ts';
import { useViewing } from './viewing.ts';

export interface TableRequest extends Selection {
  /** False for a path that cannot be watched, such as that of one object. It is read again every few seconds. */
  readonly canWatch: boolean;
}

export type ResourceTable = Known<{
  readonly columns: readonly Column[];
  readonly rows: readonly Row[];
  /** False while further pages, or the rows of another time or selector, are loading. */
  readonly isComplete: boolean;
}>;

const accept = 'application/json;as=Table;v=v1;g=meta.k8s.io';
/** The first page is short, so that it is shown at once. */
const pageLengths = { first: 500, later: 2_500 } as const;
/** Changes are shown together. A long table waits longer, because it is sorted again each time. */
const batchMs = { min: 200, perRow: 0.1 } as const;
const pauseMs = { min: 500, poll: 5_000, max: 15_000 } as const;

/**
 * The server's table for a selection, live or at the selected time. With `detail: 'whole'` the rows have the objects.
 * The rows of the same path stay visible while those of another time or selector load.
 */
export function useResourceTable(request: TableRequest | undefined): ResourceTable {
  const { moment } = useViewing();
  const atMs = moment.kind === 'past' ? moment.atMs : undefined;
  const key = JSON.stringify([request, atMs]);
  const [last, setLast] = useState({ key, path: request?.path, table: loading as ResourceTable });
  // biome-ignore lint/correctness/useExhaustiveDependencies: `key` stands for the request and the time.
  useEffect(() => {
    if (request === undefined) return undefined;
    const stop = new AbortController();
    const publish = (table: ResourceTable): void => {
      if (!stop.signal.aborted) setLast({ key, path: request.path, table });
    };
    void new TableFollower(request, atMs, stop.signal, publish).run();
    return () => stop.abort();
  }, [key]);
  if (last.key === key) return last.table;
  // Without rows, the earlier table would claim that there are none.
  const isKept = last.path === request?.path && last.table.state === 'known' && last.table.value.rows.length > 0;
  return isKept ? mapKnown(last.table, (table) => ({ ...table, isComplete: false })) : loading;
}

/** Lists a table and applies its watch. The watch uses `fetch`, because a WebSocket cannot send an Accept header. */
class TableFollower {
  readonly #request: TableRequest;
  readonly #atMs: number | undefined;
  readonly #signal: AbortSignal;
  readonly #publish: (table: ResourceTable) => void;
  #columns: readonly Column[] = [];
  #rows = new Map<string, Row>();
  /** Empty when the table has to be listed. */
  #revision = '';
  #table: ResourceTable = loading;
  #batch: ReturnType<typeof setTimeout> | undefined;

  constructor(
    request: TableRequest,
    atMs: number | undefined,
    signal: AbortSignal,
    publish: (table: ResourceTable) => void,
  ) {
    this.#request = request;
    this.#atMs = atMs;
    this.#signal = signal;
    this.#publish = publish;
  }

  async run(): Promise<void> {
    let failures = 0;
    while (!this.#signal.aborted) {
      let wait: number = pauseMs.poll;
      try {
        if (this.#revision === '') await this.#list();
        if (this.#atMs !== undefined) return;
        failures = 0;
        const watched = this.#request.canWatch && (await this.#watch().catch(() => false));
        if (watched) wait = pauseMs.min;
        // The next list shows the changes, or reports why the watch failed.
        else this.#revision = '';
      } catch (error) {
        this.#revision = '';
        this.#showError(error);
        failures += 1;
        wait = backoffDelay(failures, pauseMs.min, pauseMs.max);
      }
      await paused(wait, this.#signal);
    }
  }

  async #list(): Promise<void> {
    const rows = new Map<string, Row>();
    const at = this.#atMs === undefined ? undefined : new Date(this.#atMs).toISOString();
    // The server's local state can be read without a quorum. The watch delivers what is missing.
    let query: Record<string, string> = { limit: String(pageLengths.first), ...(at ? {} : { resourceVersion: '0' }) };
    for (;;) {
      const response = await this.#open({ ...query, ...(at ? { at } : {}) });
      if (at !== undefined && !response.headers.has('berth-moment'))
        throw new ApiError(410, { message: 'The server of this kind keeps no history.' });
      const table = await bodyOf<Table>(response);
      this.#columns = table.columnDefinitions ?? this.#columns;
      for (const row of this.#rowsOf(table)) rows.set(rowKey(row), row);
      this.#revision = table.metadata.resourceVersion ?? '';
      if (!table.metadata.continue) break;
      query = { limit: String(pageLengths.later), continue: table.metadata.continue };
      if (this.#rows.size === 0 && rows.size > 0)
        this.#publish(known({ columns: this.#columns, rows: [...rows.values()], isComplete: false }));
    }
    this.#rows = rows;
    this.#show();
  }

  /** Resolves when the watch closes, to whether it can be resumed. */
  async #watch(): Promise<boolean> {
    const response = await this.#open({ watch: 'true', allowWatchBookmarks: 'true', resourceVersion: this.#revision });
    const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    for (let chunk = await reader?.read(); chunk?.value !== undefined; chunk = await reader?.read()) {
      const lines = (rest + chunk.value).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) {
        const { object, type } = parseExactJson(line) as { readonly type: string; readonly object: Table };
        if (type === 'ERROR') return false;
        this.#revision = object.metadata.resourceVersion ?? this.#revision;
        if (type !== 'BOOKMARK') this.#apply(type, object);
      }
    }
    return true;
  }

  #apply(type: string, table: Table): void {
    for (const row of this.#rowsOf(table)) {
      if (type === 'DELETED') this.#rows.delete(rowKey(row));
      else this.#rows.set(rowKey(row), row);
    }
    this.#batch ??= setTimeout(() => this.#show(), Math.max(batchMs.min, batchMs.perRow * this.#rows.size));
  }

  #open(query: Readonly<Record<string, string>>): Promise<Response> {
    const form = this.#request.detail === 'whole' ? { includeObject: 'Object' } : { summary: 'true' };
    const parameters = new URLSearchParams({ ...query, ...selectorQuery(this.#request), ...form });
    return apiResponse(`${this.#request.path}?${parameters}`, { accept, signal: this.#signal });
  }

  #rowsOf({ rows }: Table): readonly Row[] {
    const printedMs = this.#atMs ?? Date.now();
    return (rows ?? []).map(({ cells, object }) => ({ cells, object: object as Row['object'], printedMs }));
  }

  #show(
    table: ResourceTable = known({ columns: this.#columns, rows: [...this.#rows.values()], isComplete: true }),
  ): void {
    clearTimeout(this.#batch);
    this.#batch = undefined;
    this.#table = table;
    this.#publish(table);
  }

  #showError(error: unknown): void {
    const isAbsent = error instanceof ApiError && error.code === 404;
    this.#show(
      isAbsent ? known({ columns: this.#columns, rows: [], isComplete: true }) : afterFailure(error, this.#table),
    );
  }
}
