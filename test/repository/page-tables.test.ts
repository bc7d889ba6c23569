import { expect, test } from 'vitest';
import { tablesOf } from './markdown.ts';
import { readSource } from './source-tree.ts';
import { annotationsPage, withIgnoredAnnotations } from './tables/annotation-tables.ts';
import { commandsPage, withCommandSections } from './tables/command-tables.ts';
import { derivedSchemasFile, derivedSchemasText } from './tables/derived-schemas.ts';
import { pageTables } from './tables/page-tables.ts';

test.each(pageTables)('the table "$heading" in $page matches the code', async ({ heading, page, rows }) => {
  const existing = tablesOf(readSource(page)).find((table) => table.heading === heading);
  if (existing === undefined) throw new Error(`${page} has no table under "${heading}"`);
  expect(existing.rows, 'run `npm run tables` to regenerate it').toEqual(await rows(existing));
});

test('the schemas of the responses of /berth/v1 match the types of their handlers', () => {
  const lines = readSource(derivedSchemasFile).split('\n');
  expect(lines, 'run `npm run tables` to regenerate them').toEqual(derivedSchemasText().split('\n'));
});

test('each command has a section with its help and examples', async () => {
  const page = readSource(commandsPage);
  expect(page, 'run `npm run tables` to regenerate them').toBe(await withCommandSections(page));
  expect(page).not.toContain('```sh\n```');
});

test("the patterns for Terraform match Berth's state, and not the options of users", () => {
  const page = readSource(annotationsPage);
  expect(page, 'run `npm run tables` to regenerate them').toBe(withIgnoredAnnotations(page));
  const patterns = page.match(/"\^.*\$"/g)?.map((text) => new RegExp(JSON.parse(text)));
  const isIgnored = (key: string) => patterns?.some((pattern) => pattern.test(key));
  const state = ['berth.dev/earlier-target-ports', 'folder.berth.dev/made'];
  expect([...state, 'berth.dev/canary'].filter(isIgnored)).toEqual(state);
});
