import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { clusterMutants } from './planted/cluster-mutants.ts';
import type { Mutant } from './planted/mutant.ts';
import { raftMutants } from './planted/raft-mutants.ts';
import type { Outcome, Suite, Trial } from './trial.ts';

const pathOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
const simulation = pathOf('../../packages/simulation/src/main.ts');
const scenarios = pathOf('../../packages/raft/test/scenario-main.ts');
const timeLimitMs = 60 * 60_000;

type Finding = readonly [isCaught: boolean, ...cells: readonly string[]];

/** The scripts of Raft, and a search of at most `hours` simulated hours for each mutant. */
export function raftSuite(hours: number): Suite {
  return {
    columns: ['#', 'injected bug', 'to be caught by', 'caught by script', 'caught by search'],
    concurrency: availableParallelism(),
    trials: trialsOf(raftMutants, async (mutant) => {
      const { expected } = mutant;
      const script = await failingScript(mutant);
      if (expected === 'script' && script !== undefined) return [true, expected, script, '-'];
      const [search] = await failureOf(mutant, simulation, '--search', String(Math.ceil(hours * 60)));
      const isCaught = search !== undefined && (expected === 'search' || script !== undefined);
      return [isCaught, expected === 'both' ? 'script and search' : expected, script ?? '-', search ?? '-'];
    }),
  };
}

/** A search of the whole cluster, with at most `seeds` seeds for each mutant. */
export function clusterSuite(from: number, seeds: number): Suite {
  return {
    columns: ['#', 'injected bug', 'seed', 'violated invariant'],
    concurrency: 1,
    trials: trialsOf(clusterMutants, async (mutant) => {
      const { scaleArguments, searchArguments = [] } = mutant;
      const lines = await (scaleArguments === undefined
        ? failureOf(mutant, simulation, '--cluster', ...searchArguments, '--from', `${from}`, '--search', `${seeds}`)
        : failureOf(mutant, pathOf('../scale/main.ts'), ...scaleArguments.split(' ')));
      if (lines.length === 0) return [false, `over ${seeds}`, '-'];
      const [, seed, invariant] = /^seed (\d+) violates invariant (.+?\)) at /m.exec(lines.join('\n')) ?? [];
      if (seed === undefined || invariant === undefined) throw new Error(`no invariant is violated: ${lines.at(-1)}`);
      return [true, seed, invariant];
    }),
  };
}

function trialsOf(mutants: readonly Mutant[], examine: (mutant: Mutant) => Promise<Finding>): readonly Trial[] {
  return mutants.map((mutant) => ({
    name: mutant.id,
    files: mutant.patches.map(({ file }) => file),
    async run(): Promise<Outcome> {
      const [isCaught, ...cells] = await examine(mutant);
      const problems = isCaught ? [] : [`survived: ${mutant.id}, ${mutant.bug}`];
      return { cells: [mutant.bug, ...cells], total: 1, caught: Number(isCaught), problems };
    },
  }));
}

/** The first scenarios that fail; where none does, the first directed plan. */
async function failingScript(mutant: Mutant): Promise<string | undefined> {
  const names = (await failureOf(mutant, scenarios)).slice(0, 3);
  if (names.length > 0) return names.map((name) => `\`${name}\``).join(', ');
  const [plan] = await failureOf(mutant, simulation, '--directed');
  return plan?.replace(/^FAILED ([^:]*):.*$/, 'plan "$1"');
}

/** The output of a test program that has detected the mutant, or no lines if it has passed. */
async function failureOf({ patches }: Mutant, program: string, ...args: readonly string[]): Promise<readonly string[]> {
  const child = spawn(process.execPath, ['--import', pathOf('patch-loader.ts'), program, ...args], {
    env: { ...process.env, BERTH_PATCHES: JSON.stringify(patches) },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: timeLimitMs,
  });
  const [output, errors, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  if (code === null) throw new Error(`${program} was killed, or took longer than ${timeLimitMs / 60_000} minutes`);
  if (code !== 0 && output.trim() === '') throw new Error(`${program} failed without a result:\n${errors}`);
  return code === 0 ? [] : output.split('\n').filter((line) => line !== '');
}
