import { expect, test } from 'vitest';
import { tablesOf } from './markdown.ts';
import { readSource } from './source-tree.ts';
import { pageTables } from './tables/page-tables.ts';

test.each(pageTables)('the table "$heading" of $page says what the code says', async ({ heading, page, rows }) => {
  const present = tablesOf(readSource(page)).find((table) => table.heading === heading);
  if (present === undefined) throw new Error(`${page} has no table under "${heading}"`);
  expect(present.rows, '`npm run tables` writes it anew').toEqual(await rows(present));
});
