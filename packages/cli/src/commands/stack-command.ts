import { type Command, InvalidArgumentError } from 'commander';
import type { StackLogsOptions } from '../stack/stack-logs.ts';
import type { StackPlace } from '../stack/stack-objects.ts';
import type { ProjectFlags, ReadStack } from '../stack/stack-project.ts';
import { collected, seconds, wholeNumber } from './flag-values.ts';
import type { ObjectCommands } from './object-commands.ts';

interface PlaceFlags {
  readonly namespace?: string;
}

interface WaitFlags extends PlaceFlags {
  readonly timeout: number;
  readonly wait: boolean;
}

interface DiffFlags extends ProjectFlags {
  readonly registryAuth: boolean;
}

interface DeployFlags extends DiffFlags, WaitFlags {
  readonly dryRun: boolean;
  readonly push: boolean;
}

/** Connects, finds the namespace of the stack, and makes the result of the work the exit code. */
type WithPlace = (name: string, flags: PlaceFlags, work: (place: StackPlace) => Promise<number>) => Promise<void>;

const usualTimeoutSeconds = 600;

/** `berth stack`: Compose files as they are. */
export function stackCommand(stack: Command, commands: ObjectCommands): void {
  const { terminal, withClient, world } = commands;
  stack.description('run applications that Compose files describe');
  const withPlace: WithPlace = (name, flags, work) =>
    withClient(async (client) => {
      const { namespaceOf } = await import('../stack/stack-objects.ts');
      const namespace = await namespaceOf(client, name, flags.namespace);
      return work({ client, terminal, world, stack: name, namespace });
    });
  addFileCommands(stack, commands, withPlace);
  stack
    .command('ls')
    .description('all stacks, and how many of their services are ready')
    .option('-n, --namespace <name>', 'only the stacks of this namespace')
    .action(async (flags: PlaceFlags) =>
      withClient(async (client) =>
        (await import('../stack/stack-tables.ts')).listStacks({ client, terminal, world }, flags),
      ),
    );
  withNamespaceFlag(stack.command('ps <name>'))
    .description('services of a stack, their replicas and ports; exit code 1 when one is not ready')
    .action(async (name: string, flags: PlaceFlags) =>
      withPlace(name, flags, async (place) => (await import('../stack/stack-tables.ts')).showStack(place)),
    );
  addLogs(stack.command('logs <name> [services...]'), withPlace);
  addChanges(stack, withPlace);
}

function addFileCommands(stack: Command, { terminal }: ObjectCommands, withPlace: WithPlace): void {
  const withFiles = (
    name: string,
    flags: ProjectFlags,
    work: (place: StackPlace, read: ReadStack) => Promise<number>,
  ) =>
    withPlace(name, flags, async (place) => {
      const { checkStackName, readStack } = await import('../stack/stack-project.ts');
      const { areLocal, knownNodes } = await import('../stack/image-survey.ts');
      checkStackName(name);
      const { client, namespace, world } = place;
      const hasLocalNodes = areLocal(await knownNodes({ client: client.patient(world), namespace }));
      const read = await readStack(name, { ...flags, namespace }, terminal, { hasLocalNodes });
      return read === undefined ? 1 : work(place, read);
    });
  const noAuth = ['--no-registry-auth', 'do not store your docker login in the namespace'] as const;
  withWaitFlags(withProjectFlags(stack.command('deploy <name>')))
    .description('make the cluster as the files say, and wait until everything is ready')
    .option('--push', 'push images that are built here to their registries', false)
    .option(...noAuth)
    .option('--dry-run', 'ask the server, store nothing', false)
    .action(async (name: string, flags: DeployFlags) =>
      withFiles(name, flags, async (place, read) =>
        (await import('../stack/deploy.ts')).deploy(place, read, { ...flags, timeoutSeconds: flags.timeout }),
      ),
    );
  withProjectFlags(stack.command('convert <name>'))
    .description('print the Kubernetes objects that the files become')
    .action(async (name: string, flags: ProjectFlags) => {
      const { convertStack } = await import('../stack/stack-project.ts');
      process.exitCode = await convertStack(name, flags, terminal);
    });
  withProjectFlags(stack.command('diff <name>'))
    .description('what deploy would change; exit code 1 when there is something')
    .option(...noAuth)
    .action(async (name: string, flags: DiffFlags) =>
      withFiles(name, flags, async (place, read) => {
        const { showChanges } = await import('../stack/stack-changes.ts');
        return showChanges({ ...place, client: place.client.patient(place.world) }, read, flags);
      }),
    );
}

