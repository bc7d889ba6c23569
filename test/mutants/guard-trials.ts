import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { equivalentComparisons } from './equivalent-comparisons.ts';
import { equivalentMutants } from './equivalent-mutants.ts';
import { equivalentOpposites } from './equivalent-opposites.ts';
import { type GuardGroup, guards } from './guard-list.ts';
import { instrument } from './instrumentation.ts';
import { caughtMutants } from './mutation-run.ts';
import { packageUrl } from './source-patches.ts';
import type { Outcome, Suite } from './trial.ts';

/** The generated mutants of the listed guards, against their unit tests. */
export const guardSuite: Suite = {
  columns: ['group', 'mutants', 'caught', 'equivalent', 'survived'],
  concurrency: 1,
  trials: Object.values(guards)
    .flat()
    .map((group) => ({ name: group.name, files: Object.keys(group.code), run: (files) => check(group, files) })),
};

async function check({ code, name, tests }: GuardGroup, selected: readonly string[]): Promise<Outcome> {
  const files = selected.map((file) => {
    const source = readFileSync(packageUrl(file), 'utf8');
    return { file, source, ...instrument(file, source, code[file] ?? {}) };
  });
  const total = files.flatMap(({ mutants }) => mutants).length;
  const caught = await caughtMutants(
    files.map((each) => ({ file: each.file, find: each.source, replace: each.code })),
    tests.map((file) => fileURLToPath(packageUrl(file))),
    (step, count) => process.stderr.write(`  ${name}: ${count} of ${total} caught after ${step}\n`),
  );
  const problems: string[] = [];
  let equivalent = 0;
  for (const { file, mutants } of files) {
    const marks = new Set(
      Object.keys({ ...equivalentMutants[file], ...equivalentOpposites[file], ...equivalentComparisons[file] }),
    );
    for (const mutant of mutants.filter(({ id }) => !caught.has(id))) {
      if (marks.delete(mutant.name)) equivalent++;
      else problems.push(`survived: packages/${file}:${mutant.line} ${mutant.name}`);
    }
    for (const mark of marks) problems.push(`marked as equivalent, but caught or gone: packages/${file} ${mark}`);
  }
  const cells = [total, caught.size, equivalent, total - caught.size - equivalent];
  return { cells, total: total - equivalent, caught: caught.size, problems };
}
