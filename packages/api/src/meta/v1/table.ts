import type { ListMeta } from './list-meta.ts';

/** One cell of a table row. Strings are ready to print. */
export type Cell = string | number | bigint | boolean | null;

/** What `kubectl get` prints, for clients that ask for `as=Table`. */
export interface Table {
  readonly kind: 'Table';
  readonly apiVersion: 'meta.k8s.io/v1';
  readonly metadata: ListMeta;
  /** In a watch, only the first event has them. */
  readonly columnDefinitions: readonly TableColumnDefinition[];
  readonly rows: readonly TableRow[];
}

export interface TableColumnDefinition {
  readonly name: string;
  readonly type: string;
  readonly format: string;
  readonly description: string;
  readonly priority: number;
}

export interface TableRow {
  readonly cells: readonly Cell[];
  /** PartialObjectMetadata, the whole object, or absent, by the query parameter `includeObject`. */
  readonly object?: object;
}
