import type { PageTable } from '../markdown.ts';

/** A table of the documentation that says what the code says: `npm run tables` writes its rows, a test compares them. */
export interface TableSource {
  readonly page: string;
  readonly heading: string;
  /** All rows under the head. Cells that only the page has, such as advice, come from the present table. */
  rows(present: PageTable): readonly PageRow[] | Promise<readonly PageRow[]>;
}

/** Cells, as they are read. */
export type PageRow = readonly string[];

export const code = (text: string): string => `\`${text}\``;
export const codes = (texts: readonly string[]): string => texts.map(code).join(' ');

/** The cells that follow the generated ones in the present row of the same name. */
export function kept(present: PageTable, first: string, from: number): PageRow {
  const row = present.rows.find(([name]) => name === first);
  return present.columns.slice(from).map((_, index) => row?.[from + index] ?? '');
}
