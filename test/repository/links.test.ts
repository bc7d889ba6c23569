import { existsSync, statSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { expect, test } from 'vitest';
import { anchorsOf, linksOf } from './markdown.ts';
import { readSource, root, sourceFiles } from './source-tree.ts';

const pages = sourceFiles().filter((file) => file.endsWith('.md'));

test.each(pages)('every relative link in %s resolves', (page) => {
  const broken = linksOf(readSource(page))
    .map(({ target }) => target)
    .filter((target) => !/^[a-z]+:/.test(target))
    .filter((target) => !resolves(page, target));
  expect(broken).toEqual([]);
});

test('the index of the manual lists every page', () => {
  const listed = new Set(linksOf(readSource('docs/README.md')).map(({ target }) => normalize(join('docs', target))));
  const missing = pages.filter((page) => page.startsWith('docs/') && page !== 'docs/README.md' && !listed.has(page));
  expect(missing).toEqual([]);
});

function resolves(page: string, target: string): boolean {
  const [path = '', anchor] = target.split('#');
  const file = path === '' ? page : normalize(join(dirname(page), path));
  if (file.startsWith('..') || !existsSync(root + file)) return false;
  if (anchor === undefined) return true;
  // In a link to source code, the anchor names an identifier in the file.
  if (file.endsWith('.ts')) return new RegExp(`\\b${anchor.split('.')[0]}\\b`).test(readSource(file));
  return !statSync(root + file).isDirectory() && anchorsOf(readSource(file)).has(anchor);
}
