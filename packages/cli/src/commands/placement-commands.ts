import type { Command } from 'commander';
import { seconds, wholeNumber } from './flag-values.ts';
import type { ObjectCommands } from './object-commands.ts';
import type { ApplyFlags } from './rebalance-apply.ts';

/** Adds the commands that query the scheduler. Their code is loaded when they run. */
export function placementCommands(berth: Command, { terminal, withClient, world }: ObjectCommands): void {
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
    .description('list or move the pods that would fit better on other nodes')
    .option('--plan', 'print the plan, without moving pods')
    .option('--apply', 'evict the pods one at a time, respecting PodDisruptionBudgets')
    .option('--moves <count>', 'maximum number of moves (default 10)', wholeNumber)
    .option('--gain <points>', 'omit moves that improve the score by less than this (default 100)', wholeNumber)
    .option('--pack <percent>', 'empty the nodes that are used less than this; 0 for none', wholeNumber, 25)
    .option('--interval <time>', 'pause between two moves (default 10s)', seconds, 10)
    .option('--timeout <time>', 'how long to wait for each replacement (default 5m)', seconds, 300)
    .action(async (flags: ApplyFlags & { plan?: true; apply?: true }) => {
      if (flags.plan === flags.apply) throw new Error('rebalance needs either --plan or --apply');
      await withClient(async (client) =>
        flags.apply
          ? (await import('./rebalance-apply.ts')).applyRebalance({ client, terminal, world }, flags)
          : (await import('./rebalance.ts')).rebalance(client, terminal, flags),
      );
    });
}
