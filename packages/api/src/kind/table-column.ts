import type { Cell } from '../meta/v1/table.ts';
import { formatAge } from '../text/age.ts';
import type { ApiObject } from './api-object.ts';

/** A column of the table that `kubectl get` prints for a kind. */
export interface Column<T> {
  readonly name: string;
  /** `string`, `integer`, and for custom resources `boolean`, `date` and `number`. */
  readonly type: string;
  /** `name` marks the column that identifies the row. */
  readonly format: string;
  readonly description: string;
  /** If above 0, the column is shown only with `-o wide`. */
  readonly priority: number;
  /** `nowMs`: milliseconds since the epoch, for ages. */
  cell(object: T, nowMs: number): Cell;
}

type CellOf<T> = (object: T, nowMs: number) => Cell;

export function textColumn<T>(name: string, description: string, cell: CellOf<T>): Column<T> {
  return { name, type: 'string', format: '', description, priority: 0, cell };
}

export function numberColumn<T>(name: string, description: string, cell: CellOf<T>): Column<T> {
  return { name, type: 'integer', format: '', description, priority: 0, cell };
}

/** Marks a column as shown only with `-o wide`. */
export function wide<T>(column: Column<T>): Column<T> {
  return { ...column, priority: 1 };
}

/** The first column of every table. */
export const nameColumn: Column<ApiObject> = {
  name: 'Name',
  type: 'string',
  format: 'name',
  description: 'Name of the object, unique within its namespace.',
  priority: 0,
  cell: ({ metadata }) => metadata.name ?? '',
};

export const ageColumn: Column<ApiObject> = textColumn(
  'Age',
  'Time since the object was created.',
  ({ metadata }, nowMs) => formatAge(metadata.creationTimestamp, nowMs),
);

/** For kinds that `kubectl` shows with their time of creation instead of their age. */
export const createdColumn: Column<ApiObject> = textColumn(
  'Created At',
  'When the object was created.',
  ({ metadata }) => metadata.creationTimestamp ?? '',
);

/** What an empty cell shows. */
export const none = '<none>';

export function orNone(text: string | undefined): string {
  return text === undefined || text === '' ? none : text;
}
