import { setTimeout as pause } from 'node:timers/promises';
import { type ApiClient, type Credentials, keepAliveClient } from './api-client.ts';
import type { ApiObject } from './object-watch.ts';

/** A write that a server has acknowledged. */
export interface AcknowledgedWrite {
  readonly name: string;
  /** What the object's `data.count` was set to. */
  readonly count: string;
  /** The version in the response. */
  readonly resourceVersion: string;
  /** Times of this process's clock, in milliseconds. */
  readonly sentAtMs: number;
  readonly acknowledgedAtMs: number;
}

/** A change of an object as its watchers should see it. */
export interface CountedObject extends ApiObject {
  readonly data?: { readonly count?: string };
}

export interface WriteStreamOptions {
  readonly servers: readonly string[];
  readonly credentials: Credentials;
  readonly namespace: string;
  readonly clientsPerServer: number;
}

const pauseMs = 15;
const responseTimeoutMs = 4_000;
/** One in this many writes of a client creates an object. The others update the object that it created last. */
const changesPerObject = 3;

/**
 * Clients, spread over all servers, that write sequentially until they are stopped. After a failure, a client sends its
 * next write to the next server. The outcome of the failed write is unknown.
 */
export class WriteStream implements AsyncDisposable {
  readonly acknowledged: AcknowledgedWrite[] = [];
  /** The errors that the clients saw. */
  readonly failures: string[] = [];
  readonly #stop = new AbortController();
  readonly #clients: Promise<unknown>;

  constructor(options: WriteStreamOptions) {
    const count = options.servers.length * options.clientsPerServer;
    this.#clients = Promise.all(Array.from({ length: count }, (_, client) => this.#write(client, options)));
  }

  /** Writes that were sent after this moment and acknowledged since. */
  sentAfter(momentMs: number): readonly AcknowledgedWrite[] {
    return this.acknowledged.filter(({ sentAtMs }) => sentAtMs > momentMs);
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#clients;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  async #write(client: number, { servers, credentials, namespace }: WriteStreamOptions): Promise<void> {
    const connections = servers.map((server) => keepAliveClient(server, credentials));
    const path = `/api/v1/namespaces/${namespace}/configmaps`;
    let server = client % servers.length;
    try {
      for (let count = 0; !this.#stop.signal.aborted; count++) {
        const name = `client-${client}-${count - (count % changesPerObject)}`;
        const connection = connections[server];
        const done = connection !== undefined && (await this.#writeOnce(connection, path, name, count));
        if (!done) server = (server + 1) % servers.length;
        await pause(pauseMs);
      }
    } finally {
      for (const connection of connections) connection[Symbol.dispose]();
    }
  }

  async #writeOnce(connection: ApiClient, path: string, name: string, count: number): Promise<boolean> {
    const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { count: String(count) } };
    const isNew = count % changesPerObject === 0;
    const sentAtMs = performance.now();
    try {
      const headers = isNew ? {} : { 'content-type': 'application/merge-patch+json' };
      const asked = isNew ? { method: 'POST', path } : { method: 'PATCH', path: `${path}/${name}` };
      const request = { ...asked, headers, body: object, timeoutMs: responseTimeoutMs };
      const { status, body } = await connection.send<ApiObject>(asked.path, request);
      // The object may be missing if the outcome of its creation was unknown.
      if (status === 404) return true;
      if (status !== 200 && status !== 201) throw new Error(`${status} ${JSON.stringify(body)}`);
      const { resourceVersion = '' } = body.metadata;
      this.acknowledged.push({
        name,
        count: String(count),
        resourceVersion,
        sentAtMs,
        acknowledgedAtMs: performance.now(),
      });
      return true;
    } catch (error) {
      this.failures.push(String(error));
      return false;
    }
  }
}
