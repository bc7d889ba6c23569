import { expect, test } from 'vitest';
import { blocksOf } from './markdown.ts';
import { readSource } from './source-tree.ts';

const page = readSource('docs/start/one-machine.md');

test('the page for one machine has at most 500 words, including its code', () => {
  expect(page.trim().split(/\s+/).length).toBeLessThanOrEqual(500);
});

test('the page for one machine has at most eight commands, counting each part of a line', () => {
  const scripts = blocksOf(page).filter(({ language }) => language === 'sh');
  expect(scripts.flatMap(({ text }) => text.trim().split(/[\n;|&]+/)).length).toBeLessThanOrEqual(8);
});
