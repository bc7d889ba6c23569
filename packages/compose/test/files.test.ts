import { readdirSync, readFileSync, statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { convertFiles } from '../../../test/support/compose/converted.ts';
import type { ProjectFiles } from '../src/index.ts';
import { outline } from './outline.ts';

const dir = fileURLToPath(new URL('files/', import.meta.url));
const names = readdirSync(dir).filter((name) => /\.(?:yaml|json)$/.test(name));

const files: ProjectFiles = {
  read: (path) => (statSync(dir + path, { throwIfNoEntry: false })?.isFile() ? readFileSync(dir + path) : undefined),
  kindOf: () => undefined,
  list: () => undefined,
};

const variables = { DB_PASSWORD: 'x', GREETING: 'hello', CERTIFICATE: 'pem', FROM_OUTSIDE: 'outside' };

/** An outline of the converted services, by file name. */
const outlines = new Map(
  readFileSync(`${dir}outlines.txt`, 'utf8')
    .split(/^# /m)
    .slice(1)
    .map((part): [string, string] => {
      const [name = '', ...lines] = part.trimEnd().split('\n');
      return [name, lines.join('\n')];
    }),
);

test('there are 40 files that represent typical projects', () => {
  expect(names.length).toBeGreaterThanOrEqual(40);
});

test.each(names)('%s', (name) => {
  const { errors, stack } = convertFiles(files, { files: [name], variables });
  expect(errors).toEqual([]);
  expect(outline(stack)).toBe(outlines.get(name));
});
