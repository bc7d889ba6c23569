import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Server, ServerEnvironment } from '@berth/control-plane';
import { freePorts } from '@berth/testing';
import { startTestServer } from '../../../test/support/control-plane/running-server.ts';
import { electionTimeout } from '../../../test/support/control-plane/test-cluster.ts';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';

/** Real servers with disks on free loopback ports, in one temporary directory. */
export class EmbeddedServers implements AsyncDisposable {
  readonly directory: string;
  readonly #ports = new Map<string, readonly number[]>();
  readonly #running = new Map<string, Server>();

  private constructor(directory: string) {
    this.directory = directory;
  }

  static async open(): Promise<EmbeddedServers> {
    return new EmbeddedServers(await mkdtemp(join(tmpdir(), 'berth-cli-servers-')));
  }

  dataDir(name: string): string {
    return join(this.directory, name);
  }

  gatewayAddress(name: string): string {
    return `127.0.0.1:${this.#ports.get(name)?.[1]}`;
  }

  /** Starts it, for the first time or again; `flags` as on the command line. Does not wait for a leader. */
  async start(name: string, flags: readonly string[] = [], environment: ServerEnvironment = {}): Promise<Server> {
    const ports = this.#ports.get(name) ?? (await freePorts(3));
    this.#ports.set(name, ports);
    const own = { name, dataDir: this.dataDir(name), ports, flags: ['--election-timeout', electionTimeout, ...flags] };
    const server = await startTestServer({ ...environment, ...own });
    this.#running.set(name, server);
    return server;
  }

  /** The next start uses other ports. */
  async move(name: string): Promise<void> {
    this.#ports.set(name, await freePorts(3));
  }

  async stop(name: string): Promise<void> {
    const server = this.#running.get(name);
    this.#running.delete(name);
    await server?.[Symbol.asyncDispose]();
  }

  /** An admin client for that server. The caller closes it. */
  client(name: string): ApiClient {
    return new ApiClient(loadKubeconfig(join(this.dataDir(name), 'admin.kubeconfig')));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Stop one at a time, or the leader would wait for a successor that is also stopping.
    for (const name of [...this.#running.keys()]) await this.stop(name);
    await rm(this.directory, { recursive: true, force: true });
  }
}
