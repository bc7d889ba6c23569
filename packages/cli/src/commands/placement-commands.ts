import type { Command } from 'commander';
import { wholeNumber } from './flag-values.ts';
import type { ObjectCommands } from './object-commands.ts';

/** Adds the commands that query the scheduler. Their code is loaded when they run. */
export function placementCommands(berth: Command, { terminal, withClient }: Omit<ObjectCommands, 'world'>): void {
  berth
    .command('explain <type> <name>')
    .description('explain why a pod was or was not scheduled, and what would make it fit: explain pod NAME')
    .option('-n, --namespace <name>', 'namespace to use')
    .option('--nodes <count>', 'number of nodes to show, best or closest to fitting first (default 20)', wholeNumber)
    .action(async (type: string, name: string, flags: { namespace?: string; nodes?: number }) =>
      withClient(async (client) => (await import('./explain.ts')).explain(client, terminal, type, name, flags)),
    );
  berth
    .command('rebalance')
    .description('list the pods that would fit better on other nodes, without moving them')
    .requiredOption('--plan', 'print the plan')
    .option('--moves <count>', 'maximum number of moves (default 10)', wholeNumber)
    .option('--gain <points>', 'omit moves that improve the score by less than this (default 100)', wholeNumber)
    .action(async (flags: { moves?: number; gain?: number }) =>
      withClient(async (client) => (await import('./rebalance.ts')).rebalance(client, terminal, flags)),
    );
}
