import { type Command, InvalidArgumentError, Option } from 'commander';
import type { TimeFlags } from '../client/time-range.ts';
import type { RequestFlags } from '../requests/request-commands.ts';
import type { TypedMoment } from '../stack/moment-rollback.ts';
import type { StackLogsOptions } from '../stack/stack-logs.ts';
import type { ProjectFlags } from '../stack/stack-project.ts';
import type { ListFlags } from '../terminal/list-output.ts';
import { withBuildFlags } from './build-flags.ts';
import { type DryRun, dryRunOf, withDryRunFlag } from './dry-run-flag.ts';
import { collected, wholeNumber } from './flag-values.ts';
import { withJsonFlag, withListFlags } from './list-flags.ts';
import type { ObjectCommands } from './object-commands.ts';
import { withRequestFlags } from './request-flags.ts';
import { stackCopyCommands } from './stack-copy-commands.ts';
import { stackEnvCommand } from './stack-env-command.ts';
import {
  type NamespaceFlags,
  reading,
  type WaitFlags,
  type WithStack,
  withNamespaceFlag,
  withProjectFlags,
  withTimeoutFlag,
  withWaitFlags,
} from './stack-flags.ts';
import { stackMoveCommands } from './stack-move-commands.ts';
import { stackProtectCommand } from './stack-protect-command.ts';
import { stackServiceCommands, withCopyFlag } from './stack-service-commands.ts';
import { momentFlag, withTimeFlags } from './time-flags.ts';

interface RollbackFlags extends WaitFlags {
  readonly data: boolean;
  readonly before?: number;
  readonly at?: TypedMoment;
  readonly volume?: readonly string[];
  readonly dryRun: boolean;
  readonly verbose: boolean;
  readonly yes: boolean;
}

interface DiffFlags extends ProjectFlags {
  readonly registryAuth: boolean;
}

interface DeployFlags extends DiffFlags, WaitFlags {
  readonly dryRun: DryRun;
  readonly push: boolean;
  readonly forceRecreate: boolean;
  readonly rehearse?: boolean;
  readonly yes: boolean;
}

const acceptFlag = [
  '--accept <code[:subject]>',
  'accept one finding, as a refusal names it; may be repeated',
  collected,
] as const;

/** `berth stack`: deploys unmodified Compose files. */
export function stackCommand(stack: Command, commands: ObjectCommands): void {
  const { terminal, withClient, world } = commands;
  stack.description('deploy and manage applications defined in Compose files');
  const withStack: WithStack = (name, flags, work, options) =>
    withClient(async (client) => {
      try {
        const { inFoundNamespace, namespaceOf } = await import('../stack/stack-context.ts');
        const finding = namespaceOf(client, name, flags.namespace);
        const dockerVolumes = async () => (await import('../volume/docker-volumes.ts')).dockerVolumes();
        const likely = { client, dockerVolumes, terminal, world, stack: name, namespace: flags.namespace ?? name };
        if (options?.beginsWithReads && flags.copy === undefined) return await inFoundNamespace(likely, finding, work);
        const [namespace, own, { webClient: web }] = await Promise.all([
          finding,
          options?.readsAhead ? import('../stack/shared-client.ts').then((each) => each.readingAhead(likely)) : likely,
          import('../stack/web-client.ts'),
        ]);
        const context = { ...own, namespace, web };
        if (flags.copy === undefined) return await work(context);
        return await work(await (await import('../stack/stack-copies.ts')).inCopy(context, flags.copy));
      } catch (error) {
        if (options?.exitCodeOf === undefined) throw error;
        return await options.exitCodeOf(error);
      }
    });
  addFileCommands(stack, commands, withStack);
  withListFlags(stack.command('ls'))
    .description('list stacks and how many of their services are ready')
    .option('-n, --namespace <name>', 'only the stacks in this namespace')
    .action(async (flags: ListFlags) =>
      withClient(async (client) =>
        (await import('../stack/stack-tables.ts')).listStacks({ client, terminal, world }, flags),
      ),
    );
  withJsonFlag(withCopyFlag(withNamespaceFlag(stack.command('ps <name>'))))
    .description('list the services of a stack with their replicas and ports; exit code 1 if one is not ready')
    .action(async (name: string, flags: ListFlags) =>
      reading(withStack)(name, flags, async (context) =>
        (await import('../stack/stack-tables.ts')).showStack(context, flags),
      ),
    );
  addLogs(stack.command('logs <name> [services...]'), reading(withStack));
  addRequests(stack.command('requests <name>'), withStack);
  addTimeline(stack.command('timeline <name>'), reading(withStack));
  addReleases(stack, withStack);
  stackCopyCommands(stack, withStack);
  stackServiceCommands(stack, withStack);
  addChanges(stack, withStack);
  stackProtectCommand(stack.command('protect <name>'), withStack);
  stackMoveCommands(stack, withStack);
  stackEnvCommand(stack.command('env'), withStack);
}

