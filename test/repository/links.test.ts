import { existsSync, statSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { expect, test } from 'vitest';
import { anchorsOf, linksOf } from './markdown.ts';
import { readSource, root, sourceFiles } from './source-tree.ts';
import { decisionRecords, decisionTables, isDecision } from './tables/decision-tables.ts';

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
  // This page only keeps a path that released messages name.
  listed.add('docs/upgrade.md');
  const missing = pages.filter(
    (page) => page.startsWith('docs/') && page !== 'docs/README.md' && !isDecision(page) && !listed.has(page),
  );
  expect(missing).toEqual([]);
});

test('the index of decision records lists every record, and their numbers are unique', () => {
  const decisions = pages.filter(isDecision);
  const listed = linksOf(readSource('docs/decisions/README.md')).map(({ target }) => `docs/decisions/${target}`);
  expect(listed.filter(isDecision).sort(), 'run `npm run tables`').toEqual(decisions.sort());
  const numbers = decisions.map((page) => Number(page.slice('docs/decisions/'.length).split('-')[0]));
  expect(numbers).toEqual([...new Set(numbers)]);
});

test('every decision record has a title, a status, and a subject of the index', () => {
  const subjects = decisionTables.map(({ heading }) => heading);
  const incomplete = decisionRecords.filter(
    ({ status, subject, title }) => title === '' || status === '' || !subjects.includes(subject),
  );
  expect(incomplete, `the subjects are: ${subjects.join('; ')}`).toEqual([]);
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
