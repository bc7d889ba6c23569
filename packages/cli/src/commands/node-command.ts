import type { Command } from 'commander';
import { seconds } from './flag-values.ts';
import type { NodeRemovalFlags } from './node-removal.ts';
import type { ObjectCommands } from './object-commands.ts';

/** `berth node remove`. */
export function nodeCommand(node: Command, { terminal, withClient, world }: ObjectCommands): void {
  node.description('machines that run pods');
  node
    .command('remove <name>')
    .description('shut a machine out for good, at once; it comes back only by joining anew')
    .option('--drain', 'move its pods to other nodes first, as disruption budgets allow', false)
    .option('--timeout <time>', 'how long that may take; then the node stays, cordoned (default 10m)', seconds, 600)
    .option('--yes', 'do not ask before giving up the volumes that only this node holds')
    .action(async (name: string, flags: NodeRemovalFlags) =>
      withClient(async (client) =>
        (await import('./node-removal.ts')).removeNode(client, terminal, world, name, flags),
      ),
    );
}
