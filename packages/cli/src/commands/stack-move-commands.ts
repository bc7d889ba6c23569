import type { Command } from 'commander';
import type { StackContext } from '../stack/stack-context.ts';
import type { StackFailoverFlags, StackMoveFlags } from '../stack/stack-move.ts';
import type { ObjectCommands } from './object-commands.ts';

type Flags<T = object> = T & { readonly namespace?: string };
type WithStack = (name: string, flags: Flags, work: (context: StackContext) => Promise<number>) => Promise<void>;

const namespace = ['-n, --namespace <name>', 'the namespace of the stack (default: the stack name)'] as const;
const force = ['--force', 'fail over although the services cannot start on the other node now'] as const;
const yes = ['--yes', 'do not ask for confirmation'] as const;

/** `berth stack failover|move`. */
export function stackMoveCommands(stack: Command, withStack: WithStack): void {
  stack
    .command('failover <name>')
    .description('give up a lost node, and start the stack on the standby copies of its volumes')
    .option(...namespace)
    .option('--from <node>', 'the node that is lost (default: the one with data of the stack)')
    .option(...force)
    .option(...yes)
    .action((name: string, flags: Flags<StackFailoverFlags>) =>
      withStack(name, flags, async (context) => (await import('../stack/stack-move.ts')).failOverStack(context, flags)),
    );
  stack
    .command('move <name>')
    .description('move all volumes of a stack, and the services that use them, to a node without losing a write')
    .option(...namespace)
    .option('--to <node>', 'the node that gets the volumes')
    .option('--cancel', 'stop the move')
    .action((name: string, flags: Flags<StackMoveFlags>) =>
      withStack(name, flags, async (context) => (await import('../stack/stack-move.ts')).moveStack(context, flags)),
    );
}

/** `berth node failover`. */
export function nodeFailoverCommand(
  node: Command,
  { terminal, withClient, world }: Pick<ObjectCommands, 'terminal' | 'withClient' | 'world'>,
): void {
  node
    .command('failover <name>')
    .description('give up a lost node, and start all stacks with data there on their standby copies')
    .option(...force)
    .option(...yes)
    .action((name: string, flags: StackFailoverFlags) =>
      withClient(async (client) => {
        const { webClient: web } = await import('../stack/web-client.ts');
        return (await import('../stack/stack-move.ts')).failOverNode({ client, terminal, world, web }, name, flags);
      }),
    );
}
