import { readFile } from 'node:fs/promises';
import type { ClientRequest, IncomingMessage } from 'node:http';
import { type Agent, type RequestOptions, request } from 'node:https';
import type { Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { finished, pipeline } from 'node:stream/promises';
import { untilResult } from '@berth/testing';
import { parse } from 'yaml';
import { lines } from '../stream-lines.ts';
import type { AgentIdentity } from './scripted-agent.ts';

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

export interface Answer<Body = AnswerBody> {
  readonly status: number;
  readonly body: Body;
}

export interface Request {
  readonly method?: string;
  /** Bytes are sent as they are, all else as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** The request fails if the server is silent for this long. */
  readonly timeoutMs?: number;
}

/** A direct HTTPS client for one server; without an identity it has no certificate. */
export class ApiClient implements Disposable {
  readonly #url: string;
  readonly #identity: Partial<AgentIdentity>;
  readonly #agent: Agent | false;
  readonly #timeoutMs: number | undefined;

  /** With an agent, connections stay open until it or this client is closed. `timeoutMs` is the default of `send`. */
  constructor(url: string, identity: Partial<AgentIdentity>, agent: Agent | false = false, timeoutMs?: number) {
    this.#url = url;
    this.#identity = identity;
    this.#agent = agent;
    this.#timeoutMs = timeoutMs;
  }

  static async admin(server: { readonly url: string; readonly kubeconfigPath: string }): Promise<ApiClient> {
    return new ApiClient(server.url, await adminIdentity(server.kubeconfigPath));
  }

  /** With the same certificate at another server. */
  at(url: string): ApiClient {
    return new ApiClient(url, this.#identity);
  }

  get(path: string): Promise<Answer> {
    return this.send(path, {});
  }

  /** Resolves for any status code. Rejects when there is no response. */
  async send<Body = AnswerBody>(path: string, asked: Request): Promise<Answer<NoInfer<Body>>> {
    const { body, headers, method = 'GET', timeoutMs = this.#timeoutMs } = asked;
    const type = body === undefined ? {} : { 'content-type': 'application/json' };
    const call = this.#open(path, { method, headers: { ...type, ...headers } });
    if (timeoutMs !== undefined)
      call.setTimeout(timeoutMs, () =>
        call.destroy(new Error(`${method} ${path}: no response within ${timeoutMs} ms`)),
      );
    const response = await responseTo(call, body === undefined || Buffer.isBuffer(body) ? body : JSON.stringify(body));
    return { status: response.statusCode ?? 0, body: parsed(await text(response)) as Body };
  }

  /** Pipes a response body to a stream. */
  async download(path: string, to: Writable, headers: Readonly<Record<string, string>> = {}): Promise<void> {
    await pipeline(await responseTo(this.#open(path, { agent: false, headers })), to);
  }

  /** Calls `take` for every line of a stream; resolves or rejects when the stream ends. */
  async stream(path: string, take: (line: string) => void, signal: AbortSignal): Promise<void> {
    const response = await responseTo(this.#open(path, { signal }));
    if (response.statusCode !== 200) throw new Error(`${path}: ${response.statusCode} ${await text(response)}`);
    await finished(response.setEncoding('utf8').on('data', lines(take)));
  }

  /** Polls until the response satisfies the condition. */
  async until(path: string, holds: (answer: Answer) => boolean): Promise<Answer> {
    return await untilResult(() => this.get(path), holds, 20);
  }

  [Symbol.dispose](): void {
    if (this.#agent !== false) this.#agent.destroy();
  }

  #open(path: string, options: RequestOptions): ClientRequest {
    const { caCertificate: ca, certificate: cert, privateKey: key } = this.#identity;
    const trust = ca === undefined ? { rejectUnauthorized: false } : { ca };
    return request(this.#url + path, { agent: this.#agent, ...trust, cert, key, ...options });
  }
}

/** A timeout or an abort after the headers fails the body with the same error. */
function responseTo(call: ClientRequest, body?: Buffer | string): Promise<IncomingMessage> {
  call.on('response', (response) => call.on('error', (error) => response.destroy(error)));
  return new Promise((resolve, reject) => call.on('response', resolve).on('error', reject).end(body));
}

export async function adminIdentity(kubeconfigPath: string): Promise<AgentIdentity> {
  const { clusters, users } = parse(await readFile(kubeconfigPath, 'utf8'));
  const decoded = (base64: string): string => Buffer.from(base64, 'base64').toString();
  return {
    caCertificate: decoded(clusters[0].cluster['certificate-authority-data']),
    certificate: decoded(users[0].user['client-certificate-data']),
    privateKey: decoded(users[0].user['client-key-data']),
  };
}

/** Returns text that is not JSON unchanged. */
function parsed(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    return body;
  }
}
