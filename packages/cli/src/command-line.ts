import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { messageOf, realWorld } from '@berth/world';
import { Command, type Option } from 'commander';
import { ApiClient, ApiFailure } from './client/api-client.ts';
import { accessVariable, findKubeconfig, hasKubeconfig, loadKubeconfig } from './client/kubeconfig.ts';
import { accountCommands } from './commands/account-commands.ts';
import { backupCommand } from './commands/backup-command.ts';
import { caCommand } from './commands/ca-command.ts';
import type { CleanupFlags } from './commands/cleanup.ts';
import { wholeNumber } from './commands/flag-values.ts';
import { healthCommand } from './commands/health-command.ts';
import { imageCommand } from './commands/image-command.ts';
import { serverAddCommand, supportBundleCommand } from './commands/machine-commands.ts';
import { memberCommand } from './commands/member-command.ts';
import { migrateCommand } from './commands/migrate-command.ts';
import { networkCommand } from './commands/network-command.ts';
import { nodeCommand } from './commands/node-command.ts';
import { notificationsCommand } from './commands/notifications-command.ts';
import { type ObjectCommands, objectCommands } from './commands/object-commands.ts';
import { recoverCommand } from './commands/recover-command.ts';
import { rolloutCommand } from './commands/rollout-command.ts';
import { secretsCommand } from './commands/secrets-command.ts';
import { serviceCommands } from './commands/service-commands.ts';
import { snapshotCommand } from './commands/snapshot-command.ts';
import { stackCommand } from './commands/stack-command.ts';
import { tokenCommand } from './commands/token-command.ts';
import { upgradeCommands } from './commands/upgrade-command.ts';
import { volumeCommand } from './commands/volume-command.ts';
import { devDirectory } from './dev/cluster-state.ts';
import { ownContainerId } from './dev/container/container-caller.ts';
import { addGroupsAndExamples, helpArguments } from './help/command-groups.ts';
import { completionCommands } from './help/completion-command.ts';
import { defaultDevDirectory } from './installation.ts';
import { runService } from './services.ts';
import { processTerminal, type Terminal } from './terminal/terminal.ts';

interface ClusterFlags {
  readonly kubeconfig?: string;
  readonly context?: string;
}

/** The directory of the local development cluster. */
const devDirectoryPath: string = resolve(process.env['BERTH_DEV_DIR'] || defaultDevDirectory);

/** Runs the `berth` command. Sets exit code 0 on success, or 1 with a message on stderr. */
export async function runCommandLine(args: readonly string[]): Promise<void> {
  if (await runService(args)) return;
  const terminal = processTerminal();
  // Exit quietly when the reader closes the pipe, as in `berth get pods | head`.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => process.exit(error.code === 'EPIPE' ? 0 : 1));
  try {
    const berth = await berthCommand(terminal);
    const help = helpArguments(berth, args);
    if (help !== undefined && (await runService(help))) return;
    await berth.parseAsync(help ?? args, { from: 'user' });
  } catch (error) {
    terminal.error(error instanceof ApiFailure ? error.line : `berth: ${errorMessage(error)}`);
    process.exitCode = 1;
  }
}

/** Fetches the kubeconfig when the CLI runs in a container and the local cluster was started from another container. */
async function fetchLocalKubeconfig(flag: string | undefined): Promise<void> {
  const directory = devDirectory(devDirectoryPath);
  if (ownContainerId() === undefined || hasKubeconfig(flag, directory.kubeconfig)) return;
  await (await import('./dev/container/delegated-command.ts')).fetchKubeconfig(directory);
}

function errorMessage(error: unknown): string {
  return messageOf(error);
}

