import { readFile } from 'node:fs/promises';
import { messageOf } from '@berth/world';
import { type ClusterResult, runScenario } from '../cluster/cluster-run.ts';
import { invariantNames, type Violation } from '../cluster/invariants/violation.ts';
import { formatScenario, parseScenario, type Scenario } from '../cluster/scenario/scenario.ts';
import { generateScenario } from '../cluster/scenario/scenario-generation.ts';
import { shrinkScenario } from '../cluster/scenario/scenario-shrinking.ts';
import { counted, print, printProgress } from './output.ts';

const shrinkRunsMax = 150;
const progressSeeds = 25;

export interface ClusterOptions {
  readonly traces: boolean;
  readonly isShort: boolean;
}

export interface ClusterSearch extends ClusterOptions {
  readonly from: number;
  readonly seeds: number;
  /** Real minutes after which no further seed is started. */
  readonly minutes: number;
  /** Continues after a failure. */
  readonly keepsGoing: boolean;
  /** Prints the hash of every seed. */
  readonly printsHashes: boolean;
}

function describe({ atMs, invariant, message }: Violation): string {
  return `invariant ${invariant} (${invariantNames[invariant]}) at ${(atMs / 1000).toFixed(1)} s: ${message}`;
}

function cpuSeconds(): number {
  const { system, user } = process.cpuUsage();
  return (system + user) / 1e6;
}

/** Runs seeds in one thread. Returns the exit code. */
export async function searchCluster({
  from,
  isShort,
  keepsGoing,
  minutes,
  printsHashes,
  seeds,
}: ClusterSearch): Promise<number> {
  const endMs = performance.now() + minutes * 60_000;
  let [count, failures, simulatedMs] = [0, 0, 0];
  const summary = (): string =>
    `${counted(count, 'seed')} from ${from}, ${counted(failures, 'failure')}: ${Math.round(simulatedMs / 1000)} simulated seconds in ${Math.round(cpuSeconds())} CPU seconds`;
  while (count < seeds && performance.now() < endMs && (failures === 0 || keepsGoing)) {
    const seed = from + count++;
    const result = await runScenario(generateScenario(seed, { isShort }));
    simulatedMs += result.simulatedMs;
    if (printsHashes) print(`seed ${seed} has the hash ${result.hash}`);
    if (result.violation !== undefined) {
      failures++;
      print(`seed ${seed} violates ${describe(result.violation)}`);
      printProgress(
        `To minimize it: npm run -s sim -- --cluster ${isShort ? '--short ' : ''}--shrink ${seed} > scenario.json`,
      );
    }
    if (count % progressSeeds === 0) printProgress(summary());
  }
  print(summary());
  return failures === 0 ? 0 : 1;
}

/** Runs a seed twice, and compares the hashes. */
export async function runClusterSeed(seed: number, { isShort, traces }: ClusterOptions): Promise<number> {
  const scenario = generateScenario(seed, { isShort });
  print(formatScenario(scenario));
  const first = await runScenario(scenario, { traces });
  const code = report(`seed ${seed}`, first);
  const { hash } = await runScenario(scenario);
  if (hash === first.hash) return code;
  print(`not deterministic: the second run has the hash ${hash}`);
  return 1;
}

export async function replayScenarios(files: readonly string[], { traces }: ClusterOptions): Promise<number> {
  let code = 0;
  for (const file of files) {
    let scenario: Scenario;
    try {
      scenario = parseScenario(await readFile(file, 'utf8'));
    } catch (error) {
      printProgress(`${file}: ${messageOf(error)}`);
      return 2;
    }
    code = Math.max(code, report(file, await runScenario(scenario, { traces })));
  }
  return code;
}

/** Prints the shrunk scenario to standard output. */
export async function shrinkClusterSeed(seed: number, options: ClusterOptions): Promise<number> {
  const original = generateScenario(seed, options);
  let { violation } = await runScenario(original);
  if (violation === undefined) {
    printProgress(`seed ${seed} does not fail`);
    return 1;
  }
  const { invariant } = violation;
  const fails = async (candidate: Scenario): Promise<boolean> => {
    const found = (await runScenario(candidate)).violation;
    if (found?.invariant !== invariant) return false;
    violation = found;
    printProgress(`still fails with ${counted(candidate.steps.length, 'step')}`);
    return true;
  };
  const { runs, scenario } = await shrinkScenario(original, fails, shrinkRunsMax);
  print(formatScenario(scenario));
  printProgress(
    `${original.steps.length} steps became ${scenario.steps.length} in ${counted(runs, 'run')}; they violate ${describe(violation)}`,
  );
  printProgress('To replay them: npm run sim -- --cluster --replay scenario.json --trace');
  return 0;
}

function report(name: string, { events, hash, simulatedMs, trace, violation, writes }: ClusterResult): number {
  for (const line of trace) print(line);
  const verdict = violation === undefined ? 'keeps all invariants' : `violates ${describe(violation)}`;
  print(`${name} ${verdict}`);
  print(`${Math.round(simulatedMs / 1000)} simulated seconds, ${events} events, ${writes} writes, hash ${hash}`);
  return violation === undefined ? 0 : 1;
}
