import { expect, test } from 'vitest';
import { readSource } from './source-tree.ts';

interface Manifest {
  readonly exports: string | Readonly<Record<string, string>>;
}

const released: Record<string, string[]> = JSON.parse(readSource('test/repository/released-exports.json'));

test.each(Object.entries(released))('%s keeps the values that a release has exported', async (entry, names) => {
  const [, directory, ...subpath] = entry.split('/');
  const { exports }: Manifest = JSON.parse(readSource(`packages/${directory}/package.json`));
  const file = typeof exports === 'string' ? exports : exports[['.', ...subpath].join('/')];
  const module: object = await import(`../../packages/${directory}/${file}`);
  expect(names.filter((name) => !(name in module))).toEqual([]);
});
