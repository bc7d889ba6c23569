import type { World } from '@berth/world';
import type { Command } from 'commander';
import type { ApiClient } from '../client/api-client.ts';
import { momentFlag } from '../client/named-moment.ts';
import type { Terminal } from '../terminal/terminal.ts';
import type { ApplyOptions } from './apply.ts';
import type { DeleteOptions } from './delete.ts';
import type { DescribeOptions } from './describe.ts';
import { oneOf, seconds, wholeNumber } from './flag-values.ts';
import type { GetOptions } from './get-options.ts';
import { historyCommands } from './history-commands.ts';
import type { LogsOptions } from './logs.ts';
import { placementCommands } from './placement-commands.ts';
import type { StatusOptions } from './status.ts';
import { streamCommands } from './stream-commands.ts';

/** What the commands that talk to a cluster share. */
export interface ObjectCommands {
  readonly terminal: Terminal;
  readonly world: World;
  /** Connects, does the work, and makes its answer the exit code. */
  withClient(work: (client: ApiClient) => Promise<number>): Promise<void>;
}

/** Adds the commands that do with any cluster what kubectl does. Their code is loaded when they run. */
export function objectCommands(berth: Command, commands: ObjectCommands): void {
  addReading(berth, commands);
  historyCommands(berth, commands);
  streamCommands(berth, commands);
  placementCommands(berth, commands);
  addWriting(berth, commands);
}

function addReading(berth: Command, { terminal, withClient, world }: ObjectCommands): void {
  berth
    .command('get <types> [names...]')
    .description('list objects as a table')
    .option('-n, --namespace <name>', 'where to look')
    .option('-A, --all-namespaces', 'look everywhere')
    .option('-l, --selector <labels>', 'e.g. app=web,tier!=test')
    .option('--field-selector <fields>', 'e.g. spec.nodeName=node-1')
    .option(
      '-o, --output <form>',
      "wide, yaml, json or name; default: the server's table",
      oneOf(['wide', 'yaml', 'json', 'name']),
    )
    .option('--show-managed-fields', 'with yaml and json: who set which field')
    .option('-w, --watch', 'go on with every change')
    .option('--at <time>', 'as it was, e.g. at 02:13, -10m, or a revision', momentFlag)
    .action(async (types: string, names: readonly string[], flags: GetOptions) =>
      withClient(async (client) => (await import('./get.ts')).get(client, terminal, [types, ...names], flags)),
    );
  berth
    .command('describe <type> [names...]')
    .description('an object in full, and its events')
    .option('-n, --namespace <name>', 'where to look')
    .option('--at <time>', 'as it was, e.g. at 02:13, -10m, or a revision', momentFlag)
    .action(async (type: string, names: readonly string[], flags: DescribeOptions) =>
      withClient(async (client) =>
        (await import('./describe.ts')).describe(client, terminal, world, [type, ...names], flags),
      ),
    );
  berth
    .command('logs [target]')
    .description('output of containers: POD, TYPE/NAME for one of its pods, or -l for several')
    .option('-n, --namespace <name>', 'where to look')
    .option('-l, --selector <labels>', 'of all pods with these labels, e.g. app=web; 10 lines each unless --tail says')
    .option('-c, --container <name>', 'where the pod has several')
    .option('--all-containers', 'of every container of the pod')
    .option('--prefix', 'put pod and container before every line')
    .option('-f, --follow', 'go on with what comes')
    .option('-p, --previous', 'of the run before the last restart')
    .option('--timestamps', 'put the time before every line')
    .option('--tail <lines>', 'only so many from the end', wholeNumber)
    .option('--since <time>', 'only of the last e.g. 90s, 5m, 2h', seconds)
    .action(async (target: string | undefined, flags: LogsOptions) =>
      withClient(async (client) => (await import('./logs.ts')).logs(client, terminal, target, flags)),
    );
  berth
    .command('status')
    .description('show the health of servers, zones, nodes and workloads; exit code 1 if there is a problem')
    .option('-n, --namespace <name>', 'check the workloads of this namespace only')
    .option('-o, --output <form>', 'wide: list every problem; json', oneOf(['wide', 'json']))
    .action(async (flags: StatusOptions) =>
      withClient(async (client) => (await import('./status.ts')).status(client, terminal, flags)),
    );
  berth
    .command('dashboard')
    .description('print a link that lets a browser see the cluster as you; good once')
    .action(async () => withClient(async (client) => (await import('./dashboard.ts')).dashboard(client, terminal)));
}

function addWriting(berth: Command, { terminal, withClient, world }: ObjectCommands): void {
  berth
    .command('apply')
    .description('create what the files describe, or change it to be so')
    .option('-f, --filename <file...>', 'YAML or JSON; a folder of them, or a URL; - is standard input')
    .option('-k, --kustomize <folder>', 'what kubectl makes of a folder with a kustomization.yaml')
    .option('-R, --recursive', 'also folders within the folders')
    .option('-n, --namespace <name>', 'for objects that name none')
    .option('--dry-run', 'ask the server, store nothing', false)
    .action(async (flags: ApplyOptions) => {
      if (flags.filename === undefined && flags.kustomize === undefined)
        throw new Error('name what to apply: -f FILE or -k FOLDER');
      return withClient(async (client) => (await import('./apply.ts')).apply(client, terminal, world, flags));
    });
  berth
    .command('delete [type] [names...]')
    .description('delete objects by name, selector or file')
    .option('-n, --namespace <name>', 'where to look')
    .option('-f, --filename <file...>', 'what these files, folders or URLs describe')
    .option('-k, --kustomize <folder>', 'what kubectl makes of a folder with a kustomization.yaml')
    .option('-R, --recursive', 'also folders within the folders')
    .option('-l, --selector <labels>', 'e.g. app=web,tier!=test')
    .option('--all', 'all of the type')
    .option('--grace-period <seconds>', 'how long containers may take to stop', wholeNumber)
    .option('--ignore-not-found', 'what is gone already is no error')
    .option('--no-wait', 'return at once; default: when the objects are gone')
    .action(async (type: string | undefined, names: readonly string[], flags: DeleteOptions) =>
      withClient(async (client) => {
        const { deleteObjects } = await import('./delete.ts');
        return deleteObjects(client, terminal, type === undefined ? [] : [type, ...names], flags);
      }),
    );
  berth
    .command('scale <type> [names...]')
    .description('set how many copies run: TYPE/NAME, or TYPE NAME')
    .requiredOption('--replicas <count>', 'wanted copies', wholeNumber)
    .option('-n, --namespace <name>', 'where to look')
    .action(async (type: string, names: readonly string[], flags: { replicas: number; namespace?: string }) =>
      withClient(async (client) => (await import('./scale.ts')).scale(client, terminal, [type, ...names], flags)),
    );
}
