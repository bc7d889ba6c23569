import { messageOf } from '@berth/world';
import { type Command, Option } from 'commander';
import type { StackContext } from '../stack/stack-context.ts';
import type { ExecFlags } from '../stack/stack-exec.ts';
import type { RunFlags } from '../stack/stack-run.ts';
import { collected, seconds, wholeNumber } from './flag-values.ts';
import { reading, type WithStack } from './stack-flags.ts';

type Flags<T = object> = T & { readonly namespace?: string };

const timeoutSeconds = 600;
const inFile = 'set this in the Compose file, and deploy it';
const noTraffic = 'a one-off container gets no traffic; use `berth port-forward`';
const deployed = 'the container uses the deployed release; run `berth stack deploy` first';

/** The flags of `docker compose` that cannot work here, each with what to do instead. */
const refusedFlags: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  exec: { '--privileged': inFile },
  run: {
    '--build': deployed,
    '--pull <policy>': deployed,
    '--remove-orphans': '`berth stack deploy` removes them',
    '--cap-add <list>': inFile,
    '--cap-drop <list>': inFile,
    '-l, --label <label>': inFile,
    '-v, --volume <volume>': `pass the data on standard input, or ${inFile}`,
    '--env-from-file <file>': 'use --env',
    '--name <name>': 'the name is generated, and --detach prints it',
    '-p, --publish <port>': noTraffic,
    '-P, --service-ports': noTraffic,
    '--use-aliases': noTraffic,
  },
  cp: {
    '--all': 'use `berth cp` with the name of a one-off container',
    '-a, --archive': 'to keep owners, run tar with `berth stack exec`',
    '-L, --follow-link': 'name the target of the link',
  },
  stop: { '-t, --timeout <seconds>': 'set stop_grace_period in the Compose file' },
};

const copyFlag = ['--copy <name>', 'use this copy or preview of the stack'] as const;

export function withCopyFlag(command: Command): Command {
  return command.option(...copyFlag);
}

/** Adds the commands of `berth stack` that follow those of `docker compose` for single services. */
export function stackServiceCommands(stack: Command, withStack: WithStack): void {
  const containers = () => import('../stack/stack-exec.ts');
  const index = ['--index <number>', 'the replica to use, counted from 1', wholeNumber] as const;
  withProcessFlags(
    withCopyFlag(add(stack, 'exec <name> <service> <command...>', 'run a command in a running replica of a service')),
  )
    .option(...index)
    .action(processAction<ExecFlags>(reading(withStack), async () => (await containers()).execInService));
  withProcessFlags(add(stack, 'run <name> <service> [command...]', 'run a command in a new container of a service'))
    .option('--entrypoint <command>', 'replace the entry point')
    .option('--no-deps', 'do not start the services that it depends on, or wait for them')
    .option('--rm', 'remove the container when it exits (the default)')
    .action(processAction<RunFlags>(withStack, async () => (await import('../stack/stack-run.ts')).runInService));
  add(stack, 'cp <name> <from> <to>', 'copy files to all replicas of a service, or from one; one side is SERVICE:PATH')
    .option(...copyFlag)
    .option(...index)
    .action((name: string, from: string, to: string, flags: Flags<Pick<ExecFlags, 'index'>>) =>
      reading(withStack)(name, flags, async (context) =>
        (await containers()).copyWithService(context, from, to, flags),
      ),
    );
  add(
    stack,
    'port-forward <name> <service> <ports...>',
    'forward local ports to a replica of a service ([LOCAL:]REMOTE)',
  )
    .option(...copyFlag)
    .option(...index)
    .action((name: string, service: string, ports: readonly string[], flags: Flags<Pick<ExecFlags, 'index'>>) =>
      reading(withStack)(name, flags, async (context) => {
        const pod = await (await containers()).replicaName(context, service, flags);
        const options = { namespace: context.namespace, address: '127.0.0.1' };
        return (await import('./port-forward.ts')).portForward(context.client, context.terminal, pod, ports, options);
      }),
    );
  add(stack, 'top <name> [services...]', 'list the processes of the given services, or of all services').action(
    (name: string, services: readonly string[], flags: Flags) =>
      reading(withStack)(name, flags, async (context) => (await containers()).showProcesses(context, services)),
  );
  add(
    stack,
    'stop <name> [services...]',
    'stop the given services, or all services, until the next start or deploy',
  ).action((name: string, services: readonly string[], flags: Flags) =>
    withStack(name, flags, async (context) =>
      (await import('../stack/stack-stop.ts')).stopStack(context, services, { timeoutSeconds }),
    ),
  );
  add(stack, 'start <name> [services...]', 'start stopped services and those that they depend on')
    .option('--wait', 'wait until they are ready (the default)', true)
    .option('--no-wait', 'return once the changes are stored')
    .option('--wait-timeout <time>', 'how long to wait, e.g. 90s, 10m', seconds, timeoutSeconds)
    .action((name: string, services: readonly string[], flags: Flags<{ wait: boolean; waitTimeout: number }>) =>
      withStack(name, flags, async (context) =>
        (await import('../stack/stack-stop.ts')).startStack(context, services, {
          ...flags,
          timeoutSeconds: flags.waitTimeout,
        }),
      ),
    );
}

