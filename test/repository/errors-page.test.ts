import { statusReasons } from '@berth/api';
import { expect, test } from 'vitest';
import { codeOf, type PageTable, tablesOf } from './markdown.ts';
import { readSource } from './source-tree.ts';

const tables = tablesOf(readSource('docs/errors.md'));

function tableUnder(heading: string): PageTable {
  const table = tables.find((each) => each.heading === heading);
  if (table === undefined) throw new Error(`docs/errors.md has no table under "${heading}"`);
  return table;
}

test('every row of the page says what to do', () => {
  const silent = tables.flatMap(({ heading, columns, rows }) => {
    const todo = columns.indexOf('what to do');
    return rows.filter((row) => todo >= 0 && (row[todo] ?? '') === '').map(([name]) => `${heading}: ${name}`);
  });
  expect(silent).toEqual([]);
});

test('what a client is told of a refusal of the store is a reason that the page explains', () => {
  const answers = tableUnder('Refusals of the store').rows.map(([, , , answer = '']) => codeOf(answer));
  expect(answers.filter((reason) => !(reason in statusReasons))).toEqual([]);
});
