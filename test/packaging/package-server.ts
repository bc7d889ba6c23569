import { join } from 'node:path';
import { freePorts } from '@berth/testing';
import { RunningCommand, run } from '../system/support/command.ts';
import { until } from '../system/support/waiting.ts';

export interface PackageServer extends AsyncDisposable {
  readonly kubeconfig: string;
  /** Runs a command of the package on this server. */
  berth(...args: readonly string[]): Promise<string>;
}

/** Starts a server on loopback with the launcher of an unpacked package, and waits until it is ready. */
export async function startPackageServer(launcher: string, dataDir: string): Promise<PackageServer> {
  const [api, gateway, peer] = await freePorts(3);
  const kubeconfig = join(dataDir, 'admin.kubeconfig');
  await using starting = new AsyncDisposableStack();
  const server = starting.use(
    new RunningCommand(launcher, [
      ...['server', `--data-dir=${dataDir}`, '--advertise-address=127.0.0.1', `--listen=127.0.0.1:${api}`],
      ...[`--gateway-listen=127.0.0.1:${gateway}`, `--peer-listen=127.0.0.1:${peer}`],
    ]),
  );
  await until({
    what: 'the server is ready',
    withinMs: 60_000,
    poll: () => server.stdout + server.stderr,
    condition: (output) => output.includes(' is ready: '),
  });
  const running = starting.move();
  return {
    kubeconfig,
    berth: (...args) => run(launcher, args, { env: { KUBECONFIG: kubeconfig }, timeoutMs: 600_000 }),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
