import { providerIdError, removeAfterError } from '@berth/api/basics';
import type { Command } from 'commander';
import { installationDirectory, isInstalled } from '../installation.ts';
import type { NodeAdditionFlags } from '../remote/node-addition.ts';
import type { BundleFlags } from '../support/support-bundle.ts';
import { checkedBy, collected, offlineDuration, offlineStartHelp, seconds } from './flag-values.ts';
import type { ObjectCommands } from './object-commands.ts';

const sshOptionHelp = 'option for ssh -o, such as Port=2222; can be repeated';

/** `berth node add`. */
export function nodeAddCommand(node: Command, { terminal, withClient, world }: ObjectCommands): void {
  node
    .command('add <destination> [agent-flags...]')
    .description('install Berth on USER@HOST over SSH and join it as a node; flags after -- go to berth agent install')
    .option('--name <name>', 'name of the node (default: its host name)')
    .option('--package <file>', '.deb or .tgz package to install (default: a copy of this installation)')
    .option('--prefix <dir>', 'where a copy or a .tgz package is installed', '/usr/local')
    .option('--server <url>', 'server to join; can be repeated (default: all servers)', collected)
    .option('--ssh-option <option>', sshOptionHelp, collected)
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
    .option('--reinstall', 'continue if the machine already has an agent service')
    .option('--timeout <time>', 'how long to wait until the node is Ready (default 5m)', seconds, 300)
    .action(async (destination: string, agentFlags: readonly string[], flags: NodeAdditionFlags) =>
      withClient(async (client) => {
        const { addNode } = await import('../remote/node-addition.ts');
        const { ownBuild } = await import('@berth/upgrade');
        // The container image has no Node.js of its own to copy.
        const directory = isInstalled && process.env['BERTH_IN_CONTAINER'] !== '1' ? installationDirectory : undefined;
        const local = { version: ownBuild().version, directory };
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
