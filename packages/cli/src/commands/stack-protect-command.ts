import type { Command } from 'commander';
import type { StackContext } from '../stack/stack-context.ts';
import type { ProtectFlags } from '../stack/stack-protection.ts';
import { seconds } from './flag-values.ts';

type Flags = ProtectFlags & { readonly namespace?: string };
type WithStack = (name: string, flags: Flags, work: (context: StackContext) => Promise<number>) => Promise<void>;

const timeoutSeconds = 3_600;

/** `berth stack protect` */
export function stackProtectCommand(protect: Command, withStack: WithStack): void {
  protect
    .description(
      'keep a standby copy of every volume of a stack on another node; exit code 1 if data is left without one',
    )
    .option('-n, --namespace <name>', 'namespace of the stack; default: the stack name')
    .option(
      '--interval <time>',
      'the greatest age of a copy, or auto (the default): 1m with reflinks, 15m without, and more for large volumes',
    )
    .option('--pause <time>', 'how long a refresh may pause the containers (default 5s)')
    .option('--off', 'end the protection, and delete its standby copies')
    .option('--timeout <time>', 'how long to wait for the copies (default 1h)', seconds, timeoutSeconds)
    .action(async (name: string, flags: Flags) =>
      withStack(name, flags, async (context) =>
        (await import('../stack/stack-protection.ts')).protectStack(context, flags),
      ),
    );
}
