import { enableCompileCache } from 'node:module';
import { parseArgs } from 'node:util';
import { runHours } from './commands/hours-command.ts';
import { print, printProgress } from './commands/output.ts';
import { runDirected, runSearch } from './commands/scripted-command.ts';
import { runSeed } from './commands/seed-command.ts';
import { runShrink } from './commands/shrink-command.ts';

const usage = `usage: npm run sim -- OPTION
  --seed N          run one seed twice, print what happened, and check that both trace hashes are equal
  --hours H         search on all cores until H hours are simulated (--from N: first seed, default 1)
  --shrink SEED     minimize the plan of a failing seed; the plan goes to standard output
  --directed        run the directed plans
  --search SEEDS    run this many seeds in one thread, up to the first failure (--from N)

usage: npm run sim -- --cluster [OPTION]
  --search SEEDS    run this many seeds of the whole cluster, up to the first failure (default 100; --from N: first seed)
  --minutes M       search for this long instead
  --keep-going      continue the search after a failure
  --short           draw short scenarios, as the tests do
  --operations      add a database and overlapping operations to each scenario
  --recoveries      like --operations, and end with recoveries and restores of the cluster
  --conversions     like --operations, and move the volumes of the database's node to other file systems
  --canaries        add a Deployment with canary and zone steps, and a release that fails
  --deletions       add applications whose claims or namespaces are deleted, and restore some
  --wakes           add a workload that scales to zero, and requests for it
  --overload        limit the bandwidth and the servers' CPU, and add shortages of both
  --hashes FILE     write the hash of every seed to this file
  --verify FILE     run the seeds of such a file again, in reverse order, and compare their hashes
  --seed N          run one seed twice, and check that both hashes are equal
  --shrink SEED     minimize the scenario of a failing seed; the scenario goes to standard output
  --replay FILE     run a scenario file; may be given several times
  --trace           with --seed or --replay, print every fault, write, container start and log entry

Exit codes: 0 success, 1 failure, 2 usage error.`;

/** Length of the safety phase of every drawn plan. */
const safetyMs = 60_000;

class UsageError extends Error {}

/** A program's exit code. */
async function main(): Promise<number> {
  const { values } = parse();
  const from = wholeNumber('--from', values.from ?? '1');
  const hours = values.hours === undefined ? undefined : positive('--hours', values.hours);
  if (values.help === true) {
    print(usage);
    return 0;
  }
  if (values.cluster === true) return runCluster(values, from);
  if (values.seed !== undefined) return runSeed(wholeNumber('--seed', values.seed), safetyMs);
  if (hours !== undefined) return runHours(hours, from);
  if (values.shrink !== undefined) return runShrink(wholeNumber('--shrink', values.shrink), safetyMs);
  if (values.directed === true) return runDirected();
  if (values.search !== undefined) return runSearch(wholeNumber('--search', values.search), from, safetyMs);
  throw new UsageError('no option was given');
}

async function runCluster(values: ReturnType<typeof parse>['values'], from: number): Promise<number> {
  // It imports the whole product, which takes seconds without the compile cache.
  enableCompileCache();
  const commands = await import('./commands/cluster-command.ts');
  const options = {
    traces: values.trace === true,
    isShort: values.short === true,
    hasOperations: values.operations === true || values.recoveries === true || values.conversions === true,
    hasConversions: values.conversions === true,
    hasRecoveries: values.recoveries === true,
    hasCanaries: values.canaries === true,
    hasOverload: values.overload === true,
    hasDeletions: values.deletions === true,
    hasWakes: values.wakes === true,
  };
  if (values.hours !== undefined || values.directed === true)
    throw new UsageError('--hours and --directed cannot be used with --cluster');
  if (values.seed !== undefined) return commands.runClusterSeed(wholeNumber('--seed', values.seed), options);
  if (values.shrink !== undefined) return commands.shrinkClusterSeed(wholeNumber('--shrink', values.shrink), options);
  if (values.replay !== undefined) return commands.replayScenarios(values.replay, options);
  if (values.verify !== undefined) return commands.verifyHashes(values.verify);
  const isTimed = values.minutes !== undefined;
  return commands.searchCluster({
    ...options,
    from,
    seeds: wholeNumber('--search', values.search ?? (isTimed ? '1000000000' : '100')),
    minutes: positive('--minutes', values.minutes ?? '1000000'),
    keepsGoing: values['keep-going'] === true,
    hashFile: values.hashes,
  });
}

function parse() {
  try {
    return parseArgs({
      options: {
        help: { type: 'boolean', short: 'h' },
        seed: { type: 'string' },
        hours: { type: 'string' },
        from: { type: 'string' },
        shrink: { type: 'string' },
        directed: { type: 'boolean' },
        search: { type: 'string' },
        cluster: { type: 'boolean' },
        minutes: { type: 'string' },
        'keep-going': { type: 'boolean' },
        hashes: { type: 'string' },
        verify: { type: 'string' },
        replay: { type: 'string', multiple: true },
        operations: { type: 'boolean' },
        recoveries: { type: 'boolean' },
        conversions: { type: 'boolean' },
        canaries: { type: 'boolean' },
        deletions: { type: 'boolean' },
        wakes: { type: 'boolean' },
        overload: { type: 'boolean' },
        short: { type: 'boolean' },
        trace: { type: 'boolean' },
      },
    });
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

function wholeNumber(option: string, text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new UsageError(`${option} must be a non-negative integer, got "${text}"`);
  return Number(text);
}

function positive(option: string, text: string): number {
  const number = Number(text);
  if (!(number > 0 && number <= 1_000_000)) throw new UsageError(`${option} must be a positive number, got "${text}"`);
  return number;
}

try {
  process.exitCode = await main();
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  printProgress(`${error.message}\n\n${usage}`);
  process.exitCode = 2;
}
