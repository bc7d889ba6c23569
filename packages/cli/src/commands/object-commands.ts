import type { World } from '@berth/world';
import type { Command } from 'commander';
import type { ApiClient } from '../client/api-client.ts';
import { pointInTimeFlag } from '../client/point-in-time.ts';
import type { Terminal } from '../terminal/terminal.ts';
import type { ApplyOptions } from './apply.ts';
import type { DeleteOptions } from './delete.ts';
import type { DescribeOptions } from './describe.ts';
import { drillCommand } from './drill-command.ts';
import { type DryRun, dryRunOf, withDryRunFlag } from './dry-run-flag.ts';
import { oneOf, seconds, wholeNumber } from './flag-values.ts';
import type { GetOptions } from './get-options.ts';
import { historyCommands } from './history-commands.ts';
import { withAllNamespacesFlag } from './list-flags.ts';
import type { LogsOptions } from './logs.ts';
import { placementCommands } from './placement-commands.ts';
import { planCommands } from './plan-commands.ts';
import type { StatusOptions } from './status.ts';
import { streamCommands } from './stream-commands.ts';

/** The dependencies of the commands that connect to a cluster. */
export interface ObjectCommands {
  readonly terminal: Terminal;
  readonly world: World;
  /** Connects, runs `work` and uses its result as the exit code. */
  withClient(work: (client: ApiClient) => Promise<number>): Promise<void>;
}

/** Adds the kubectl-style commands. Their code is loaded when they run. */
export function objectCommands(berth: Command, commands: ObjectCommands): void {
  addReading(berth, commands);
  historyCommands(berth, commands);
  streamCommands(berth, commands);
  placementCommands(berth, commands);
  addWriting(berth, commands);
  planCommands(berth, commands);
  drillCommand(berth.command('drill'), commands);
}

function addReading(berth: Command, { terminal, withClient, world }: ObjectCommands): void {
  berth
    .command('get <types> [names...]')
    .description('list objects as a table')
    .option('-n, --namespace <name>', 'namespace to use')
    .option('-A, --all-namespaces', 'include all namespaces')
    .option('-l, --selector <labels>', 'label selector, e.g. app=web,tier!=test')
    .option('--field-selector <fields>', 'field selector, e.g. spec.nodeName=node-1')
    .option(
      '-o, --output <form>',
      'output format: wide, yaml, json or name; default: a table',
      oneOf(['wide', 'yaml', 'json', 'name']),
    )
    .option('--show-managed-fields', 'include managedFields in yaml and json output')
    .option('-w, --watch', 'watch for changes after listing')
    .option('--at <time>', 'show the state at this time, e.g. 02:13, -10m, or a revision', pointInTimeFlag)
    .action(async (types: string, names: readonly string[], flags: GetOptions) =>
      withClient(async (client) => (await import('./get.ts')).get(client, terminal, [types, ...names], flags)),
    );
  berth
    .command('describe <type> [names...]')
    .description('show the details and events of an object')
    .option('-n, --namespace <name>', 'namespace to use')
    .option('--at <time>', 'show the state at this time, e.g. 02:13, -10m, or a revision', pointInTimeFlag)
    .action(async (type: string, names: readonly string[], flags: DescribeOptions) =>
      withClient(async (client) =>
        (await import('./describe.ts')).describe(client, terminal, world, [type, ...names], flags),
      ),
    );
  berth
    .command('logs [target]')
    .description('print container logs of POD, of one pod of TYPE/NAME, or of the pods that match -l')
    .option('-n, --namespace <name>', 'namespace to use')
    .option(
      '-l, --selector <labels>',
      'label selector, e.g. app=web; prints 10 lines for each pod unless --tail is set',
    )
    .option('-c, --container <name>', 'container name, if the pod has several')
    .option('--all-containers', 'print the logs of all containers in the pod')
    .option('--all-pods', 'print all runs of all pods, including deleted ones, with --prefix')
    .option('--prefix', 'prefix each line with the pod and container name')
    .option('-f, --follow', 'stream new log lines')
    .option('-p, --previous', 'print the logs from before the last restart')
    .option('--timestamps', 'prefix each line with its timestamp')
    .option('--tail <lines>', 'number of recent lines to print', wholeNumber)
    .option(
      '--since <time>',
      'print all runs of all pods, including deleted ones, for this duration, e.g. 5m, 12h',
      seconds,
    )
    .action(async (target: string | undefined, flags: LogsOptions) =>
      withClient(async (client) => (await import('./logs.ts')).logs(client, terminal, target, flags)),
    );
  withAllNamespacesFlag(berth.command('status'))
    .description('show the health of servers, zones, nodes and workloads; exit code 1 if there is a problem')
    .option('-n, --namespace <name>', 'check the workloads of this namespace only')
    .option('-o, --output <form>', 'output format: wide (every problem) or json', oneOf(['wide', 'json']))
    .action(async (flags: StatusOptions) =>
      withClient(async (client) => (await import('./status.ts')).status(client, terminal, flags)),
    );
  berth
    .command('dashboard')
    .description('print a one-time link that signs you in to the dashboard')
    .action(async () => withClient(async (client) => (await import('./dashboard.ts')).dashboard(client, terminal)));
}

