// npm run tables: regenerates the documentation tables that are derived from the code. A repository check verifies
// them.
import { readFileSync, writeFileSync } from 'node:fs';
import { tablesOf } from '../test/repository/markdown.ts';
import { annotationsPage, withIgnoredAnnotations } from '../test/repository/tables/annotation-tables.ts';
import { commandsPage, withCommandSections } from '../test/repository/tables/command-tables.ts';
import { derivedSchemasFile, derivedSchemasText } from '../test/repository/tables/derived-schemas.ts';
import { pageTables } from '../test/repository/tables/page-tables.ts';
import { root } from './setup.mjs';

const line = (cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;

/** Replaces the rows of the first table under a heading. */
function withRows(text, heading, rows) {
  const lines = text.split('\n');
  const from = lines.findIndex((each) => /^#+ /.test(each) && each.replace(/^#+ /, '') === heading);
  const start = lines.findIndex((each, at) => at > from && each.startsWith('|'));
  if (from < 0 || start < 0) throw new Error(`there is no table under ${JSON.stringify(heading)}`);
  const after = lines.findIndex((each, at) => at > start && !each.startsWith('|'));
  return [...lines.slice(0, start + 2), ...rows.map(line), ...lines.slice(after < 0 ? lines.length : after)].join('\n');
}

for (const { heading, page, rows } of pageTables) {
  const file = `${root}${page}`;
  const text = readFileSync(file, 'utf8');
  const present = tablesOf(text).find((table) => table.heading === heading);
  if (present === undefined) throw new Error(`${page} has no table under ${JSON.stringify(heading)}`);
  writeFileSync(file, withRows(text, heading, await rows(present)));
}
writeFileSync(`${root}${derivedSchemasFile}`, derivedSchemasText());
writeFileSync(root + commandsPage, await withCommandSections(readFileSync(root + commandsPage, 'utf8')));
writeFileSync(root + annotationsPage, withIgnoredAnnotations(readFileSync(root + annotationsPage, 'utf8')));
process.exit(0);
