import { expect, test } from 'vitest';
import { readCode, sourceFiles } from './source-tree.ts';

const owners = ['packages/api/src/rollout/revision-marks.ts', 'packages/api/src/rollout/workload-marks.ts'];
/** These only list the keys: the exports that a release has had, and the table of annotations. */
const lists = /^packages\/api\/src\/(?:index\.ts|entry\/|annotation\/)/;

const others = sourceFiles()
  .filter((file) => /^packages\/[^/]+\/src\/.*\.tsx?$/.test(file) && !owners.includes(file) && !lists.test(file))
  .map((file) => ({ file, code: readCode(file) }));

const filesWith = (pattern: RegExp) => others.flatMap(({ code, file }) => (pattern.test(code) ? file : []));

test.each(owners)('only %s reads and writes the annotations that it defines', (owner) => {
  const keys = [...readCode(owner).matchAll(/const (\w+Annotation) = '(berth\.dev\/[\w-]+)'/g)];
  expect(keys.length).toBeGreaterThanOrEqual(7);
  const names = keys.flatMap(([, name, key]) => [`\\b${name}\\b`, `${key}(?![\\w-])`]);
  expect(filesWith(new RegExp(names.join('|')))).toEqual([]);
});

test('no other code interprets the text of a verdict', () => {
  expect(filesWith(/(?:startsWith|includes|test)\(['`]Aborted|rolling back to revision|a user aborted/)).toEqual([]);
});
