import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { readSource, root } from './source-tree.ts';

interface Manifest {
  readonly exports: Readonly<Record<string, string>>;
}

/** The values that the packages exported in 0.4.0. This list is frozen. */
const released: Record<string, string[]> = JSON.parse(readSource('test/repository/released-exports.json'));

/** Later values for programs outside this repository, by entry point. A name that is listed here can never be removed. */
const added: Readonly<Record<string, readonly string[]>> = {};

/** The source file of each entry point, such as `@berth/api/backup`. */
const entryPoints = new Map<string, string>(
  readdirSync(`${root}packages`).flatMap((name) => {
    const { exports }: Manifest = JSON.parse(readSource(`packages/${name}/package.json`));
    return Object.entries(exports).map(([path, file]) => [
      `@berth/${name}${path.slice(1)}`,
      `${name}/${file.slice(2)}`,
    ]);
  }),
);

const isInternal = (entry: string): boolean => entry.split('/')[2] === 'internal';
const listedFor = (entry: string): readonly string[] => [...(released[entry] ?? []), ...(added[entry] ?? [])];
const listedEntries = Object.keys({ ...released, ...added });

async function valuesOf(entry: string): Promise<readonly string[]> {
  return Object.keys(await import(`../../packages/${entryPoints.get(entry)}`));
}

test.each(listedEntries)('%s keeps the values that a release has exported', async (entry) => {
  const values = await valuesOf(entry);
  expect(listedFor(entry).filter((name) => !values.includes(name))).toEqual([]);
});

test.each([...entryPoints.keys()].filter((entry) => !isInternal(entry)))('%s exports no new value', async (entry) => {
  const unlisted = (await valuesOf(entry)).filter((name) => !listedFor(entry).includes(name));
  const internal = `${entry.split('/', 2).join('/')}/internal`;
  expect(unlisted, `export these names from ${internal}, or list them in \`added\` to keep them forever`).toEqual([]);
});

test('an internal entry point is the file src/internal.ts, and none of its names is listed as released', () => {
  const misplaced = [...entryPoints].filter(([entry, file]) => isInternal(entry) !== file.endsWith('/src/internal.ts'));
  expect(misplaced).toEqual([]);
  expect(listedEntries.filter(isInternal)).toEqual([]);
});