function addFileCommands(stack: Command, { terminal }: ObjectCommands, withStack: WithStack): void {
  const noAuth = ['--no-registry-auth', 'do not store your docker login in the namespace'] as const;
  const withDeployFlags = (command: Command): Command =>
    command
      .option('--push', 'build the images, whatever their pull_policy, and push them to their registries', false)
      .option('--force-recreate', 'replace the pods of unchanged services too, and run their Jobs again', false)
      .option(
        '--accept-loss <name>',
        'let the rehearsal pass although this column, table, database, directory or volume loses data; may be repeated',
        collected,
      )
      .option('--keep', 'keep the copy for a day unless the rehearsal passes', false)
      .option(...noAuth);
  const deploy = (
    name: string,
    services: readonly string[],
    flags: DeployFlags,
    more: { readonly rehearse?: 'only' } = {},
  ) => {
    let isRehearsalDue = Boolean(more.rehearse ?? flags.rehearse);
    const exitCodeOf = async (error: unknown): Promise<number> => {
      if (!isRehearsalDue) throw error;
      return (await import('../stack/rehearsal.ts')).reportOutage(terminal, error, { deploys: !more.rehearse });
    };
    return withStack(
      name,
      flags,
      async (context) =>
        (await import('../stack/checkout-deploy.ts')).deployCheckout(context, {
          ...flags,
          ...more,
          services,
          dryRun: dryRunOf(flags.dryRun),
          timeoutSeconds: flags.timeout,
          onRehearsalDue(isDue) {
            isRehearsalDue = isDue;
          },
        }),
      { readsAhead: true, exitCodeOf },
    );
  };
  withDeployFlags(
    withDryRunFlag(withWaitFlags(withBuildFlags(withProjectFlags(stack.command('deploy <name> [services...]'))))),
  )
    .description('create or update a stack, or the given services, from Compose files and wait until it is ready')
    .option('--rehearse', 'rehearse the release on a copy first, and deploy it only if it passes')
    .option('--no-rehearse', 'do not rehearse it, whatever the stored settings say')
    .option('--snapshot', 'take snapshots of all data for "rollback --data", also if no code changes', false)
    .option('--yes', 'accept every finding that needs a confirmation', false)
    .option(...acceptFlag)
    .action((name: string, services: readonly string[], flags: DeployFlags) => deploy(name, services, flags));
  withDeployFlags(withTimeoutFlag(withBuildFlags(withProjectFlags(stack.command('rehearse <name> [services...]')))))
    .description(
      'try a deploy on a sealed copy of the stack and its data; exit code 1 if it fails, 6 if it cannot be tried',
    )
    .option(...acceptFlag)
    // A pipeline can exchange the two commands.
    .addOption(new Option('--yes').hideHelp())
    .addOption(new Option('--snapshot').hideHelp())
    .action((name: string, services: readonly string[], flags: DeployFlags) =>
      deploy(name, services, { ...flags, dryRun: 'none', wait: true }, { rehearse: 'only' }),
    );
  withProjectFlags(stack.command('convert <name>'))
    .description('convert the Compose files to Kubernetes objects and print them')
    .action(async (name: string, flags: ProjectFlags) => {
      const { convertStack } = await import('../stack/stack-project.ts');
      process.exitCode = await convertStack(name, flags, terminal);
    });
  withProjectFlags(stack.command('diff <name>'))
    .description('show what deploy would change; exit code 1 if there are changes')
    .option(...noAuth)
    .action(async (name: string, flags: DiffFlags) =>
      withStack(
        name,
        flags,
        async (context) => (await import('../stack/checkout-deploy.ts')).diffCheckout(context, flags),
        { readsAhead: true },
      ),
    );
}

