import { providerIdError, removeAfterError } from '@berth/api/basics';
import type { Command } from 'commander';
import { forksDirectory, installationDirectory, isInstalled, localClusterDirectory } from '../installation.ts';
import type { NodeAdditionFlags } from '../remote/node-addition.ts';
import type { LocalInstallation } from '../remote/remote-installation.ts';
import type { ServerRestoreFlags } from '../remote/server-restore.ts';
import type { BundleFlags } from '../support/support-bundle.ts';
import { accessOptions } from './backup-command.ts';
import { checkedBy, collected, offlineDuration, offlineStartHelp, seconds } from './flag-values.ts';
import type { ObjectCommands } from './object-commands.ts';
import { withVolumeFlags } from './service-commands.ts';

const sshOptionHelp = 'option for ssh -o, such as Port=2222; can be repeated';

function withMachineFlags(command: Command): Command {
  return withVolumeFlags(command)
    .option('--name <name>', 'name of the machine in the cluster (default: its host name)')
    .option(
      '--package <file>',
      '.deb or .tgz package to install (default: a build of this checkout, or a copy of this installation)',
    )
    .option('--prefix <dir>', 'where a copy or a .tgz package is installed', '/usr/local')
    .option('--ssh-option <option>', sshOptionHelp, collected)
    .option('--timeout <time>', 'how long to wait until a service is ready (default 5m)', seconds, 300);
}

function withRestoreFlags(command: Command): Command {
  return accessOptions(
    command
      .option('--restore-from <url>', 'restore the whole cluster from this backup target, as a new first server')
      .option('--backup <name>', 'with --restore-from: the backup to restore (default: the newest)')
      .option(
        '--replace-original',
        'with --restore-from: start the services although the original cluster still responds',
      )
      .option(
        '--revoke <account>',
        'with --restore-from: keep this admin/NAME or user/NAME out; may be repeated',
        collected,
      )
      .option('--yes', 'with --restore-from: do not ask for confirmation'),
  );
}

async function localInstallation(): Promise<LocalInstallation> {
  const { ownBuild } = await import('@berth/upgrade');
  // The container image has no Node.js of its own to copy.
  const directory = process.env['BERTH_IN_CONTAINER'] === '1' ? undefined : installationDirectory;
  return { version: ownBuild().version, directory, isCheckout: !isInstalled };
}

/** `berth server add`. */
export function serverAddCommand(server: Command, { terminal, world }: ObjectCommands): void {
  withRestoreFlags(withMachineFlags(server.command('add <destination> [server-flags...]')))
    .description(
      'install a server and an agent on USER@HOST over SSH, and create or join a cluster; flags after -- go to berth server install',
    )
    .option('--new-cluster', 'create a cluster even if the kubeconfig already has one')
    .action(async (destination: string, serverFlags: readonly string[], _flags: unknown, command: Command) => {
      const { addOrRestoreServer } = await import('../remote/server-restore.ts');
      const devKubeconfig = `${localClusterDirectory}/kubeconfig`;
      const context = { terminal, world, local: await localInstallation(), devKubeconfig, forksDirectory };
      process.exitCode = await addOrRestoreServer(context, destination, {
        ...command.optsWithGlobals<ServerRestoreFlags>(),
        serverFlags,
      });
    });
}

/** `berth node add`. */
export function nodeAddCommand(node: Command, { terminal, withClient, world }: ObjectCommands): void {
  withMachineFlags(node.command('add <destination> [agent-flags...]'))
    .description('install Berth on USER@HOST over SSH and join it as a node; flags after -- go to berth agent install')
    .option('--server <url>', 'server to join; can be repeated (default: all servers)', collected)
    .option(
      '--node-ip <addresses>',
      'IPv4 address of the node, and after a comma an IPv6 address for its ingress proxy',
    )
    .option('--offline-start <duration>', offlineStartHelp, offlineDuration)
    .option('--provider-id <id>', 'the ID by which a node autoscaler finds the machine', checkedBy(providerIdError))
    .option(
      '--remove-after <duration>',
      'remove the node once it has been lost this long and holds no data',
      checkedBy(removeAfterError),
    )
    .option('--reinstall', 'replace the flags of an agent that has already joined')
    .action(async (destination: string, agentFlags: readonly string[], flags: NodeAdditionFlags) =>
      withClient(async (client) => {
        const { addNode } = await import('../remote/node-addition.ts');
        const local = await localInstallation();
        return addNode({ client, terminal, world, local }, destination, { ...flags, agentFlags });
      }),
    );
}

/** `berth support-bundle`. */
export function supportBundleCommand(berth: Command, { terminal, withClient }: Omit<ObjectCommands, 'world'>): void {
  berth
    .command('support-bundle')
    .description("collect the cluster's state, metrics and logs into one archive, without secrets")
    .option('--file <file>', 'archive to create', 'berth-support.tar.gz')
    .option('--ssh <destination>', 'also collect the service logs of USER@HOST; can be repeated', collected)
    .option('--ssh-option <option>', sshOptionHelp, collected)
    .option('--pod-logs <namespace>', 'also collect the container logs of a namespace; can be repeated', collected)
    .action(async (flags: BundleFlags) =>
      withClient(async (client) => {
        const { writeSupportBundle } = await import('../support/support-bundle.ts');
        const { localLogs } = await import('../support/service-logs.ts');
        const { ownBuild } = await import('@berth/upgrade');
        return writeSupportBundle({ client, terminal, version: ownBuild().version, localLogs }, flags);
      }),
    );
}
