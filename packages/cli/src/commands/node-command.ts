import { type Command, Option } from 'commander';
import type { NodeStorageFlags } from '../volume/node-storage.ts';
import { seconds } from './flag-values.ts';
import { nodeAddCommand } from './machine-commands.ts';
import type { DrainFlags } from './node-drain.ts';
import type { NodeRemovalFlags } from './node-removal.ts';
import type { ObjectCommands } from './object-commands.ts';
import { nodeFailoverCommand } from './stack-move-commands.ts';

/** `berth node add|drain|cordon|uncordon|storage|failover|remove`. */
export function nodeCommand(node: Command, { terminal, withClient, world }: ObjectCommands): void {
  node.description('manage the machines that run pods');
  nodeAddCommand(node, { terminal, withClient, world });
  node
    .command('drain <name>')
    .description('cordon a node and evict its pods, respecting PodDisruptionBudgets')
    .option('--move-volumes', 'first move its local volumes to other nodes', false)
    .option('--force', 'also delete pods that no controller would recreate', false)
    .option('--timeout <time>', 'how long to wait for each volume, and for the evictions (default 1h)', seconds, 3_600)
    .action(async (name: string, flags: DrainFlags) =>
      withClient(async (client) =>
        (await import('./node-drain.ts')).drainNode({ client, terminal, world }, name, flags),
      ),
    );
  node
    .command('cordon <name>')
    .description('keep new pods off a node until you uncordon it, also after its reboot or drill')
    .action(async (name: string) =>
      withClient(async (client) => (await import('./node-cordon.ts')).cordonNode(client, terminal, name)),
    );
  node
    .command('uncordon <name>')
    .description('end the drain or cordon of a node, so that it accepts pods again')
    .action(async (name: string) =>
      withClient(async (client) => (await import('./node-cordon.ts')).uncordonNode(client, terminal, name)),
    );
  storageCommand(node, { terminal, withClient, world });
  nodeFailoverCommand(node, { terminal, withClient, world });
  node
    .command('remove <name>')
    .description('remove a node and revoke its access immediately; to return, it must join again')
    .option('--drain', 'first evict its pods, respecting PodDisruptionBudgets', false)
    .option(
      '--timeout <time>',
      'drain timeout; when it expires, the node stays in the cluster, cordoned (default 10m)',
      seconds,
      600,
    )
    .option('--yes', 'do not ask for confirmation before abandoning volumes and snapshots that exist only on this node')
    .action(async (name: string, flags: NodeRemovalFlags) =>
      withClient(async (client) =>
        (await import('./node-removal.ts')).removeNode(client, terminal, world, name, flags),
      ),
    );
}

function storageCommand(node: Command, { terminal, withClient, world }: ObjectCommands): void {
  const actions = [
    new Option('--loop-file', 'move the volumes into a loop file with XFS on the same disk'),
    new Option('--disk <device>', 'format this empty disk, and move the volumes onto it'),
    new Option('--return', 'move the volumes back to the old data that a conversion has kept'),
    new Option('--remove-old-data', 'give up the old data that a conversion has kept'),
    new Option('--cancel', 'cancel the conversion that is under way'),
  ];
  const command = node
    .command('storage <name>')
    .description("show the file system of a node's volumes, or move them to one with reflinks");
  for (const action of actions)
    command.addOption(action.conflicts(actions.filter((each) => each !== action).map((each) => each.attributeName())));
  command
    .option('--yes', 'do not ask for confirmation')
    .action(async (name: string, flags: NodeStorageFlags) =>
      withClient(async (client) =>
        (await import('../volume/node-storage.ts')).nodeStorage({ client, terminal, world }, name, flags),
      ),
    );
}