function add(stack: Command, usage: string, description: string): Command {
  const command = stack
    .command(usage)
    .description(description)
    .option('-n, --namespace <name>', 'namespace of the stack; default: the stack name');
  for (const [flags, remedy] of Object.entries(refusedFlags[command.name()] ?? {})) {
    const option = new Option(flags).hideHelp();
    command.addOption(option).on(`option:${option.name()}`, () => {
      throw new Error(`${option.long} is not supported: ${remedy}`);
    });
  }
  return command;
}

function withProcessFlags(command: Command): Command {
  return command
    .option('-d, --detach', 'run the command in the background')
    .option(
      '-e, --env <name=value>',
      'set a variable; without a value, pass on the local one; may be repeated',
      collected,
    )
    .option('-u, --user <user>', 'run as this user: USER[:GROUP], as names or numbers')
    .option('-w, --workdir <path>', 'working directory in the container')
    .option('-i, --interactive', 'pass on standard input (the default)')
    .option('-t, --tty', 'allocate a terminal; default: if standard input and output are terminals')
    .option('-T, --no-tty', 'do not allocate a terminal')
    .passThroughOptions();
}

type Process<T> = (context: StackContext, service: string, command: readonly string[], flags: T) => Promise<number>;

/** Flags may precede or follow the stack's name. As in Compose, everything after the service belongs to the command. */
function processAction<T extends object>(withStack: WithStack, load: () => Promise<Process<T>>) {
  return (name: string, second: string, rest: readonly string[], _flags: unknown, parser: Command): Promise<void> => {
    const { operands, unknown } = parser.parseOptions([second, ...rest]);
    if (unknown[0] === '--help' || unknown[0] === '-h') parser.help();
    if (unknown[0] !== undefined) throw new Error(`unknown option ${unknown[0]}`);
    const [service, ...words] = operands;
    if (service === undefined) throw new Error('expected the name of a service after the flags');
    const flags = parser.opts<Flags<T>>();
    const command = words[0] === '--' ? words.slice(1) : words;
    return withStack(name, flags, async (context) => {
      if (flags.namespace === undefined) await explainLateNamespace(context, command);
      return (await load())(context, service, command, flags);
    });
  };
}

/** Many programs have a flag -n of their own, so it is mentioned only if the stack cannot be found. */
async function explainLateNamespace(context: StackContext, command: readonly string[]): Promise<void> {
  if (!command.some((word) => /^(?:-n|--namespace)/.test(word))) return;
  const { deployedServices } = await import('../stack/deployed-services.ts');
  await deployedServices(context).catch((cause: unknown) => {
    const hint = 'Everything after the service belongs to the command, so put -n NAMESPACE before the service';
    throw new Error(`${messageOf(cause)}. ${hint}`, { cause });
  });
}
