import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { World } from '@berth/world';
import { berthProgram } from '../installation.ts';
import { launch, signal } from '../machine/launched-process.ts';
import { isFreePort } from '../machine/server-probe.ts';
import { waitFor } from '../machine/waiting.ts';
import type { HostPlan } from './cluster-plan.ts';
import type { ClusterState, DevDirectory } from './cluster-state.ts';
import { apiPort } from './process-arguments.ts';

/** The conventional port of a Kubernetes API server. */
export const defaultPort = 6443;
const openTimeoutMs = 180_000;

export interface ApiProxyLaunch {
  readonly directory: DevDirectory;
  readonly world: World;
  /** The admin kubeconfig that a server maintains. */
  readonly adminKubeconfig: string;
  /** The cluster name in the kubeconfig that points to the proxy. */
  readonly name: string;
  /** A local address to listen on. */
  readonly address: string;
  /** 0 picks a free port. If undefined, the default port is used, or a free one if that is taken. */
  readonly port: number | undefined;
  readonly servers: readonly HostPlan[];
}

/** Starts the API proxy as a separate process and waits until it listens. */
export async function launchApiProxy(options: ApiProxyLaunch): Promise<NonNullable<ClusterState['frontDoor']>> {
  const { address, adminKubeconfig, directory, name, servers, world } = options;
  const port = await choosePort(address, options.port);
  const portFile = join(directory.path, 'front-door.port');
  rmSync(portFile, { force: true });
  const logFile = directory.logOf('front-door');
  const launched = launch({
    program: berthProgram,
    args: [
      ...['dev', 'front-door', '--address', address, '--port', String(port), '--port-file', portFile],
      ...['--admin', adminKubeconfig, '--kubeconfig', directory.kubeconfig, '--name', name],
      ...servers.flatMap((server) => ['--server', `${server.address}:${apiPort}`]),
    ],
    logFile,
  });
  const awaited = { what: 'the API proxy starts', timeoutMs: openTimeoutMs, processes: [{ launched, logFile }] };
  const opened = await waitFor(world, awaited, async () => Number(readFileSync(portFile, 'utf8')) || undefined).catch(
    (error: unknown) => {
      // Otherwise it might start later without being recorded in the state.
      signal(launched, 'SIGKILL');
      throw error;
    },
  );
  return { port: opened, process: launched };
}

/** Throws if an explicitly requested port is in use. */
export async function expectFreePort(port: number | undefined, address = '127.0.0.1'): Promise<void> {
  if (port === undefined || port === 0 || (await isFreePort(address, port))) return;
  throw new Error(`port ${port} on ${address} is in use by another process: choose another with --port, 0 for any`);
}

export async function choosePort(address: string, wanted: number | undefined): Promise<number> {
  if (wanted === undefined) return (await isFreePort(address, defaultPort)) ? defaultPort : 0;
  await expectFreePort(wanted, address);
  return wanted;
}
