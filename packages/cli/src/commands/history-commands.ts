import type { Command } from 'commander';
import { momentFlag } from '../client/named-moment.ts';
import type { RestoreOptions } from '../restore/restore.ts';
import type { DiffOptions } from './diff.ts';
import { oneOf, wholeNumber } from './flag-values.ts';
import type { HistoryOptions } from './history.ts';
import type { ManifestRun } from './manifest-run.ts';
import type { ObjectCommands } from './object-commands.ts';
import type { WhyOptions } from './why.ts';

const changesDefault = 20;

/** Adds the commands that look back. Their code is loaded when they run. */
export function historyCommands(berth: Command, { terminal, withClient, world }: ObjectCommands): void {
  berth
    .command('history [words...]')
    .description('who changed what, newest first: of KIND/NAME, a KIND, or everything')
    .option('-n, --namespace <name>', 'where to look')
    .option('-A, --all-namespaces', 'look everywhere')
    .option('--limit <count>', 'changes at most', wholeNumber, changesDefault)
    .option('--since <time>', 'only what happened after that', momentFlag)
    .option('--until <time>', 'only what happened up to then', momentFlag)
    .option('-o, --output <form>', 'wide: every field that changed; json', oneOf(['wide', 'json']))
    .action(async (words: readonly string[], flags: HistoryOptions) =>
      withClient(async (client) => (await import('./history.ts')).history(client, terminal, words, flags)),
    );
  berth
    .command('why <words...>')
    .description('the chain of causes of KIND/NAME, back to a person, a fault or a timer')
    .option('-n, --namespace <name>', 'where to look')
    .option('--at <time>', 'as it was, e.g. at 02:13, -10m, or a revision', momentFlag)
    .option('--all', 'every step of a long chain')
    .option('-o, --output <form>', 'json', oneOf(['json']))
    .action(async (words: readonly string[], flags: WhyOptions) =>
      withClient(async (client) => (await import('./why.ts')).why(client, terminal, words, flags)),
    );
  berth
    .command('diff [words...]')
    .description('what applying files would change, or what has changed of KIND/NAME or a KIND since a moment')
    .option('-f, --filename <file...>', 'YAML or JSON; a folder of them, or a URL; - is standard input')
    .option('-k, --kustomize <folder>', 'what kubectl makes of a folder with a kustomization.yaml')
    .option('-R, --recursive', 'also folders within the folders')
    .option('-n, --namespace <name>', 'where to look')
    .option('--at <time>', 'since when, e.g. 02:13, -10m, or a revision', momentFlag)
    .option('--to <time>', 'until when; default: now', momentFlag)
    .action(async (words: readonly string[], flags: DiffOptions & ManifestRun) =>
      withClient(async (client) => {
        const { diff, diffFiles } = await import('./diff.ts');
        const hasFiles = flags.filename !== undefined || flags.kustomize !== undefined;
        if (hasFiles && (words.length > 0 || flags.at !== undefined))
          throw new Error('files are compared with what is there now: leave names and --at away');
        return hasFiles ? diffFiles(client, terminal, world, flags) : diff(client, terminal, words, flags);
      }),
    );
  berth
    .command('restore <words...>')
    .description('make KIND/NAME as it was, also when it is gone; shows the difference and asks')
    .option('-n, --namespace <name>', 'where to look')
    .requiredOption('--at <time>', 'when they were right, e.g. 02:13, -10m, or a revision', momentFlag)
    .option('--content', 'of a namespace also what was in it')
    .option('--rerun-jobs', 'run Jobs again that had finished; by default they come back finished')
    .option('--yes', 'do not ask')
    .action(async (words: readonly string[], flags: RestoreOptions) =>
      withClient(async (client) => (await import('../restore/restore.ts')).restore(client, terminal, words, flags)),
    );
}
