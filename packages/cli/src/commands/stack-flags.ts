// The flags that several commands of `berth stack` have.

import type { Command } from 'commander';
import type { StackContext } from '../stack/stack-context.ts';
import { collected, seconds } from './flag-values.ts';
import { withFileFlags } from './stack-env-command.ts';

export interface NamespaceFlags {
  readonly namespace?: string;
  /** Only some commands have this flag. */
  readonly copy?: string;
}

export interface WaitFlags extends NamespaceFlags {
  readonly timeout: number;
  readonly wait: boolean;
}

/** Connects, resolves the stack's namespace, runs `work` and uses its result as the exit code. */
export type WithStack = (
  name: string,
  flags: NamespaceFlags,
  work: (context: StackContext) => Promise<number>,
  options?: {
    readonly readsAhead?: boolean;
    /** See `inFoundNamespace`. */
    readonly beginsWithReads?: boolean;
    readonly exitCodeOf?: (error: unknown) => Promise<number>;
  },
) => Promise<void>;

/** For commands that do nothing before the response to their first read. */
export function reading(withStack: WithStack): WithStack {
  return (name, flags, work) => withStack(name, flags, work, { beginsWithReads: true });
}

const defaultTimeoutSeconds = 600;

export function withNamespaceFlag(command: Command): Command {
  return command.option('-n, --namespace <name>', 'namespace of the stack; default: the stack name');
}

export function withWaitFlags(command: Command): Command {
  return withTimeoutFlag(
    command
      .option('--wait', 'wait until everything is ready (the default)', true)
      .option('--no-wait', 'return once the changes are stored; a deploy that removes something waits up to 60 s'),
  );
}

export function withTimeoutFlag(command: Command): Command {
  return command.option(
    '--timeout <time>',
    'how long to wait, e.g. 90s, 10m (default 10m)',
    seconds,
    defaultTimeoutSeconds,
  );
}

export function withProjectFlags(command: Command): Command {
  return withNamespaceFlag(
    withFileFlags(command).option(
      '--env-file <file>',
      'file with variables for interpolation; default: the stored settings, or .env next to the first Compose file',
      collected,
    ),
  ).option('--verbose', 'explain each difference from Compose; a deploy also lists the objects that it writes', false);
}
