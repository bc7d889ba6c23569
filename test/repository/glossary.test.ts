import { expect, test } from 'vitest';
import { tablesOf } from './markdown.ts';
import { readSource } from './source-tree.ts';

test('the terms of the glossary are in alphabetical order', () => {
  const table = tablesOf(readSource('GLOSSARY.md')).find(({ heading }) => heading === 'Terms');
  const terms = table?.rows.map(([term = '']) => term) ?? [];
  expect(terms).not.toEqual([]);
  expect(terms).toEqual(terms.toSorted((a, b) => a.localeCompare(b, 'en')));
});
