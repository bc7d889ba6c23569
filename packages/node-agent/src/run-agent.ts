import { UsageError } from '@berth/flags';
import { ownProcess } from '@berth/upgrade';
import { realWorld, releaseMemoryAfterBursts, scheduleCompileCacheFlush } from '@berth/world';
import { startAgent } from './agent.ts';
import { agentUsage, parseAgentOptions } from './agent-flags.ts';
import type { AgentOptions } from './agent-options.ts';
import { isHostShutdown } from './host/host-shutdown.ts';

/**
 * The `berth agent` command. Runs until SIGTERM, SIGINT or SIGPWR. The node's containers keep running afterwards, unless
 * the host shuts down. The exit code is 0 after a clean shutdown, 1 if it could not start or has to be restarted, and 2 for a usage error.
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
  using _releasing = releaseMemoryAfterBursts(realWorld.timers);
  let isStopping = false;
  void agent.outdated.then(async (change) => {
    if (!isStopping) await agent.prepareRestart();
    if (!isStopping) restart(change);
  });
  const received = await new Promise<NodeJS.Signals>((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT', 'SIGPWR'] as const) process.once(signal, () => resolve(signal));
  });
  isStopping = true;
  if (await isHostShutdown(received)) await agent.shutDownNode();
  await agent[Symbol.asyncDispose]();
}

/** Without the launcher, the process only exits, and its supervisor has to start it again. */
function restart(change: string): void {
  process.stderr.write(`berth agent: restarting, because the container engine has changed: ${change}\n`);
  process.exitCode = 1;
  ownProcess().restart();
}

/** Formats an error for the operator. Only programming errors get a stack trace. */
function formatError(error: unknown): string {
  if (error instanceof UsageError) return `${error.message}\nberth agent --help lists all flags`;
  const isBug = [TypeError, RangeError, ReferenceError, SyntaxError].some((kind) => error instanceof kind);
  if (error instanceof Error) return (isBug ? error.stack : undefined) ?? error.message;
  return String(error);
}