function addReleases(stack: Command, withStack: WithStack): void {
  withJsonFlag(withNamespaceFlag(stack.command('history <name>')))
    .description('list the releases of a stack with their result, user, Git commit and images')
    .action(async (name: string, flags: ListFlags) =>
      reading(withStack)(name, flags, async (context) =>
        (await import('../stack/stack-history.ts')).showHistory(context, flags),
      ),
    );
  withWaitFlags(withNamespaceFlag(stack.command('rollback <name>')))
    .description('return services, routes and configuration to a release that has served, without running a migration')
    .argument('[release]', 'number of the release; default: the last other one that has served', wholeNumber)
    .option('--data', 'also return the data to the snapshots from before the deploy; later writes are set aside', false)
    .option(
      '--before <release>',
      'with --data, use the snapshots from before this release; default: the first attempt at the last update',
      wholeNumber,
    )
    .option(
      '--at <time>',
      'with --data, return to this moment instead, e.g. 14:03:20, 10m or "2026-03-29 02:13"',
      (text) => ({ text, wallMs: momentFlag(text) }),
    )
    .option(
      '--volume <name>',
      'with --data, return only this volume or directory of the file; may be repeated',
      collected,
    )
    .option('--dry-run', 'only show what would change', false)
    .option('--verbose', 'on a terminal, also show the difference of each object', false)
    .option('--yes', 'do not ask, and accept every finding that needs a confirmation', false)
    .option(...acceptFlag)
    .action(async (name: string, number: number | undefined, flags: RollbackFlags) =>
      withStack(name, flags, async (context) => {
        const isBrief = context.terminal.isInteractive && !flags.verbose;
        const options = { ...flags, number, isBrief, timeoutSeconds: flags.timeout };
        if (flags.at !== undefined && flags.before !== undefined)
          throw new Error('expected --at or --before, not both');
        if (flags.data) return (await import('../stack/data-rollback.ts')).rollBackData(context, options);
        if (flags.before !== undefined) throw new Error('--before chooses snapshots, so it needs --data');
        if (flags.at !== undefined) throw new Error('--at chooses the moment of the data, so it needs --data');
        if (flags.volume !== undefined) throw new Error('--volume chooses the data that returns, so it needs --data');
        return (await import('../stack/stack-rollback.ts')).rollBackStack(context, options);
      }),
    );
  const commands = [
    ['watch', 'watchStack', 'follow the active deploy or rollback, or report the last one, with its exit code'],
    ['cancel', 'cancelRelease', 'end the active deploy or rollback, and stop its migration'],
  ] as const;
  for (const [word, action, description] of commands)
    withTimeoutFlag(withNamespaceFlag(stack.command(`${word} <name>`)))
      .description(description)
      .action(async (name: string, flags: WaitFlags) =>
        withStack(name, flags, async (context) =>
          (await import('../stack/release-watch.ts'))[action](context, { timeoutSeconds: flags.timeout }),
        ),
      );
}

