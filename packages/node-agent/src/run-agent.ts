import { UsageError } from '@berth/flags';
import { scheduleCompileCacheFlush } from '@berth/world';
import { startAgent } from './agent.ts';
import { agentUsage, parseAgentOptions } from './agent-flags.ts';
import type { AgentOptions } from './agent-options.ts';

/**
 * The `berth agent` command. Runs until SIGTERM or SIGINT; the node's containers keep running afterwards. The exit code
 * is 0 after a clean shutdown, 1 if it could not start, and 2 for a usage error.
 */
export async function runAgent(args: readonly string[]): Promise<void> {
  if (args.includes('--help') || args.includes('-h')) {
    process.stdout.write(agentUsage);
    return;
  }
  try {
    await runUntilStopped(parseAgentOptions(args));
  } catch (error) {
    process.stderr.write(`berth agent: ${formatError(error)}\n`);
    process.exitCode = error instanceof UsageError ? 2 : 1;
  }
}

async function runUntilStopped(options: AgentOptions): Promise<void> {
  const agent = await startAgent(options);
  process.stdout.write(`berth agent ${agent.nodeName} is running in cluster ${agent.clusterId}\n`);
  scheduleCompileCacheFlush();
  await new Promise<void>((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => resolve());
  });
  await agent[Symbol.asyncDispose]();
}

/** Formats an error for the operator. Only programming errors get a stack trace. */
function formatError(error: unknown): string {
  if (error instanceof UsageError) return `${error.message}\nberth agent --help lists all flags`;
  const isBug = [TypeError, RangeError, ReferenceError, SyntaxError].some((kind) => error instanceof kind);
  if (error instanceof Error) return (isBug ? error.stack : undefined) ?? error.message;
  return String(error);
}