/** Builds the command tree. `server` and `agent` are placeholders that print their own help. */
export async function berthCommand(terminal: Terminal): Promise<Command> {
  const berth = new Command('berth')
    .description('a container orchestrator that implements the Kubernetes API')
    .usage('[command] [options]')
    .version(version(), '--version', 'print the version')
    .option('--kubeconfig <file>', 'kubeconfig file to use; default: KUBECONFIG, the local cluster, ~/.kube/config')
    .option('--context <name>', 'kubeconfig context to use')
    .enablePositionalOptions()
    .configureHelp({ optionDescription: flagDescription })
    .configureOutput({ outputError: (text, write) => write(text.replace(/^error: /, 'berth: ')) })
    .showHelpAfterError('(run with `--help` for usage)');
  const kubeconfig = (): string => {
    const flags = berth.opts<ClusterFlags>();
    if (accessVariable(flags) !== undefined)
      throw new Error('BERTH_ACCESS is set, and is not a kubeconfig; unset it, or name a file with --kubeconfig');
    return findKubeconfig(flags.kubeconfig, `${devDirectoryPath}/kubeconfig`, flags.context);
  };
  const commands: ObjectCommands = {
    terminal,
    world: realWorld,
    async withClient(work) {
      const flags = berth.opts<ClusterFlags>();
      const value = accessVariable(flags);
      if (value === undefined) await fetchLocalKubeconfig(flags.kubeconfig);
      const access =
        value === undefined
          ? loadKubeconfig(kubeconfig(), flags.context)
          : (await import('./client/access-value.ts')).decodeAccess(value);
      using client = new ApiClient(access, { warn: (message) => terminal.error(`Warning: ${message}`) });
      process.exitCode = await work(client).catch(async (error: unknown) => {
        throw value === undefined ? error : (await import('./client/access-value.ts')).withAccessAdvice(error);
      });
    },
  };
  const server = berth.command('server').description('run a control plane server (see `berth server --help`)');
  const agent = berth.command('agent').description('run a node agent (see `berth agent --help`)');
  serverAddCommand(server, commands);
  serviceCommands({ berth, server, agent }, terminal, realWorld);
  const { addDevCommands } = await import('./commands/dev.ts');
  addDevCommands(berth.command('dev'), terminal, devDirectoryPath);
  objectCommands(berth, commands);
  rolloutCommand(berth.command('rollout'), commands);
  notificationsCommand(berth.command('notifications'), commands);
  healthCommand(berth.command('health'), commands);
  supportBundleCommand(berth, commands);
  stackCommand(berth.command('stack'), commands);
  migrateCommand(berth.command('migrate'), commands);
  imageCommand(berth.command('image'), commands);
  berth
    .command('kubeconfig')
    .description('print the kubeconfig in use, for kubectl and other clients')
    .option('--data-dir <dir>', 'print the admin kubeconfig from this server data directory')
    .option('--server <url>', 'server address to write into the kubeconfig, e.g. https://127.0.0.1:6443')
    .action(async (flags: { dataDir?: string; server?: string }) => {
      const { kubeconfigText, untilAdminKubeconfig } = await import('./commands/kubeconfig.ts');
      if (flags.dataDir !== undefined) await untilAdminKubeconfig(flags.dataDir, realWorld, terminal);
      await fetchLocalKubeconfig(berth.opts<ClusterFlags>().kubeconfig);
      terminal.line(kubeconfigText(kubeconfig, flags).trimEnd());
    });
  tokenCommand(berth.command('token'), commands);
  accountCommands(berth, 'admin', commands);
  accountCommands(berth, 'user', commands);
  nodeCommand(berth.command('node'), commands);
  upgradeCommands(berth, commands);
  networkCommand(berth.command('network'), commands);
  volumeCommand(berth.command('volume'), commands);
  caCommand(berth.command('ca'), commands);
  secretsCommand(berth.command('secrets'), commands);
  memberCommand(berth.command('member'), commands);
  backupCommand(berth.command('backup'), commands);
  snapshotCommand(berth.command('snapshot'), commands);
  recoverCommand(berth.command('recover'), commands);
  berth
    .command('cleanup')
    .description('remove the containers, networks, firewall rules and mounts of a stopped agent (requires root)')
    .requiredOption('--name <name>', 'name of the node')
    .requiredOption('--data-dir <dir>', "data directory of the agent; the node's identity is kept")
    .option(
      '--machine-pid <pid>',
      "when run in a container: PID of a process in the host's mount namespace",
      wholeNumber,
    )
    .action(async (flags: CleanupFlags) => (await import('./commands/cleanup.ts')).cleanUpAfterAgent(flags));
  completionCommands(berth, terminal, `${devDirectoryPath}/kubeconfig`);
  addGroupsAndExamples(berth);
  return berth;
}

/** Appends the default value, except for boolean flags and descriptions that already state it. */
function flagDescription({ defaultValue, description }: Option): string {
  const omitsDefault =
    defaultValue === undefined || typeof defaultValue === 'boolean' || description.includes('default');
  return omitsDefault ? description : `${description} (default ${defaultValue})`;
}

function version(): string {
  const file = new URL('../package.json', import.meta.url);
  return (JSON.parse(readFileSync(file, 'utf8')) as { readonly version: string }).version;
}
