import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { messageOf } from '@berth/world';
import { type ClusterResult, runScenario } from '../cluster/cluster-run.ts';
import { invariantNames, type Violation } from '../cluster/invariants/violation.ts';
import { formatScenario, parseScenario, type Scenario } from '../cluster/scenario/scenario.ts';
import { generateScenario, type ScenarioOptions } from '../cluster/scenario/scenario-generation.ts';
import { shrinkScenario } from '../cluster/scenario/scenario-shrinking.ts';
import { counted, print, printProgress } from './output.ts';

const shrinkRunsMax = 150;
const progressSeeds = 25;

/** The options that add steps to a scenario, by their flags. */
const additions = Object.entries({
  operations: 'hasOperations',
  canaries: 'hasCanaries',
  deletions: 'hasDeletions',
  wakes: 'hasWakes',
  recoveries: 'hasRecoveries',
  conversions: 'hasConversions',
  overload: 'hasOverload',
} as const);
const hashLine =
  /^(\d+) (short|full)((?:\+(?:operations|canaries|deletions|wakes|recoveries|conversions|overload))*) ([0-9a-f]{16})$/;

export interface ClusterOptions extends ScenarioOptions {
  readonly traces: boolean;
}

export interface ClusterSearch extends ClusterOptions {
  readonly from: number;
  readonly seeds: number;
  /** Real minutes after which no further seed is started. */
  readonly minutes: number;
  /** Continues after a failure. */
  readonly keepsGoing: boolean;
  /** Gets a line with the hash of every seed, for `verifyHashes`. */
  readonly hashFile: string | undefined;
}

function describe({ atMs, invariant, message }: Violation): string {
  return `invariant ${invariant} (${invariantNames[invariant]}) at ${(atMs / 1000).toFixed(1)} s: ${message}`;
}

function cpuSeconds(): number {
  const { system, user } = process.cpuUsage();
  return (system + user) / 1e6;
}

/** Runs seeds in one thread. Returns the exit code. */
export async function searchCluster(options: ClusterSearch): Promise<number> {
  const { from, hashFile, isShort, keepsGoing, minutes, seeds } = options;
  const flags = additions.filter(([, option]) => options[option]).map(([flag]) => flag);
  const endMs = performance.now() + minutes * 60_000;
  let [count, failures, simulatedMs] = [0, 0, 0];
  const summary = (): string =>
    `${counted(count, 'seed')} from ${from}, ${counted(failures, 'failure')}: ${Math.round(simulatedMs / 1000)} simulated seconds in ${Math.round(cpuSeconds())} CPU seconds`;
  if (hashFile !== undefined) await writeFile(hashFile, '');
  while (count < seeds && performance.now() < endMs && (failures === 0 || keepsGoing)) {
    const seed = from + count++;
    const result = await runScenario(generateScenario(seed, options));
    simulatedMs += result.simulatedMs;
    if (hashFile !== undefined)
      await appendFile(hashFile, `${seed} ${[isShort ? 'short' : 'full', ...flags].join('+')} ${result.hash}\n`);
    if (result.violation !== undefined) {
      failures++;
      print(`seed ${seed} violates ${describe(result.violation)}`);
      printProgress(
        `To minimize it: npm run -s sim -- --cluster ${isShort ? '--short ' : ''}${flags.map((flag) => `--${flag} `).join('')}--shrink ${seed} > scenario.json`,
      );
    }
    if (count % progressSeeds === 0) printProgress(summary());
  }
  print(summary());
  return failures === 0 ? 0 : 1;
}

/** Runs the seeds of a hash file again, the last one first, so that a seed that depends on earlier ones differs. */
export async function verifyHashes(file: string): Promise<number> {
  let entries: readonly HashEntry[];
  try {
    entries = parseHashes(await readFile(file, 'utf8'));
  } catch (error) {
    printProgress(`${file}: ${messageOf(error)}`);
    return 2;
  }
  let [count, differences, escapes] = [0, 0, 0];
  const summary = (): string =>
    `${counted(count, 'seed')} repeated, ${counted(differences, 'difference')}, ${counted(escapes, 'escape')} in ${Math.round(cpuSeconds())} CPU seconds`;
  for (const { hash: expected, seed, ...options } of entries.toReversed()) {
    const { hash, violation } = await runScenario(generateScenario(seed, options));
    if (hash !== expected) {
      differences++;
      print(`seed ${seed} has the hash ${hash} instead of ${expected}`);
    }
    if (violation?.invariant === 0) {
      escapes++;
      print(`seed ${seed} violates ${describe(violation)}`);
    }
    if (++count % progressSeeds === 0) printProgress(summary());
  }
  print(summary());
  return differences + escapes === 0 ? 0 : 1;
}

interface HashEntry extends ScenarioOptions {
  readonly seed: number;
  readonly hash: string;
}

function parseHashes(text: string): HashEntry[] {
  return text
    .trimEnd()
    .split('\n')
    .map((line, index) => {
      const [, seed, length, flags = '', hash] = hashLine.exec(line) ?? [];
      if (hash === undefined)
        throw new Error(`line ${index + 1} must have a seed, "short" or "full", and a hash, got "${line}"`);
      return {
        seed: Number(seed),
        isShort: length === 'short',
        ...Object.fromEntries(additions.map(([flag, option]) => [option, flags.includes(flag)])),
        hash,
      };
    });
}

/** Runs a seed twice, and compares the hashes. */
export async function runClusterSeed(seed: number, { traces, ...options }: ClusterOptions): Promise<number> {
  const scenario = generateScenario(seed, options);
  print(formatScenario(scenario));
  const first = await runScenario(scenario, { traces });
  // A long trace would still be on its way into a pipe during the second run, which counts as an escape.
  const { hash } = await runScenario(scenario);
  const code = report(`seed ${seed}`, first);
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
