import { readFileSync } from 'node:fs';
import { keepCompiledCode } from '@berth/world';
import { hasServerHome } from './composition/server-home.ts';
import { markerFileOf, markerVariable } from './composition/server-marker.ts';
import { UsageError } from './flag-reader.ts';
import { JoinError } from './security/join-client.ts';
import { type Server, startServer } from './server.ts';
import { parseServerOptions, type ServerOptions, serverUsage } from './server-options.ts';

/** After a second signal, or so long after the first, the process ends without ceremony. */
const stopLimitMs = 15_000;

/**
 * A server as a process: runs until SIGTERM or SIGINT. Sets the exit code: 0 after an orderly end, 1 when it could not start, 2 for a
 * mistake on the command line. SIGKILL at any moment loses nothing that was acknowledged.
 */
export async function runServer(argv: readonly string[]): Promise<void> {
  if (argv.includes('--help') || argv.includes('-h')) {
    process.stdout.write(serverUsage());
    return;
  }
  try {
    const readFile = (path: string): string => readFileSync(path, 'utf8');
    const options = parseServerOptions(argv, { readFile, hasJoined: hasServerHome });
    await serveUntilStopped({ ...options, markerFile: process.env[markerVariable] || markerFileOf(options.dataDir) });
  } catch (error) {
    process.stderr.write(`berth server: ${sentence(error)}\n`);
    process.exitCode = error instanceof UsageError ? 2 : 1;
  }
}

async function serveUntilStopped(options: ServerOptions): Promise<void> {
  const stopping = stopSignal();
  const server = await Promise.race([startServer(options), stopping]);
  // A server that still waits for somebody to let it join has nothing to put in order.
  if (server === undefined) process.exit(0);
  // At once: later, those who are served by then would wait for it.
  keepCompiledCode(0);
  void announce(server);
  await stopping;
  setTimeout(() => process.exit(1), stopLimitMs);
  process.once('SIGTERM', () => process.exit(1)).once('SIGINT', () => process.exit(1));
  await server[Symbol.asyncDispose]();
  // Connections to peers that hang would keep the process.
  process.exit(0);
}

/** One line for people and scripts that wait for it; none if the server is stopped before it was ready. */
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

/** What an operator can act on stands alone; a fault of the program comes with its trace. */
function sentence(error: unknown): string {
  if (error instanceof UsageError) return `${error.message}\nberth server --help lists all flags`;
  if (error instanceof JoinError) return `cannot join: ${error.message}`;
  const isFault = [TypeError, RangeError, ReferenceError, SyntaxError].some((kind) => error instanceof kind);
  if (error instanceof Error) return `cannot start: ${isFault ? error.stack : error.message}`;
  return `cannot start: ${String(error)}`;
}
