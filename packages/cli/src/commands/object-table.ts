import type { ResourceInfo } from '@berth/client';
import { cellText } from '../terminal/plain-text.ts';

/** The server's human-readable rendering of objects: `meta.k8s.io/v1 Table`. */
export interface ObjectTable {
  /** Null in all watch events except the first. */
  readonly columnDefinitions: readonly { readonly name: string; readonly priority: number }[] | null;
  readonly rows: readonly {
    readonly cells: readonly unknown[];
    readonly object: { readonly metadata: { readonly name: string; readonly namespace?: string } };
  }[];
  readonly metadata: { readonly resourceVersion?: string };
}

export const tableMediaType = 'application/json;as=Table;v=v1;g=meta.k8s.io';

/** Which part of a table is printed. */
export interface TableView {
  /** Also columns of lower priority. */
  readonly wide: boolean;
  readonly withNamespace: boolean;
}

/** The columns that a view shows, by their index. */
export function visibleColumns(table: ObjectTable, view: TableView): readonly number[] {
  const columns = table.columnDefinitions ?? [];
  return [...columns.keys()].filter((index) => view.wide || columns[index]?.priority === 0);
}

export function headOf(table: ObjectTable, view: TableView): readonly string[] {
  const columns = table.columnDefinitions ?? [];
  const names = visibleColumns(table, view).map((index) => columns[index]?.name.toUpperCase() ?? '');
  return view.withNamespace ? ['NAMESPACE', ...names] : names;
}

export function bodyOf(
  table: ObjectTable,
  view: TableView,
  columns: readonly number[],
): readonly (readonly string[])[] {
  return table.rows.map((row) => {
    const cells = columns.map((index) => cellText(String(row.cells[index] ?? '<none>')));
    return view.withNamespace ? [row.object.metadata.namespace ?? '', ...cells] : cells;
  });
}

/** Prefixes names with their type (`pod/`), for output with tables of several resources. */
export function withTypes(
  rows: readonly (readonly string[])[],
  head: readonly string[],
  qualified: string,
): readonly (readonly string[])[] {
  return rows.map((row) => row.map((cell, column) => (head[column] === 'NAME' ? `${qualified}/${cell}` : cell)));
}

export function showsNamespaces(resource: ResourceInfo, allNamespaces: boolean): boolean {
  return allNamespaces && resource.namespaced;
}
