import { statusReasons } from '@berth/api/basics';
import { expect, test } from 'vitest';
import { codeOf, type PageTable, tablesOf } from './markdown.ts';
import { readSource } from './source-tree.ts';

const tables = tablesOf(readSource('docs/reference/errors.md'));

function tableUnder(heading: string): PageTable {
  const table = tables.find((each) => each.heading === heading);
  if (table === undefined) throw new Error(`docs/reference/errors.md has no table under "${heading}"`);
  return table;
}

test('every error on the page has a remedy', () => {
  const withoutRemedy = tables.flatMap(({ heading, columns, rows }) => {
    const todo = columns.indexOf('what to do');
    return rows.filter((row) => todo >= 0 && (row[todo] ?? '') === '').map(([name]) => `${heading}: ${name}`);
  });
  expect(withoutRemedy).toEqual([]);
});

test('every store error maps to a documented status reason', () => {
  const reasons = tableUnder('Store errors').rows.map(([, , , answer = '']) => codeOf(answer));
  expect(reasons.filter((reason) => !(reason in statusReasons))).toEqual([]);
});
