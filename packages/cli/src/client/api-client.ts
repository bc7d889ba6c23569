import { addAbortListener } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { type RequestOptions, request } from 'node:https';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { FailureCause, JsonRequest, ServerEntry, StatusReasonInfo } from '@berth/api';
import {
  ApiFailure,
  parseExactJson,
  releaseVersion,
  statusReasons,
  versionHeader,
  versionRefusal,
} from '@berth/api/basics';
import type { World } from '@berth/world';
import type { WebSocket } from 'ws';
import { ClusterAgent } from './cluster-agent.ts';
import { bearerHeader, type ClusterAccess } from './kubeconfig.ts';
import type { PipelinedRequest } from './request-pipeline.ts';
import type { SavedServer } from './saved-servers.ts';

export { ApiFailure };

/** The server did not respond at all, so further requests are likely to fail too. */
export class ServerUnreachable extends Error {}

/** Whether a retry may succeed, for example after a server restart or a leader election. */
export function isTransient(error: unknown): error is Error {
  if (error instanceof ServerUnreachable) return true;
  const facts: Readonly<Record<string, StatusReasonInfo>> = statusReasons;
  // An internal error may be permanent, so report it immediately.
  return error instanceof ApiFailure && error.reason !== 'InternalError' && facts[error.reason]?.retry === true;
}

export interface ApiRequest extends JsonRequest {
  /** A streamed body of any length, instead of `body`. The response may arrive before the stream ends. */
  readonly stream?: Readable;
  readonly signal?: AbortSignal;
}

/** The clock and timers that a client needs to retry. */
type RetryTiming = Pick<World, 'clock' | 'timers'>;

const retryTimeoutMs = 30_000;
const retryDelayMs = 100;

interface ApiClientOptions {
  readonly agent?: ClusterAgent;
  /** See `withRetries`. */
  readonly retryTiming?: RetryTiming;
  /** See `asOf`. */
  readonly moment?: string;
  /** Called once for each distinct Warning header. */
  readonly warn?: (message: string) => void;
}

export interface WebSocketRequest {
  readonly path: string;
  /** Arrays become repeated parameters. */
  readonly query: Readonly<Record<string, string | boolean | readonly string[] | undefined>>;
  /** The sub-protocol. */
  readonly protocol: string;
}

/** A connection to one cluster. Requests share kept-alive connections; close it when done. */
export class ApiClient implements Disposable {
  /** The default namespace for commands. */
  readonly namespace: string;
  readonly #access: ClusterAccess;
  readonly #agent: ClusterAgent;
  readonly #warn: (message: string) => void;
  readonly #warned = new Set<string>();
  readonly #moment: string | undefined;
  readonly #retryTiming: RetryTiming | undefined;
  #asOfMs: number | undefined;

  constructor(
    access: ClusterAccess,
    { agent = new ClusterAgent(access), moment, retryTiming, warn = () => undefined }: ApiClientOptions = {},
  ) {
    this.#moment = moment;
    this.#retryTiming = retryTiming;
    this.#warn = warn;
    this.namespace = access.namespace;
    this.#access = access;
    this.#agent = agent;
  }

  /** `https://host:port`. */
  get server(): string {
    return this.#access.server;
  }

  get access(): ClusterAccess {
    return this.#access;
  }

