import { keepBundleOpen, messageOf, onDemand, raisePriority } from '@berth/world';

const fork = onDemand<typeof import('@berth/fork')>(import.meta.url, '@berth/fork');

/**
 * Runs `berth server` or `berth agent`, which parse their own flags and need none of the other commands. Returns false
 * for any other command, which includes their subcommands.
 */
export async function runService([role, ...args]: readonly string[]): Promise<boolean> {
  if ((role !== 'server' && role !== 'agent') || args[0] === 'install' || args[0] === 'add') return false;
  // First, because loading the modules also takes long on a busy machine.
  raisePriority();
  keepBundleOpen();
  // Exit quietly when the reader closes the pipe, as in `berth server --help | head`.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => process.exit(error.code === 'EPIPE' ? 0 : 1));
  try {
    if (role === 'agent') await (await import('@berth/node-agent')).runAgent(args);
    else
      await (await import('@berth/control-plane')).runServer(args, {
        planner: async (...request) => fork().serverPlanner(...request),
      });
    if (args.includes('--help') || args.includes('-h'))
      process.stdout.write(`${(await import('./help/examples.ts')).examplesText(role)}\n`);
  } catch (error) {
    process.stderr.write(`berth: ${messageOf(error)}\n`);
    process.exitCode = 1;
  }
  return true;
}
