import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Server, ServerEnvironment } from '@berth/control-plane';
import type { MemoryStore } from '@berth/store';
import { eventually, freePorts, startingServer } from '@berth/testing';
import { Command } from 'commander';
import { inMemory, startTestServer } from '../../../test/support/control-plane/running-server.ts';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';

export { type RecordingTerminal, recordingTerminal } from '../../../test/support/commands/recording-terminal.ts';

/** One server with an in-memory store on free loopback ports, and an admin client. */
export interface ClusterFixture extends AsyncDisposable {
  readonly server: Server;
  readonly store: MemoryStore;
  readonly client: ApiClient;
  readonly kubeconfig: string;
  readonly gatewayAddress: string;
  readonly dataDir: string;
  /** Writes a file into the fixture's directory and returns its path. */
  file(name: string, content: string): Promise<string>;
}

interface ClusterSetup extends Pick<ServerEnvironment, 'resources' | 'world'> {
  readonly moreFlags?: readonly string[];
  readonly storeFaults?: () => { readonly quarantinedUpTo: number | undefined; readonly damagedFiles: number };
}

export function openCluster(setup: ClusterSetup = {}): Promise<ClusterFixture> {
  return startingServer(() => startCluster(setup));
}

async function startCluster({ moreFlags = [], storeFaults, ...environment }: ClusterSetup): Promise<ClusterFixture> {
  const directory = await mkdtemp(join(tmpdir(), 'berth-cli-'));
  const dataDir = join(directory, 'data');
  const ports = await freePorts(3);
  const memory = inMemory();
  const openStore: typeof memory.openStore = async (options) => ({
    ...(await memory.openStore(options)),
    ...(storeFaults && { faults: storeFaults }),
  });
  const own = { name: 'server-1', dataDir, ports, flags: moreFlags, openStore };
  const server = await startTestServer({ ...environment, ...own });
  await server.ready();
  const client = new ApiClient(loadKubeconfig(server.kubeconfigPath));
  await untilDefaultNamespace(client);
  return {
    server,
    store: memory.store(),
    client,
    dataDir,
    kubeconfig: server.kubeconfigPath,
    gatewayAddress: `127.0.0.1:${ports[1]}`,
    async file(name, content) {
      await writeFile(join(directory, name), content);
      return join(directory, name);
    },
    async [Symbol.asyncDispose]() {
      client[Symbol.dispose]();
      await server[Symbol.asyncDispose]();
      await rm(directory, { recursive: true, force: true });
    },
  };
}

/** The leader creates it shortly after it starts. */
async function untilDefaultNamespace(client: ApiClient): Promise<void> {
  const path = '/api/v1/namespaces/default';
  await eventually(() => client.json({ path }), 10);
}

/** TLS for a server on 127.0.0.1, as a real one has it. PEM. */
export async function serverTls(): Promise<{ readonly ca: string; readonly cert: string; readonly key: string }> {
  await using cluster = await openCluster();
  const [ca = '', cert = '', key = ''] = await Promise.all(
    ['ca.crt', 'server.crt', 'server.key'].map((name) => readFile(join(cluster.dataDir, 'pki', name), 'utf8')),
  );
  return { ca, cert, key };
}

/** A command that throws instead of ending the process. */
export function emptyCommand(name: string): Command {
  return new Command(name).enablePositionalOptions().exitOverride();
}
