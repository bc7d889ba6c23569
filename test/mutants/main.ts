// `npm run test:mutants [PATH...]`: checks that the unit tests notice each broken condition of the listed guards.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { equivalentMutants } from './equivalent-mutants.ts';
import { equivalentOpposites } from './equivalent-opposites.ts';
import { type GuardGroup, guards } from './guard-list.ts';
import { instrument } from './instrumentation.ts';
import { caughtMutants } from './mutation-run.ts';

const pathOf = (file: string): string => resolve(import.meta.dirname, '../../packages', file);
const print = (line: string): boolean => process.stdout.write(`${line}\n`);
const isBelow = (file: string, path: string): boolean => `${pathOf(file)}/`.startsWith(`${resolve(path)}/`);

const paths = process.argv.slice(2);
if (paths.includes('--help')) {
  print('npm run test:mutants [PATH...]\n\nMutates the files of test/mutants/guard-list.ts, or those below each PATH.');
  process.exit(0);
}
const groups = Object.values(guards).flat();
const unknown = paths.find((path) => !groups.some(({ code }) => Object.keys(code).some((file) => isBelow(file, path))));
if (unknown !== undefined) {
  process.stderr.write(`${unknown}: expected a source file of test/mutants/guard-list.ts, or a directory with one\n`);
  process.exit(2);
}

const problems: string[] = [];
const counts: string[] = [];

async function check({ code, name, tests }: GuardGroup): Promise<void> {
  const files = Object.entries(code)
    .filter(([file]) => paths.length === 0 || paths.some((path) => isBelow(file, path)))
    .map(([file, selection]) => ({ file, ...instrument(file, readFileSync(pathOf(file), 'utf8'), selection) }));
  if (files.length === 0) return;
  const total = files.flatMap(({ mutants }) => mutants).length;
  print(`${name}: ${total} mutants`);
  const caught = await caughtMutants(
    Object.fromEntries(files.map((each) => [pathToFileURL(pathOf(each.file)).href, each.code])),
    tests.map(pathOf),
    (step, count) => print(`  ${Math.round(process.uptime())} s: ${count} caught after ${step}`),
  );
  let equivalent = 0;
  for (const { file, mutants } of files) {
    const marks = new Set(Object.keys({ ...equivalentMutants[file], ...equivalentOpposites[file] }));
    for (const mutant of mutants.filter(({ id }) => !caught.has(id))) {
      if (marks.delete(mutant.name)) equivalent++;
      else problems.push(`survived: packages/${file}:${mutant.line} ${mutant.name}`);
    }
    for (const mark of marks) problems.push(`marked as equivalent, but caught or gone: packages/${file} ${mark}`);
  }
  const survived = total - caught.size - equivalent;
  counts.push(`${name}: ${caught.size} of ${total} caught, ${equivalent} equivalent, ${survived} survived`);
}

for (const group of groups) await check(group).catch((error) => problems.push(`${group.name}: ${error}`));
print(['', ...problems, ...counts].join('\n'));
process.exitCode = problems.length === 0 ? 0 : 1;
