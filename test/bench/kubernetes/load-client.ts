import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { createInterface } from 'node:readline';
import { buffer } from 'node:stream/consumers';
import type { ApiObject } from '@berth/api';
import { pause, throwIfInterrupted } from './waiting.ts';

export const mergePatch = 'application/merge-patch+json';
export const strategicPatch = 'application/strategic-merge-patch+json';

interface Credentials {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly token?: string | undefined;
}

export class RequestFailure extends Error {
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/** JSON over HTTP/1.1. It parses responses only on request, so that it takes little CPU time from the servers. */
export class LoadClient implements Disposable {
  readonly #url: URL;
  readonly #agent: Agent;
  readonly #headers: Readonly<Record<string, string>>;
  #isClosed = false;

  constructor(server: string, { ca, cert, key, token }: Credentials) {
    this.#url = new URL(server);
    // Idle connections are closed before a server closes them, which could reset the next request.
    this.#agent = new Agent({ keepAlive: true, timeout: 30_000, ca, cert, key });
    this.#headers = { 'user-agent': 'bench', ...(token === undefined ? {} : { authorization: `Bearer ${token}` }) };
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#agent.destroy();
  }

  open(method: string, path: string, body?: object, type = 'application/json'): Promise<IncomingMessage> {
    const text = body === undefined ? '' : JSON.stringify(body);
    const headers = { ...this.#headers, 'content-type': type, 'content-length': Buffer.byteLength(text) };
    const { hostname, port } = this.#url;
    return new Promise((resolve, reject) => {
      request({ hostname, port, method, path, headers, agent: this.#agent }, resolve).on('error', reject).end(text);
    });
  }

  /** Repeats a request that the server has throttled. */
  async send(method: string, path: string, body?: object, type?: string): Promise<Buffer> {
    for (; ; await pause(100)) {
      throwIfInterrupted();
      const response = await this.open(method, path, body, type);
      const [code, bytes] = [response.statusCode ?? 0, await buffer(response)];
      if (code < 300) return bytes;
      if (code !== 429) throw new RequestFailure(code, `${method} ${path}: ${bytes}`);
    }
  }

  async get<T>(path: string): Promise<T> {
    return JSON.parse((await this.send('GET', path)).toString()) as T;
  }

  async resourceVersion(path: string): Promise<string> {
    return (await this.get<ApiObject>(`${path}?limit=1`)).metadata.resourceVersion ?? '';
  }

  /** The objects of a collection that is empty now, by name. They are kept current until the client is closed. */
  async follow<T extends ApiObject>(
    path: string,
    onChange: (object: T, before: T | undefined) => void = () => undefined,
  ): Promise<ReadonlyMap<string, T>> {
    const objects = new Map<string, T>();
    let version = await this.resourceVersion(path);
    const watch = async (): Promise<void> => {
      const input = await this.open('GET', `${path}?watch=1&allowWatchBookmarks=1&resourceVersion=${version}`);
      for await (const line of createInterface({ input })) {
        const { object, type } = JSON.parse(line) as { readonly type: string; readonly object: T };
        if (type === 'ERROR') throw new Error(`the watch of ${path} failed: ${line}`);
        const { name = '', resourceVersion = '' } = object.metadata;
        const before = objects.get(name);
        version = resourceVersion;
        if (type === 'DELETED') objects.delete(name);
        else if (type !== 'BOOKMARK') {
          objects.set(name, object);
          onChange(object, before);
        }
      }
    };
    void (async () => {
      while (!this.#isClosed)
        await watch().catch((error: unknown) => (this.#isClosed ? undefined : Promise.reject(error)));
    })();
    return objects;
  }
}
