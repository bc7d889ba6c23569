import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { clusterMutants } from './cluster-mutants.ts';
import type { Mutant } from './mutant.ts';
import { mutants } from './mutant-table.ts';

const loader = fileURLToPath(new URL('./mutant-loader.ts', import.meta.url));
const simulation = fileURLToPath(new URL('../main.ts', import.meta.url));
const scenarios = fileURLToPath(new URL('../../../raft/test/scenario-main.ts', import.meta.url));
const scale = fileURLToPath(new URL('../../../../test/scale/main.ts', import.meta.url));
const timeLimitMs = 60 * 60_000;

export interface MutantRunOptions {
  /** Ids; undefined for all. */
  readonly only: readonly string[] | undefined;
  /** Simulated hours that the search may take per mutant. */
  readonly hours: number;
  readonly print: (line: string) => void;
}

/** What caught a mutant; undefined if nothing did. */
interface Findings {
  readonly script: string | undefined;
  readonly search: string | undefined;
}

const heading = [
  '| #   | injected bug | to be caught by | caught by script | caught by search |',
  '| --- | --- | --- | --- | --- |',
];

/**
 * Runs the scripts and the search against each mutant, and prints rows in table order. Returns the exit code: 0 if
 * every mutant is caught in every expected way.
 */
export async function runMutants({ only, hours, print }: MutantRunOptions): Promise<number> {
  const chosen = mutants.filter(({ id }) => only === undefined || only.includes(id));
  for (const line of heading) print(line);
  const rows = new Map<string, { readonly row: string; readonly caught: boolean }>();
  const queue = [...chosen];
  let printed = 0;
  const work = async (): Promise<void> => {
    for (let mutant = queue.shift(); mutant !== undefined; mutant = queue.shift()) {
      const findings = await examine(mutant, hours);
      rows.set(mutant.id, { row: rowOf(mutant, findings), caught: isCaught(mutant, findings) });
      for (let next = rows.get(chosen[printed]?.id ?? ''); next !== undefined; ) {
        print(next.row);
        next = rows.get(chosen[++printed]?.id ?? '');
      }
    }
  };
  await Promise.all(Array.from({ length: availableParallelism() }, work));
  const caught = [...rows.values()].filter((row) => row.caught).length;
  print('');
  print(`${caught} of ${chosen.length} caught`);
  return caught === chosen.length ? 0 : 1;
}

/** Searches the whole cluster with each mutant, one after the other. Returns 0 if all are found within `seeds`. */
export async function runClusterMutants({
  only,
  from,
  seeds,
  print,
}: Omit<MutantRunOptions, 'hours'> & { readonly from: number; readonly seeds: number }): Promise<number> {
  const chosen = clusterMutants.filter(({ id }) => only === undefined || only.includes(id));
  print('| # | injected bug | seed | violated invariant |');
  print('| --- | --- | --- | --- |');
  let caught = 0;
  for (const mutant of chosen) {
    const search = [
      '--cluster',
      ...(mutant.needsOperations ? ['--operations'] : []),
      ...(mutant.needsCanaries ? ['--canaries'] : []),
      ...(mutant.needsRecoveries ? ['--recoveries'] : []),
      ...(mutant.needsWakes ? ['--wakes'] : []),
      '--from',
      String(from),
      '--search',
      String(seeds),
    ];
    const size = mutant.scaleArguments?.split(' ');
    const { failed, lines } = await run(mutant, size ? scale : simulation, size ?? search);
    const [, seed, invariant] = /^seed (\d+) violates invariant (.+?\)) at /m.exec(lines.join('\n')) ?? [];
    if (seed !== undefined) caught++;
    print(
      `| ${mutant.id} | ${mutant.bug} | ${seed ?? (failed ? 'does not start' : `over ${seeds}`)} | ${invariant ?? '-'} |`,
    );
  }
  print('');
  print(`${caught} of ${chosen.length} caught`);
  return caught === chosen.length ? 0 : 1;
}

function isCaught({ expected }: Mutant, { script, search }: Findings): boolean {
  if (expected === 'script') return script !== undefined;
  if (expected === 'search') return search !== undefined;
  return script !== undefined && search !== undefined;
}

const expectation: Readonly<Record<Mutant['expected'], string>> = {
  script: 'script',
  search: 'search',
  both: 'script and search',
};

function rowOf({ id, bug, expected }: Mutant, { script, search }: Findings): string {
  return `| ${id} | ${bug} | ${expectation[expected]} | ${script ?? '-'} | ${search ?? '-'} |`;
}

async function examine(mutant: Mutant, hours: number): Promise<Findings> {
  const script = await catchByScript(mutant);
  if (mutant.expected === 'script' && script !== undefined) return { script, search: undefined };
  const { failed, lines } = await run(mutant, simulation, ['--search', String(Math.ceil(hours * 60))]);
  return { script, search: failed ? (lines[0] ?? 'does not start') : undefined };
}

/** The first scenarios that fail; where none does, the first directed plan. */
async function catchByScript(mutant: Mutant): Promise<string | undefined> {
  const scenarioRun = await run(mutant, scenarios, []);
  if (scenarioRun.failed)
    return (
      scenarioRun.lines
        .slice(0, 3)
        .map((name) => `\`${name}\``)
        .join(', ') || 'does not start'
    );
  const directed = await run(mutant, simulation, ['--directed']);
  if (!directed.failed) return undefined;
  return directed.lines[0]?.replace(/^FAILED ([^:]*):.*$/, 'plan "$1"') ?? 'does not start';
}

/** Runs a test program with the mutant applied. The program fails if it detects the bug. */
async function run(
  { id }: Mutant,
  program: string,
  args: readonly string[],
): Promise<{ readonly failed: boolean; readonly lines: readonly string[] }> {
  const child = spawn(process.execPath, ['--import', loader, program, ...args], {
    env: { ...process.env, BERTH_MUTANT: id },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: timeLimitMs,
  });
  const output: string[] = [];
  child.stdout.setEncoding('utf8').on('data', (text: string) => output.push(text));
  child.stderr.resume();
  const { promise, resolve } = Promise.withResolvers<number | null>();
  child.once('close', resolve);
  const code = await promise;
  const lines = output
    .join('')
    .split('\n')
    .filter((line) => line !== '');
  if (code === null) throw new Error(`${id}: ${program} took longer than ${timeLimitMs / 60_000} minutes`);
  return { failed: code !== 0, lines };
}
