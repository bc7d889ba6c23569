import type { Command } from 'commander';
import type { ManifestRun } from '../apply/manifest-run.ts';
import { pointInTimeFlag } from '../client/point-in-time.ts';
import type { RestoreOptions } from '../restore/restore.ts';
import type { DiffOptions } from './diff.ts';
import { oneOf, wholeNumber } from './flag-values.ts';
import type { HistoryOptions } from './history.ts';
import type { ObjectCommands } from './object-commands.ts';
import type { WhyOptions } from './why.ts';

const changesDefault = 20;

/** Adds the commands that read the change history. Their code is loaded when they run. */
export function historyCommands(berth: Command, { terminal, withClient, world }: ObjectCommands): void {
  berth
    .command('history [objects...]')
    .description('show who changed what, newest first, for KIND/NAME, a KIND or all objects')
    .option('-n, --namespace <name>', 'namespace to use')
    .option('-A, --all-namespaces', 'include all namespaces')
    .option('--limit <count>', 'maximum number of changes', wholeNumber, changesDefault)
    .option('--since <time>', 'only changes after this time', pointInTimeFlag)
    .option('--until <time>', 'only changes up to this time', pointInTimeFlag)
    .option('-o, --output <form>', 'output format: wide (every changed field) or json', oneOf(['wide', 'json']))
    .action(async (args: readonly string[], flags: HistoryOptions) =>
      withClient(async (client) => (await import('./history.ts')).history(client, terminal, args, flags)),
    );
  berth
    .command('why <objects...>')
    .description('trace the causes of the state of KIND/NAME back to a user, a failure or a timer')
    .option('-n, --namespace <name>', 'namespace to use')
    .option('--at <time>', 'use the state at this time, e.g. 02:13, -10m, or a revision', pointInTimeFlag)
    .option('--all', 'show every step of a long chain')
    .option('-o, --output <form>', 'output format: json', oneOf(['json']))
    .action(async (args: readonly string[], flags: WhyOptions) =>
      withClient(async (client) => (await import('./why.ts')).why(client, terminal, args, flags)),
    );
  berth
    .command('diff [objects...]')
    .description('show what applying files would change, or how KIND/NAME or a KIND has changed since a given time')
    .option('-f, --filename <file...>', 'YAML or JSON file, directory or URL; - is standard input')
    .option('-k, --kustomize <directory>', 'kustomization directory (requires kubectl)')
    .option('-R, --recursive', 'also read subdirectories')
    .option('-n, --namespace <name>', 'namespace to use')
    .option('--at <time>', 'start of the comparison, e.g. 02:13, -10m, or a revision', pointInTimeFlag)
    .option('--to <time>', 'end of the comparison; default: now', pointInTimeFlag)
    .action(async (args: readonly string[], flags: DiffOptions & ManifestRun) =>
      withClient(async (client) => {
        const { diff, diffFiles } = await import('./diff.ts');
        const hasFiles = flags.filename !== undefined || flags.kustomize !== undefined;
        if (hasFiles && (args.length > 0 || flags.at !== undefined))
          throw new Error('files are compared with the live objects and cannot be combined with names or --at');
        return hasFiles ? diffFiles(client, terminal, world, flags) : diff(client, terminal, args, flags);
      }),
    );
  berth
    .command('restore <objects...>')
    .description('restore KIND/NAME to a past state, even if it was deleted; shows the diff and asks for confirmation')
    .option('-n, --namespace <name>', 'namespace to use')
    .option(
      '--at <time>',
      'time to restore to, e.g. 02:13, -10m, or a revision; omit it to undo the deletion of one claim',
      pointInTimeFlag,
    )
    .option('--content', 'for a namespace, also restore the objects in it')
    .option('--rerun-jobs', 'rerun Jobs that had finished; by default they are restored as finished')
    .option('--yes', 'do not ask for confirmation')
    .action(async (args: readonly string[], flags: Partial<RestoreOptions>) =>
      withClient(async (client) => (await import('../restore/restore.ts')).restore(client, terminal, args, flags)),
    );
}