function addChanges(stack: Command, withStack: WithStack): void {
  withWaitFlags(withNamespaceFlag(stack.command('restart <name> [services...]')))
    .description('restart the pods of the given services, or of all services except completed Jobs')
    .action(async (name: string, services: readonly string[], flags: WaitFlags) =>
      withStack(name, flags, async (context) => {
        const { restartStack } = await import('../stack/stack-restart.ts');
        return restartStack(context, services, { ...flags, timeoutSeconds: flags.timeout });
      }),
    );
  withWaitFlags(withNamespaceFlag(stack.command('scale <name> [service=replicas...]')))
    .description('set the replicas of some services, or multiply those of all, until the next deploy')
    .option('--factor <number>', 'multiply the replicas of all services, e.g. by 2 or 0.5', factor)
    .action(async (name: string, targets: readonly string[], flags: WaitFlags & { readonly factor?: number }) =>
      withStack(name, flags, async (context) => {
        const { scaleStack } = await import('../stack/stack-scaling.ts');
        return scaleStack(context, targets, { ...flags, timeoutSeconds: flags.timeout });
      }),
    );
  withNamespaceFlag(stack.command('rm <name>'))
    .description('delete a stack, keeping its volumes')
    .option('--volumes', 'also delete its volumes and their data', false)
    .option('--yes', 'do not ask for confirmation before volumes are deleted', false)
    .option('--copy <name>', 'delete only this copy or preview of the stack')
    .action(
      async (name: string, { copy, ...flags }: NamespaceFlags & { readonly volumes: boolean; readonly yes: boolean }) =>
        withStack(name, flags, async (context) =>
          copy === undefined
            ? (await import('../stack/stack-removal.ts')).removeStack(context, flags)
            : (await import('../stack/stack-copies.ts')).deleteCopy(context, copy),
        ),
    );
}

function factor(text: string): number {
  if (/^(?:\d{1,4}(?:\.\d*)?|\.\d+)$/.test(text)) return Number(text);
  throw new InvalidArgumentError(`expected a non-negative number such as 2 or 0.5, got ${JSON.stringify(text)}`);
}

function addLogs(logs: Command, withStack: WithStack): void {
  withTimeFlags(withCopyFlag(withNamespaceFlag(logs)), 'lines')
    .description('print the logs of all replicas of the given services, or of all services')
    .addOption(
      new Option('-f, --follow', 'stream new log lines, including those of replicas that start later').conflicts(
        'until',
      ),
    )
    .option('--timestamps', 'prefix each line with its timestamp')
    .option('--tail <lines>', 'number of recent lines to print for each container', wholeNumber)
    .option('--grep <text>', 'only lines that contain this text, in upper or lower case; it is not a pattern')
    .action(async (name: string, services: readonly string[], flags: NamespaceFlags & StackLogsOptions) =>
      withStack(name, flags, async (context) =>
        (await import('../stack/stack-logs.ts')).stackLogs(context, services, flags),
      ),
    );
}

function addRequests(requests: Command, withStack: WithStack): void {
  withRequestFlags(withNamespaceFlag(requests))
    .description("print the requests to the stack's host names from all nodes; exit code 1 if a node is missing")
    .action(async (name: string, flags: NamespaceFlags & RequestFlags) =>
      withStack(name, flags, async (context) => {
        const requireSite = async () => (await import('../stack/deployed-services.ts')).deployedServices(context);
        return (await import('../requests/request-commands.ts')).showRequests({ ...context, requireSite }, flags);
      }),
    );
}

function addTimeline(timeline: Command, withStack: WithStack): void {
  withTimeFlags(withJsonFlag(withNamespaceFlag(timeline)), 'entries')
    .description(
      'list what has happened to a stack in the last week, with the causes; exit code 1 if a source is missing',
    )
    .action(async (name: string, flags: ListFlags & TimeFlags) =>
      withStack(name, flags, async (context) =>
        (await import('../stack/stack-timeline.ts')).showTimeline(context, flags),
      ),
    );
}
