import { expect, test } from 'vitest';
import { tablesOf } from './markdown.ts';
import { readSource } from './source-tree.ts';

const page = 'GLOSSARY.md';
const rows = tablesOf(readSource(page)).flatMap((table) => table.rows);
const terms = rows.map(([term = '']) => term);

test('the glossary is in order', () => {
  expect(terms).toEqual(terms.toSorted((a, b) => a.localeCompare(b, 'en')));
});