  /** A client for the same user on another server, and no other. It is closed with this client. */
  at(server: string, saved?: SavedServer): ApiClient {
    const access = { ...this.#access, server, servers: saved && [saved], search: undefined };
    return new ApiClient(access, { agent: this.#agent.child(access), warn: this.#warn });
  }

  /** Like `at`, for a server of the cluster. Uses its saved SSH target, or its public address if that responds first. */
  async atServer({
    apiAddress,
    name,
    publicApiAddress,
  }: Pick<ServerEntry, 'apiAddress' | 'publicApiAddress'> & { readonly name?: string }): Promise<ApiClient> {
    const saved = this.#access.servers?.find((each) => each.name === name && each.ssh !== undefined);
    const advertised = this.at(`https://${apiAddress}`, saved);
    if (publicApiAddress === undefined || saved !== undefined) return advertised;
    const done = new AbortController();
    const signal = AbortSignal.any([done.signal, AbortSignal.timeout(5_000)]);
    const responding = [advertised, this.at(`https://${publicApiAddress}`)].map((client) =>
      client.json({ path: '/version', signal }).then(() => client),
    );
    return await Promise.any(responding)
      .catch(() => advertised)
      .finally(() => done.abort());
  }

  /**
   * A client that reads the cluster as of a revision or an RFC 3339 time, using this client's connections. Its requests
   * throw if the server does not support point-in-time reads.
   */
  asOf(moment: string): ApiClient {
    return new ApiClient(this.#access, { agent: this.#agent, warn: this.#warn, moment });
  }

  /**
   * A client that retries for 30 seconds during server restarts and leader elections, using this client's connections.
   * A request may arrive twice, so a create can find its object present and a delete can find it gone.
   */
  withRetries(retryTiming: RetryTiming): ApiClient {
    return new ApiClient(this.#access, { agent: this.#agent, warn: this.#warn, retryTiming });
  }

  /** The time of the state that an `asOf` client has read; undefined before the first response. */
  get asOfMs(): number | undefined {
    return this.#asOfMs;
  }

  /** The parsed JSON response; throws `ApiFailure` for a non-2xx status. */
  async json<T>(apiRequest: ApiRequest): Promise<T> {
    return parseExactJson(await this.text(apiRequest)) as T;
  }

  /** The response as text; throws `ApiFailure` for a non-2xx status. */
  async text(apiRequest: ApiRequest): Promise<string> {
    const { method = 'GET', path } = apiRequest;
    const ask = async (): Promise<string> => {
      const response = await this.#open(apiRequest);
      return text(response).catch((error: Error) => {
        throw new ServerUnreachable(`${this.server} closed the connection during the response: ${error.message}`, {
          cause: error,
        });
      });
    };
    const isRead = method === 'GET' || /^\/apis\/[\w.]+\/v1\/selfsubject(?:access)?reviews$/.test(path);
    const askAlone = isRead ? () => this.#agent.inTurn(ask) : ask;
    const isRepeatable = isRead || apiRequest.query?.['dryRun'] !== undefined || inspectionPath.test(path);
    const canShare = isRepeatable && isShort(apiRequest);
    const askShared = async () => (await this.#pipelined(apiRequest)) ?? (await askAlone());
    return this.#retrying(apiRequest, canShare && this.#access.servers !== undefined ? askShared : askAlone);
  }

  async #pipelined(apiRequest: ApiRequest): Promise<string | undefined> {
    const response = await this.#agent.pipelined(this.#encoded(apiRequest)).catch((error: Error) => {
      throw new ServerUnreachable(`${this.server} is not responding: ${error.message}`, { cause: error });
    });
    if (response === undefined) return undefined;
    const body = Buffer.concat(response.body).toString();
    await this.#check(apiRequest, response, async () => body);
    return body;
  }

  /** The response as a stream, once a 2xx status has arrived. Used for logs and watches. */
  async open(apiRequest: ApiRequest): Promise<IncomingMessage> {
    return this.#retrying(apiRequest, () => this.#open(apiRequest));
  }

  async #retrying<T>({ signal, stream }: ApiRequest, ask: () => Promise<T>): Promise<T> {
    // A streamed body cannot be sent twice.
    if (this.#retryTiming === undefined || stream !== undefined) return ask();
    const { clock, timers } = this.#retryTiming;
    const end = clock.monotonicMs() + retryTimeoutMs;
    for (;;) {
      try {
        return await ask();
      } catch (error) {
        // A command that has failed closes its client, and must not wait for the retries of its other requests.
        const isAbandoned = signal?.aborted === true || this.#agent.isClosed;
        if (!isTransient(error) || isAbandoned || clock.monotonicMs() > end) throw error;
      }
      await timers.sleep(retryDelayMs);
    }
  }

  async #open(apiRequest: ApiRequest): Promise<IncomingMessage> {
    const response = await this.#send(apiRequest);
    await this.#check(apiRequest, response, () => text(response));
    return response;
  }

  async #check(
    apiRequest: ApiRequest,
    response: Pick<IncomingMessage, 'headers' | 'statusCode'>,
    readBody: () => Promise<string>,
  ): Promise<void> {
    const version = response.headers[versionHeader]?.toString();
    const refusal = version && versionRefusal(`the server ${this.server}`, version);
    if (refusal) throw new Error(refusal);
    for (const message of apiRequest.ignoresWarnings ? [] : warningsIn(response.headers['warning'])) {
      if (!this.#warned.has(message)) this.#warn(message);
      this.#warned.add(message);
    }
    const code = response.statusCode ?? 0;
    if (code < 200 || code >= 300) throw failure(code, await readBody());
    if (this.#moment !== undefined) this.#asOfMs = parseMomentHeader(response.headers['berth-moment'], this.server);
  }

  /**
   * Opens a WebSocket, which takes an idle connection of this client if there is one, for `createWebSocketStream`. Throws `ApiFailure` if the server rejects the
   * upgrade.
   */
  async webSocket({ path, protocol, query }: WebSocketRequest): Promise<WebSocket> {
    const { server } = this.#access;
    const url = new URL(server.replace(/^http/, 'ws') + path);
    for (const [name, value] of Object.entries(query))
      for (const each of [value].flat()) if (each !== undefined) url.searchParams.append(name, String(each));
    const socket = new (await import('ws')).WebSocket(url, {
      headers: { [versionHeader]: releaseVersion, ...bearerHeader(this.#access) },
      // Kubernetes subprotocol names can contain a slash, which `ws` rejects, so hide the header from it.
      finishRequest(request) {
        request.setHeader('sec-websocket-protocol', protocol);
        request.prependListener('upgrade', ({ headers }) => delete headers['sec-websocket-protocol']);
        request.end();
      },
      ...(url.protocol === 'wss:' ? { agent: this.#agent } : {}),
    });
    return await openedSocket(socket, server);
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }

  /** A keep-alive connection may have been closed, so a GET is retried once on a new connection. */
  async #send(apiRequest: ApiRequest): Promise<IncomingMessage> {
    try {
      return await this.#sendOnce(apiRequest);
    } catch (error) {
      const { method = 'GET', signal } = apiRequest;
      const isCut = error instanceof ServerUnreachable && (error.cause as NodeJS.ErrnoException).code === 'ECONNRESET';
      if (!isCut || method !== 'GET' || signal?.aborted === true) throw error;
      return this.#sendOnce(apiRequest);
    }
  }

  #encoded(apiRequest: ApiRequest): PipelinedRequest {
    const url = new URL(this.#access.server + apiRequest.path);
    for (const [name, value] of Object.entries(apiRequest.query ?? {})) {
      if (value !== undefined) url.searchParams.set(name, String(value));
    }
    if (this.#moment !== undefined) url.searchParams.set('at', this.#moment);
    const body = apiRequest.body === undefined ? undefined : JSON.stringify(apiRequest.body);
    return {
      url,
      body,
      method: apiRequest.method ?? 'GET',
      headers: {
        accept: apiRequest.accept ?? 'application/json',
        [versionHeader]: releaseVersion,
        ...bearerHeader(this.#access),
        ...(apiRequest.stream === undefined
          ? {}
          : { 'content-type': apiRequest.contentType ?? 'application/octet-stream' }),
        ...(body === undefined
          ? {}
          : {
              'content-type': apiRequest.contentType ?? 'application/json',
              'content-length': Buffer.byteLength(body),
            }),
      },
    };
  }

  #sendOnce(apiRequest: ApiRequest): Promise<IncomingMessage> {
    const { body, headers, method, url } = this.#encoded(apiRequest);
    const options: RequestOptions = {
      agent: this.#agent,
      method,
      headers,
      ...(apiRequest.signal === undefined ? {} : { signal: apiRequest.signal }),
    };
    return new Promise((resolve, reject) => {
      const sent = request(url, options, resolve);
      const fail = (error: Error): void =>
        reject(new ServerUnreachable(`${this.#access.server} is not responding: ${error.message}`, { cause: error }));
      sent.on('error', fail);
      const { signal, stream } = apiRequest;
      // Node.js reports an abort only once the request has a connection, and the search for a route can take long.
      if (signal !== undefined && this.#access.servers !== undefined) {
        const listener = addAbortListener(signal, () => fail(signal.reason));
        sent.once('close', () => listener[Symbol.dispose]());
      }
      if (stream === undefined) sent.end(body);
      else {
        stream.on('error', (error) => sent.destroy(error));
        stream.pipe(sent);
      }
    });
  }
}

const inspectionPath = /^\/apis\/[^/]+\/v1\/namespaces\/[^/]+\/nodeimages\/[^/]+\/inspect$/;

/**
 * Whether the server responds without waiting for a change, a pull or a backup target, so that the request delays no
 * later one. An inspection that pulls has a signal.
 */
function isShort({ path, query, signal, stream }: ApiRequest): boolean {
  const isObject = /^\/(?:api|apis\/[^/]+)\/[^/]+(?:\/namespaces\/[^/]+)?(?:\/[^/?]+){1,2}$/.test(path);
  const isGroup = /^\/apis\/[^/?]+$/.test(path);
  const isComputed = /^\/berth\/v1\/(?:health|survival\/[^/]+)$/.test(path);
  const isPlain = isGroup || isComputed || inspectionPath.test(path) || (isObject && !path.includes('/storedbackups'));
  return isPlain && (signal ?? stream ?? query?.['watch']) === undefined;
}

/** Parses `Berth-Moment: 1042 2026-03-29T02:13:00.000Z`. */
function parseMomentHeader(header: string | readonly string[] | undefined, server: string): number {
  const [, time] = String(header ?? '').split(' ');
  if (time === undefined) throw new Error(`${server} does not support reading past states of the cluster`);
  return Date.parse(time);
}

/** The messages of a `Warning` header, which is a comma-separated list of `299 - "text"`. */
function warningsIn(header: string | undefined): readonly string[] {
  const warnings = Buffer.from(header ?? '', 'latin1')
    .toString()
    .matchAll(/\b299 \S+ "((?:[^"\\]|\\.)*)"/g);
  return Array.from(warnings, ([, text = '']) => text.replaceAll(/\\(.)/g, '$1'));
}

async function openedSocket(socket: WebSocket, server: string): Promise<WebSocket> {
  const { promise, resolve, reject } = Promise.withResolvers<WebSocket>();
  socket.once('open', () => {
    // Pause so that early messages are not lost. The caller's stream resumes the socket.
    socket.pause();
    resolve(socket);
  });
  socket.once('unexpected-response', (_request, response) => {
    text(response).then((body) => reject(failure(response.statusCode ?? 0, body)), reject);
  });
  socket.on('error', (error) =>
    reject(new ServerUnreachable(`${server} is not responding: ${error.message}`, { cause: error })),
  );
  return promise;
}

interface Status {
  readonly kind?: string;
  readonly reason?: string;
  readonly message?: string;
  readonly details?: { readonly causes?: readonly FailureCause[]; readonly kind?: string };
}

function failure(code: number, body: string): ApiFailure {
  try {
    const { details, kind, message = body, reason = 'Unknown' } = JSON.parse(body) as Status;
    if (kind === 'Status') return new ApiFailure(code, reason, message, details?.causes ?? [], details?.kind);
  } catch {
    // The body is not a Status, so show it as it is.
  }
  // A load balancer responds like this.
  return new ApiFailure(code, code === 503 ? 'ServiceUnavailable' : 'Unknown', `HTTP ${code}: ${body.slice(0, 500)}`);
}
