import { expect, test } from 'vitest';
import { equivalentMutants } from '../mutants/equivalent-mutants.ts';
import { guards } from '../mutants/guard-list.ts';
import { sourceFiles } from './source-tree.ts';

const groups = Object.values(guards).flat();
const code = groups.flatMap((group) => Object.keys(group.code));

test('the guards and tests that `npm run test:mutants` lists exist', () => {
  const files = new Set(sourceFiles());
  const listed = [...code, ...groups.flatMap(({ tests }) => tests)];
  expect(listed.filter((file) => !files.has(`packages/${file}`))).toEqual([]);
});

test('only mutants of listed files are marked as equivalent', () => {
  expect(Object.keys(equivalentMutants).filter((file) => !code.includes(file))).toEqual([]);
});
