import { type ApiObject, formatDuration, type Stored, type TableColumnDefinition, type TableRow } from '@berth/api';
import type { Health } from './health.ts';

export type Column = TableColumnDefinition;

/** One row of the server's table. */
export interface Row {
  readonly cells: TableRow['cells'];
  /** The whole object if the request asked for it. Otherwise only its name, namespace, UID and times. */
  readonly object: Stored<ApiObject>;
  /** The time to which the ages in the cells refer. */
  readonly printedMs: number;
}

export interface Order {
  /** An index of the server's columns, or `namespaceColumn`. */
  readonly column: number;
  readonly isDescending: boolean;
}

/** The page adds this column to the server's when it shows all namespaces. */
export const namespaceColumn = -1;

export function rowKey({ object: { metadata } }: Pick<Row, 'object'>): string {
  return `${metadata.namespace ?? ''}/${metadata.name}`;
}

const unitMs: Readonly<Record<string, number>> = { s: 1e3, m: 6e4, h: 36e5, d: 864e5, y: 365 * 864e5 };

/** Parses an age as the server prints it, such as `3m20s`. */
function durationMs(text: string): number | undefined {
  const [, first, unit = '', rest = 0, restUnit = ''] = /^(\d+)([smhdy])(?:(\d+)([smhd]))?$/.exec(text) ?? [];
  return first === undefined ? undefined : +first * (unitMs[unit] ?? 0) + +rest * (unitMs[restUnit] ?? 0);
}

function isAge({ name, type }: Column): boolean {
  return type === 'date' || /^(?:Age$|Last |First |Reported$)/.test(name);
}

/** The duration in a cell at another time. Undefined for other cells, where `5m` is a quantity. */
function elapsedMs(row: Row, column: Column, text: string, nowMs: number): number | undefined {
  const printed = isAge(column) || column.name === 'Duration' ? durationMs(text) : undefined;
  if (printed === undefined) return undefined;
  // The printed age is rounded, and the creation time is exact.
  const createdMs = column.name === 'Age' ? Date.parse(row.object.metadata.creationTimestamp) : Number.NaN;
  if (!Number.isNaN(createdMs)) return nowMs - createdMs;
  return isAge(column) || row.cells.includes('Running') ? printed + Math.max(0, nowMs - row.printedMs) : printed;
}

function printedText(row: Row, index: number): string {
  if (index === namespaceColumn) return row.object.metadata.namespace ?? '';
  const cell = row.cells[index] ?? '';
  return typeof cell === 'object' ? JSON.stringify(cell) : String(cell);
}

/** The text of a cell, with its ages advanced to `nowMs`. */
export function cellText(row: Row, columns: readonly Column[], index: number, nowMs: number): string {
  const [text, column] = [printedText(row, index), columns[index]];
  if (column === undefined) return text;
  const elapsed = elapsedMs(row, column, text, nowMs);
  if (elapsed !== undefined) return formatDuration(Math.max(0, elapsed));
  if (column.name !== 'Restarts') return text;
  return text.replace(/\((\w+) ago\)$/, (whole, age: string) => {
    const printed = durationMs(age);
    return printed === undefined ? whole : `(${formatDuration(printed + Math.max(0, nowMs - row.printedMs))} ago)`;
  });
}

const decimalPowers: Readonly<Record<string, number>> = {
  n: -3,
  u: -2,
  m: -1,
  k: 1,
  K: 1,
  M: 2,
  G: 3,
  T: 4,
  P: 5,
  E: 6,
};

/** The value of a number, ratio (`2/3`), quantity (`500m`, `1.5 GiB`), percentage or count of restarts (`3 (5m ago)`). */
function amountOf(text: string): number | undefined {
  const [, part, whole] = /^(\d+)\/(\d+)$/.exec(text) ?? [];
  if (part !== undefined) return Number(whole) === 0 ? 1 : Number(part) / Number(whole);
  const [, digits, prefix = '', binary] =
    /^(-?\d+(?:\.\d+)?(?:e[+-]?\d+)?) ?([numkKMGTPE])?(i)?(?:B|%|\(.*\))?$/.exec(text) ?? [];
  if (digits === undefined) return undefined;
  return Number(digits) * (binary === undefined ? 1000 : 1024) ** (decimalPowers[prefix] ?? 0);
}

const collator = new Intl.Collator('en', { numeric: true });

/** Amounts come before texts. Cells without a value come last in both directions, and equal rows keep their order. */
export function sortedRows(rows: readonly Row[], columns: readonly Column[], order: Order): readonly Row[] {
  const column = columns[order.column];
  const nowMs = rows.reduce((latest, { printedMs }) => Math.max(latest, printedMs), 0);
  const keyed = rows.map((row) => {
    const text = printedText(row, order.column);
    if (column === undefined || column.format === 'name') return { row, text, amount: undefined, isEmpty: false };
    const elapsed = elapsedMs(row, column, text, nowMs);
    const isEmpty = /^(?:<[a-z]+>)?$/.test(text);
    return { row, text: elapsed === undefined ? text : '', amount: elapsed ?? amountOf(text), isEmpty };
  });
  const direction = order.isDescending ? -1 : 1;
  keyed.sort((a, b) => {
    if (a.isEmpty || b.isEmpty) return Number(a.isEmpty) - Number(b.isEmpty);
    if (a.amount !== b.amount) return direction * ((a.amount ?? Number.MAX_VALUE) - (b.amount ?? Number.MAX_VALUE));
    return a.text === b.text ? 0 : direction * collator.compare(a.text, b.text);
  });
  return keyed.map(({ row }) => row);
}

const searchedTexts = new WeakMap<Row, string>();

/** The rows that contain every word, in their namespace or in any cell, wide ones included. */
export function filteredRows(rows: readonly Row[], filter: string): readonly Row[] {
  const words = filter.toLowerCase().match(/\S+/g);
  if (words === null) return rows;
  return rows.filter((row) => {
    const text = searchedTexts.get(row) ?? [rowKey(row), ...row.cells].join(' ').toLowerCase();
    searchedTexts.set(row, text);
    return words.every((word) => text.includes(word));
  });
}

/** The number of characters in the longest cell of a column. */
export function longestCell(rows: readonly Row[], index: number): number {
  return rows.reduce((most, row) => Math.max(most, printedText(row, index).length), 0);
}

const healthWords: readonly (readonly [Health, RegExp])[] = [
  ['bad', /Fail|Err|BackOff|Invalid|^(?:NotReady|OOMKilled|Evicted|Lost|Warning|Denied)/],
  ['good', /^(?:Running|Ready|Active|Bound|Available|Healthy)$/],
  ['ended', /^(?:Completed?|Succeeded|Released|Suspended|Normal)$/],
  ['waiting', /^(?:Pending|ContainerCreating|PodInitializing|Terminating|SchedulingGated|Init:|Ready,)/],
  ['unknown', /Unknown/],
];

/** The symbol for a status. Undefined for other columns, and for words that only a custom resource knows. */
export function cellHealth(row: Row, column: Column | undefined, text: string): Health | undefined {
  if (!/^(?:Status|Phase|State)$/.test(column?.name ?? '') && !(column?.name === 'Type' && text === 'Warning'))
    return undefined;
  const health = healthWords.find(([, words]) => words.test(text))?.[0];
  const ready = text === 'Running' ? row.cells.find((cell) => /^\d+\/\d+$/.test(String(cell))) : undefined;
  return ready !== undefined && amountOf(String(ready)) !== 1 ? 'waiting' : health;
}
