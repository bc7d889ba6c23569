import { writeFileSync } from 'node:fs';

export interface Report {
  /** Markdown. */
  readonly table: string;
  readonly svg: string;
  readonly holds: boolean;
}

/** The event, its requests, its failed requests and its result. */
export type Row = readonly string[];

export const count = (value: number): string => value.toLocaleString('en-US');

export function markdownTable(rows: readonly Row[]): string {
  const cells = rows.map((row) => row.map((cell) => cell.replaceAll(/\s+/g, ' ').replaceAll('|', '\\|')));
  const widths = [0, 1, 2].map((column) => Math.max(...cells.map((row) => row[column]?.length ?? 0)));
  const line = (row: Row) => `| ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(' | ')} |`;
  const [header = [], ...body] = cells;
  return [header, [...widths, 3].map((width) => '-'.repeat(width)), ...body].map(line).join('\n');
}

/** Prints the table, saves the picture, and returns the exit code. */
export function publish({ table, svg, holds }: Report, picture: string): number {
  writeFileSync(picture, svg);
  process.stdout.write(`\nThe picture is ${picture}\n\n${table}\n`);
  return holds ? 0 : 1;
}