function addWriting(berth: Command, { terminal, withClient, world }: ObjectCommands): void {
  withDryRunFlag(berth.command('apply'))
    .description('create or update the objects in manifest files')
    .option('-f, --filename <file...>', 'YAML or JSON file, directory or URL; - is standard input')
    .option('-k, --kustomize <directory>', 'kustomization directory (requires kubectl)')
    .option('-R, --recursive', 'also read subdirectories')
    .option('-n, --namespace <name>', 'namespace for objects that do not specify one')
    .option('--wait', 'wait for the workloads; exit code 3 after a rollback, 4 at the timeout, 5 at a manual step')
    .option('--timeout <time>', 'with --wait: how long to wait, e.g. 90s, 10m (default 10m)', seconds)
    .option(
      '--prune',
      'then delete the objects of the ApplySet that the files no longer have, except data and what is in use',
    )
    .option('--applyset <name>', 'with --prune: the Secret that records the set, or configmaps/NAME')
    .action(async (given: Omit<ApplyOptions, 'dryRun'> & { readonly dryRun: DryRun }) => {
      const flags = { ...given, dryRun: dryRunOf(given.dryRun) };
      if (flags.filename === undefined && flags.kustomize === undefined)
        throw new Error('specify what to apply: -f FILE or -k DIRECTORY');
      return withClient(async (client) => (await import('./apply.ts')).apply(client, terminal, world, flags));
    });
  berth
    .command('delete [type] [names...]')
    .description('delete objects by name, selector or file')
    .option('-n, --namespace <name>', 'namespace to use')
    .option('-f, --filename <file...>', 'delete the objects in these files, directories or URLs')
    .option('-k, --kustomize <directory>', 'kustomization directory (requires kubectl)')
    .option('-R, --recursive', 'also read subdirectories')
    .option('-l, --selector <labels>', 'label selector, e.g. app=web,tier!=test')
    .option('--all', 'delete all objects of the type')
    .option('--grace-period <seconds>', 'how long containers may take to stop', wholeNumber)
    .option('--ignore-not-found', 'do not treat a missing object as an error')
    .option('--no-wait', 'return immediately; default: wait until the objects are gone')
    .action(async (type: string | undefined, names: readonly string[], flags: DeleteOptions) =>
      withClient(async (client) => {
        const { deleteObjects } = await import('./delete.ts');
        return deleteObjects(client, terminal, type === undefined ? [] : [type, ...names], flags);
      }),
    );
  berth
    .command('scale <type> [names...]')
    .description('set the number of replicas of TYPE/NAME or TYPE NAME')
    .requiredOption('--replicas <count>', 'desired number of replicas', wholeNumber)
    .option('-n, --namespace <name>', 'namespace to use')
    .action(async (type: string, names: readonly string[], flags: { replicas: number; namespace?: string }) =>
      withClient(async (client) => (await import('./scale.ts')).scale(client, terminal, [type, ...names], flags)),
    );
}
