import type { PageTable } from '../markdown.ts';

/**
 * A table in the manual that is generated from the code. `npm run tables` writes its rows, and a test compares them.
 */
export interface TableSource {
  readonly page: string;
  readonly heading: string;
  /**
   * Returns all rows below the header. Cells that are not generated, such as remedies, are taken from the existing
   * table.
   */
  rows(existing: PageTable): readonly PageRow[] | Promise<readonly PageRow[]>;
}

/** The cells of a row, without the escaping of `|`. */
export type PageRow = readonly string[];

export const code = (text: string): string => `\`${text}\``;
export const codes = (texts: readonly string[]): string => texts.map(code).join(' ');
export const cellLines = (lines: readonly string[]): string => lines.join('<br> ');

/** Returns the cells that follow the generated ones in the existing row with the same first cell. */
export function preservedCells(existing: PageTable, first: string, from: number): PageRow {
  const row = existing.rows.find(([name]) => name === first);
  return existing.columns.slice(from).map((_, index) => row?.[from + index] ?? '');
}
