import { readFileSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { type Agent, request } from 'node:https';
import type { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { ServerEnvironment } from '@berth/control-plane';
import { type MemoryStore, memoryStore } from '@berth/store';
import { temporaryDirectory as emptyDirectory, recentLog, type TemporaryDirectory, untilResult } from '@berth/testing';
import { startingServer } from '@berth/testing/internal';
import { realWorld } from '@berth/world';
import { parse } from 'yaml';
import { markerFileOf } from '../../../packages/control-plane/src/composition/server-marker.ts';
import type { OpenServerStore } from '../../../packages/control-plane/src/composition/server-store.ts';
import { type Server, startServer } from '../../../packages/control-plane/src/server.ts';
import { parseServerOptions } from '../../../packages/control-plane/src/server-options.ts';
import type { AgentIdentity } from './scripted-agent.ts';

export { freePorts } from '@berth/testing';

export interface ServerArguments extends ServerEnvironment {
  readonly name: string;
  readonly dataDir: string;
  readonly ports: readonly number[];
  readonly flags?: readonly string[];
}

/** A complete server on loopback. The ports are API, gateway and peers. */
export async function startTestServer(server: ServerArguments): Promise<Server> {
  const { dataDir, flags = [], name, ports, ...environment } = server;
  const listeners = ['--listen', '--gateway-listen', '--peer-listen'];
  const addresses = listeners.flatMap((flag, at) => [flag, `127.0.0.1:${ports[at]}`]);
  const argv = ['--name', name, '--data-dir', dataDir, ...addresses, ...flags];
  const options = parseServerOptions(argv, { readFile: (path) => readFileSync(path, 'utf8') });
  return await startingServer(() => startServer(options, { logDestination: recentLog, ...environment }));
}

/** An in-memory store. `store` gives access to its leadership. */
export function inMemory(): { readonly openStore: OpenServerStore; readonly store: () => MemoryStore } {
  let store: MemoryStore | undefined;
  return {
    openStore: async ({ addresses }) => {
      store = memoryStore(realWorld, { member: { memberId: '1', ...addresses } });
      return { store, memberId: '1', addMember: async () => undefined, abdicate: async () => undefined };
    },
    store: () => store as MemoryStore,
  };
}

export async function temporaryDirectory(): Promise<TemporaryDirectory> {
  const directory = await emptyDirectory('server');
  return {
    path: directory.path,
    async [Symbol.asyncDispose]() {
      await directory[Symbol.asyncDispose]();
      await rm(markerFileOf(directory.path), { recursive: true, force: true });
    },
  };
}

/** The fields that tests inspect, for responses of any kind. */
export interface AnswerBody {
  readonly [field: string]: unknown;
  readonly id: string;
  readonly token: string;
  readonly message: string;
  readonly createdAt: string;
  readonly expiresAt: string;
  readonly metadata: { readonly uid: string; readonly resourceVersion: string };
  readonly spec: { readonly podCIDR?: string; readonly nodeName?: string; readonly taints?: readonly unknown[] };
  readonly status?: {
    readonly phase?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string; readonly reason?: string }[];
  };
  readonly items: readonly {
    readonly name: string;
    readonly zone?: string;
    readonly role: string;
    readonly leads: boolean;
  }[];
  readonly leader: string;
}

export interface Answer {
  readonly status: number;
  readonly body: AnswerBody;
}

export interface Request {
  readonly method?: string;
  /** Bytes are sent as they are, all else as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

/** A client of the API; without an identity it has no certificate. */
export class ApiClient {
  readonly #url: string;
  readonly #identity: Partial<AgentIdentity>;
  readonly #agent: Agent | false;

  /** With an agent, the connection stays open until the caller closes it. */
  constructor(url: string, identity: Partial<AgentIdentity>, agent: Agent | false = false) {
    this.#url = url;
    this.#identity = identity;
    this.#agent = agent;
  }

  static async admin(server: Pick<Server, 'url' | 'kubeconfigPath'>): Promise<ApiClient> {
    return new ApiClient(server.url, await adminIdentity(server.kubeconfigPath));
  }

  /** With the same certificate at another server. */
  at(url: string): ApiClient {
    return new ApiClient(url, this.#identity);
  }

  get(path: string): Promise<Answer> {
    return this.send(path, {});
  }

  async send(path: string, { body, headers, method = 'GET' }: Request): Promise<Answer> {
    const { promise, resolve, reject } = Promise.withResolvers<Answer>();
    const { caCertificate, certificate, privateKey } = this.#identity;
    const call = request(
      this.#url + path,
      {
        method,
        agent: this.#agent,
        ...(caCertificate === undefined ? { rejectUnauthorized: false } : { ca: caCertificate }),
        cert: certificate,
        key: privateKey,
        headers: { ...(body === undefined ? {} : { 'content-type': 'application/json' }), ...headers },
      },
      (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (chunk: string) => {
          text += chunk;
        });
        response.on('error', reject);
        response.on('end', () => resolve({ status: response.statusCode ?? 0, body: parsed(text) }));
      },
    );
    call.on('error', reject);
    call.end(body === undefined || Buffer.isBuffer(body) ? body : JSON.stringify(body));
    return await promise;
  }

  /** Pipes a response body to a stream. */
  async download(path: string, to: Writable, headers: Readonly<Record<string, string>> = {}): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    const { caCertificate: ca, certificate: cert, privateKey: key } = this.#identity;
    request(this.#url + path, { agent: false, ca, cert, key, headers }, resolve)
      .on('error', reject)
      .end();
    await pipeline(await promise, to);
  }

  /** Polls until the response satisfies the condition. */
  async until(path: string, holds: (answer: Answer) => boolean): Promise<Answer> {
    return await untilResult(() => this.get(path), holds, 20);
  }
}

export async function adminIdentity(kubeconfigPath: string): Promise<AgentIdentity> {
  const { clusters, users } = parse(await readFile(kubeconfigPath, 'utf8'));
  const text = (base64: string): string => Buffer.from(base64, 'base64').toString();
  return {
    caCertificate: text(clusters[0].cluster['certificate-authority-data']),
    certificate: text(users[0].user['client-certificate-data']),
    privateKey: text(users[0].user['client-key-data']),
  };
}

/** Returns text that is not JSON unchanged. */
function parsed(text: string): AnswerBody {
  try {
    return JSON.parse(text);
  } catch {
    return text as unknown as AnswerBody;
  }
}
