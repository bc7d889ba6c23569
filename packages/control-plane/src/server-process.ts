import { readFileSync } from 'node:fs';
import { UsageError } from '@berth/flags';
import { realWorld, releaseMemoryAfterBursts, scheduleCompileCacheFlush } from '@berth/world';
import type { ServerEnvironment } from './composition/server-context.ts';
import { isInitializedDataDirectory } from './composition/server-data-directory.ts';
import { markerFileOf, markerVariable } from './composition/server-marker.ts';
import { JoinError } from './join/join-client.ts';
import { type Server, startServer } from './server.ts';
import { parseServerOptions, type ServerOptions, serverUsage } from './server-options.ts';

/** The process exits without finishing its shutdown this long after the first signal, or at a second signal. */
const stopLimitMs = 15_000;

/**
 * Runs a server until SIGTERM or SIGINT. Sets the exit code: 0 after a graceful shutdown, 1 if it could not start, 2 for
 * an invalid command line. SIGKILL at any moment loses nothing that was acknowledged.
 */
export async function runServer(argv: readonly string[], environment: ServerEnvironment = {}): Promise<void> {
  if (argv.includes('--help') || argv.includes('-h')) {
    process.stdout.write(serverUsage());
    return;
  }
  try {
    const readFile = (path: string): string => readFileSync(path, 'utf8');
    const options = parseServerOptions(argv, { readFile, hasJoined: isInitializedDataDirectory });
    await serveUntilStopped(
      { ...options, markerFile: process.env[markerVariable] || markerFileOf(options.dataDir) },
      environment,
    );
  } catch (error) {
    process.stderr.write(`berth server: ${describeError(error)}\n`);
    process.exitCode = error instanceof UsageError ? 2 : 1;
  }
}

async function serveUntilStopped(options: ServerOptions, environment: ServerEnvironment): Promise<void> {
  const stopping = stopSignal();
  const server = await Promise.race([startServer(options, environment), stopping]);
  // A server that is still waiting to join has nothing to shut down.
  if (server === undefined) process.exit(0);
  // Write the compile cache now: doing it later would delay requests.
  scheduleCompileCacheFlush(0);
  void announce(server);
  releaseMemoryAfterBursts(realWorld.timers);
  await stopping;
  setTimeout(() => process.exit(1), stopLimitMs);
  process.once('SIGTERM', () => process.exit(1)).once('SIGINT', () => process.exit(1));
  await server[Symbol.asyncDispose]();
  // Connections to peers that hang would keep the process alive.
  process.exit(0);
}

/** Prints a line when the server is ready, which scripts can wait for. */
async function announce(server: Server): Promise<void> {
  await server.ready().then(
    () =>
      process.stdout.write(
        `berth server ${server.name} is ready: ${server.url}, kubeconfig ${server.kubeconfigPath}\n`,
      ),
    () => undefined,
  );
}

function stopSignal(): Promise<undefined> {
  return new Promise((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => resolve(undefined));
  });
}

/** Formats an error for the operator. Only programming errors include a stack trace. */
function describeError(error: unknown): string {
  if (error instanceof UsageError) return `${error.message}\nberth server --help lists all flags`;
  if (error instanceof JoinError) return `cannot join: ${error.message}`;
  const isBug = [TypeError, RangeError, ReferenceError, SyntaxError].some((kind) => error instanceof kind);
  if (error instanceof Error) return `cannot start: ${isBug ? error.stack : error.message}`;
  return `cannot start: ${String(error)}`;
}
