import type { Command } from 'commander';
import { pointInTimeFlag } from '../client/point-in-time.ts';
import { forksDirectory } from '../installation.ts';
import type { ForkFlags } from '../plan/fork.ts';
import type { PlanFlags } from '../plan/plan-request.ts';
import { collected, oneOf, seconds, wholeNumber } from './flag-values.ts';
import type { ObjectCommands } from './object-commands.ts';

/** The exit code of a plan that could not run. Code 1 means that it ran and a check failed. */
const notRun = 2;

export function planCommands(berth: Command, commands: ObjectCommands): void {
  planCommand(berth.command('plan'), commands);
  forkCommand(berth.command('fork'), commands, forksDirectory);
}

function withSourceFlags(command: Command): Command {
  return command
    .option('--at <time>', 'fork the state at this time, e.g. 02:13, -10m, or a revision', pointInTimeFlag)
    .option('--snapshot <file>', 'fork a snapshot file instead of a cluster')
    .option('--scheduler-config <file>', "with --snapshot: the servers' scheduler profiles")
    .option(
      '--with-secrets <namespace>',
      'include the values of the Secrets in this namespace; can be repeated',
      collected,
    );
}

/** `berth plan`: runs the real controllers on a copy of the cluster. */
function planCommand(plan: Command, commands: ObjectCommands): void {
  withSourceFlags(plan)
    .description('predict what changes and failures would do, on a fork of the cluster; nothing real is changed')
    .option('-f, --filename <path>', 'apply a file, directory or URL; - is standard input; can be repeated', collected)
    .option('-R, --recursive', 'read the subdirectories of -f')
    .option('-k, --kustomize <dir>', 'apply a kustomization')
    .option('--prune', 'also delete what `berth apply --prune` would')
    .option('--applyset <name>', 'with --prune: the Secret that records the set, or configmaps/NAME')
    .option('--stack <name>', 'deploy Compose files as this stack')
    .option('-c, --compose-file <file>', 'with --stack: a Compose file; can be repeated', collected)
    .option('--env-file <file>', 'with --stack: a file with variables; can be repeated', collected)
    .option('--profile <name>', 'with --stack: enable a Compose profile; can be repeated', collected)
    .option('-n, --namespace <name>', 'namespace of objects that name none')
    .option('--delete <object>', 'delete TYPE/NAME or TYPE/NAMESPACE/NAME; can be repeated', collected)
    .option('--scale <object=count>', 'scale a workload, e.g. deployment/web=10; can be repeated', collected)
    .option('--add-nodes <count>', 'add empty nodes; requires --like', wholeNumber)
    .option('--like <node>', 'the node whose labels and capacity the added nodes get')
    .option('--drain <target>', 'drain node/NAME or zone/NAME; can be repeated', collected)
    .option(
      '--lose <target>',
      'power off node/NAME, server/NAME or zone/NAME, or each-zone in turn; can be repeated',
      collected,
    )
    .option('--cut <zones>', 'cut the link ZONE:ZONE, or all links of zone/NAME; can be repeated', collected)
    .option(
      '--assume <image=time>',
      'assume that an image becomes ready after this time, or never; can be repeated',
      collected,
    )
    .option('--ask-webhooks', 'first send the objects to the real cluster as a dry run, so that its webhooks see them')
    .option('--seeds <count>', 'repeat the plan with other random choices, and show ranges (default 1)', wholeNumber)
    .option(
      '--accept <id>',
      'accept an intended finding, so that it does not fail the plan; can be repeated',
      collected,
    )
    .option('--strict', 'fail if anything could not be simulated')
    .option('--upgrade', 'report what this version of Berth cannot read or would rewrite')
    .option('--time-limit <duration>', 'simulated time that the cluster gets to settle (default 20m)', seconds)
    .option('--cpu-limit <duration>', 'CPU time for each run (default 2m)', seconds)
    .option('--memory-limit <MiB>', 'memory for the plan (default 2048)', wholeNumber)
    .option('-o, --output <form>', 'output format: json; default: text', oneOf(['json']))
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : notRun))
    .action(async (flags: PlanFlags) => (await import('../plan/plan.ts')).plan(commands, flags));
}

/** `berth fork`: the same copy as an API server. Forks keep their files in `directory`. */
function forkCommand(fork: Command, commands: ObjectCommands, directory: string): void {
  const load = () => import('../plan/fork.ts');
  withSourceFlags(fork)
    .description('serve a throw-away copy of the cluster with simulated nodes, until Ctrl-C')
    .option('--name <name>', 'name of the fork (default: fork-1, fork-2, ...)')
    .option('--port <port>', 'loopback port (default: a free port)', wholeNumber)
    .action(async (flags: ForkFlags) => (await load()).runFork(commands, directory, flags));
  const control = (name: string, description: string, bodyOf: (argument: string) => object): void =>
    void fork
      .command(name)
      .description(description)
      .option('--name <name>', 'the fork, if several are running')
      .action(async (argument: string, _flags: object, command: Command) =>
        (await load()).controlFork(
          commands.terminal,
          directory,
          command.optsWithGlobals<ForkFlags>().name,
          bodyOf(argument),
        ),
      );
  control('advance <duration>', 'let simulated time pass at once, e.g. 10m', (advance) => ({ advance }));
  control('kill <name>', 'power off a node, server or zone of the fork', (name) => ({ power: { name, state: 'off' } }));
  control('start <name>', 'power on a node, server or zone of the fork', (name) => ({ power: { name, state: 'on' } }));
}