function addChanges(stack: Command, withPlace: WithPlace): void {
  withWaitFlags(withNamespaceFlag(stack.command('restart <name> [services...]')))
    .description('replace the pods of some services, or of all but completed Jobs')
    .action(async (name: string, services: readonly string[], flags: WaitFlags) =>
      withPlace(name, flags, async (place) => {
        const { restartStack } = await import('../stack/stack-restart.ts');
        return restartStack(place, services, { ...flags, timeoutSeconds: flags.timeout });
      }),
    );
  withWaitFlags(withNamespaceFlag(stack.command('scale <name> [service=replicas...]')))
    .description('set the replicas of some services, or multiply those of all, until the next deploy')
    .option('--factor <number>', 'multiply the replicas of all services, e.g. by 2 or 0.5', factor)
    .action(async (name: string, targets: readonly string[], flags: WaitFlags & { readonly factor?: number }) =>
      withPlace(name, flags, async (place) => {
        const { scaleStack } = await import('../stack/stack-scaling.ts');
        return scaleStack(place, targets, { ...flags, timeoutSeconds: flags.timeout });
      }),
    );
  withNamespaceFlag(stack.command('rm <name>'))
    .description('delete a stack; its volumes stay')
    .option('--volumes', 'delete its volumes too, with their data', false)
    .action(async (name: string, flags: PlaceFlags & { readonly volumes: boolean }) =>
      withPlace(name, flags, async (place) => (await import('../stack/stack-removal.ts')).removeStack(place, flags)),
    );
}

function factor(text: string): number {
  if (/^(?:\d{1,4}(?:\.\d*)?|\.\d+)$/.test(text)) return Number(text);
  throw new InvalidArgumentError(`wanted a number from 0, such as 2 or 0.5, got ${JSON.stringify(text)}`);
}

function withNamespaceFlag(command: Command): Command {
  return command.option('-n, --namespace <name>', 'where the stack is; default: its name');
}

function withWaitFlags(command: Command): Command {
  return command
    .option('--wait', 'return when everything is ready; the default', true)
    .option('--no-wait', 'return once the changes are stored')
    .option('--timeout <time>', 'how long to wait, e.g. 90s, 10m (default 10m)', seconds, usualTimeoutSeconds);
}

function withProjectFlags(command: Command): Command {
  return withNamespaceFlag(
    command
      .option(
        '-c, --compose-file <file>',
        'may be repeated: later ones over earlier ones; - is standard input (default compose.yaml)',
        collected,
      )
      .option('--env-file <file>', 'variables for the files; default: .env beside the first one', collected)
      .option('--profile <name>', 'also start services of this profile; * is all', collected),
  );
}

function addLogs(logs: Command, withPlace: WithPlace): void {
  withNamespaceFlag(logs)
    .description('output of all replicas, or of those of some services')
    .option('-f, --follow', 'go on, also with replicas that come later')
    .option('--timestamps', 'put the time before every line')
    .option('--tail <lines>', 'only so many from the end of each container', wholeNumber)
    .option('--since <time>', 'only of the last e.g. 90s, 5m, 2h', seconds)
    .action(async (name: string, services: readonly string[], flags: PlaceFlags & StackLogsOptions) =>
      withPlace(name, flags, async (place) =>
        (await import('../stack/stack-logs.ts')).stackLogs(place, services, flags),
      ),
    );
}
