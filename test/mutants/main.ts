import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { messageOf } from '@berth/world';
import { guardSuite } from './guard-trials.ts';
import { clusterSuite, raftSuite } from './planted-trials.ts';
import { packageUrl } from './source-patches.ts';
import type { Outcome, Suite, Trial } from './trial.ts';

const usage = `usage: npm run test:mutants -- [OPTION...] [PATH...]

Checks that the unit tests notice each broken condition of the guards in test/mutants/guard-list.ts.

  PATH              run only the mutants of the source files below this path
  --only M5,M7      run only these bugs or groups of guards
  --planted         run the planted bugs of Raft instead, as npm run sim:mutants does
    --hours H       simulated hours that the search may take per bug (default 24)
  --cluster         run the planted bugs of the whole cluster instead
    --search SEEDS  seeds per bug (default 200)
    --from N        first seed (default 1)

Exit codes: 0 all mutants were caught, 1 one was not caught or its tests could not run, 2 usage error.`;

const print = (line: string): boolean => process.stdout.write(`${line}\n`);
const printRow = (cells: Outcome['cells']): boolean => print(`| ${cells.join(' | ')} |`);
const isBelow = (file: string, path: string): boolean =>
  `${fileURLToPath(packageUrl(file))}/`.startsWith(`${resolve(path)}/`);

function numberOf(option: string, text: string, form: RegExp, expected: string): number {
  if (!form.test(text)) throw new Error(`${option} is "${text}"; expected ${expected}`);
  return Number(text);
}

/** The trials that the arguments select, each with its selected files. Undefined for `--help`. */
function selection(): Suite | undefined {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }] as const;
  const options = { only: text, hours: text, search: text, from: text, planted: flag, cluster: flag };
  const { values, positionals: paths } = parseArgs({
    allowPositionals: true,
    options: { ...options, help: { ...flag, short: 'h' } },
  });
  if (values.help) return undefined;
  if (!values.cluster && (values.search ?? values.from)) throw new Error('--search and --from need --cluster');
  if (values.hours && (values.cluster || !values.planted)) throw new Error('--hours needs --planted without --cluster');
  const hours = numberOf('--hours', values.hours ?? '24', /^(?=.*[1-9])\d{0,6}\.?\d+$/, 'a positive number');
  const from = numberOf('--from', values.from ?? '1', /^\d{1,15}$/, 'a whole number');
  const seeds = numberOf('--search', values.search ?? '200', /^\d{1,15}$/, 'a whole number');
  const suite = values.cluster ? clusterSuite(from, seeds) : values.planted ? raftSuite(hours) : guardSuite;
  const [all, only] = [suite.trials.map(({ name }) => name), values.only?.split(',')];
  for (const name of only ?? [])
    if (!all.includes(name)) throw new Error(`--only has "${name}"; expected some of ${all.join(', ')}`);
  const named = suite.trials.filter(({ name }) => only?.includes(name) ?? true);
  for (const path of paths)
    if (!named.some(({ files }) => files.some((file) => isBelow(file, path))))
      throw new Error(`${path}: expected a source file that the selected mutants change, or a directory with one`);
  const isSelected = (file: string): boolean => paths.length === 0 || paths.some((path) => isBelow(file, path));
  const trials = named.map((trial) => ({ ...trial, files: trial.files.filter(isSelected) }));
  return { ...suite, trials: trials.filter(({ files }) => files.length > 0) };
}

function outcomeOf({ name, files, run }: Trial): Promise<Outcome> {
  return run(files).catch((error) => ({ cells: ['error'], total: 1, caught: 0, problems: [`${name}: ${error}`] }));
}

/** Prints the rows in the order of the suite, and returns the exit code. */
async function report({ columns, concurrency, trials }: Suite): Promise<number> {
  printRow(columns);
  printRow(columns.map(() => '---'));
  const [queue, outcomes] = [trials.entries(), [] as Outcome[]];
  let printed = 0;
  const work = async (): Promise<void> => {
    for (const [at, trial] of queue) {
      outcomes[at] = await outcomeOf(trial);
      for (let next = outcomes[printed]; next !== undefined; next = outcomes[++printed])
        printRow([trials[printed]?.name ?? '', ...next.cells]);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  const sum = (field: 'caught' | 'total'): number => outcomes.reduce((count, each) => count + each[field], 0);
  const problems = outcomes.flatMap((each) => each.problems);
  print(['', ...problems, `${sum('caught')} of ${sum('total')} caught`].join('\n'));
  return problems.length === 0 ? 0 : 1;
}

try {
  const suite = selection();
  if (suite === undefined) print(usage);
  else process.exitCode = await report(suite);
} catch (error) {
  process.stderr.write(`${messageOf(error)}\n\n${usage}\n`);
  process.exitCode = 2;
}
