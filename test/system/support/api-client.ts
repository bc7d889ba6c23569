import { Agent, type RequestOptions, request } from 'node:https';
import { text } from 'node:stream/consumers';
import type { Cluster } from './cluster.ts';
import { lines } from './object-watch.ts';

/** PEM strings. Without a certificate, requests are unauthenticated. */
export interface Credentials {
  readonly ca: string;
  readonly certificate?: string;
  readonly key?: string;
}

export interface ApiRequest {
  readonly method?: string;
  readonly path: string;
  readonly body?: string | object;
  readonly headers?: Readonly<Record<string, string>>;
  readonly timeoutMs?: number;
}

export interface ApiResponse {
  readonly code: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** Parsed when it is JSON. */
  readonly body: unknown;
}

/** The part of a Status that tests look at. */
export interface StatusView {
  readonly kind: 'Status';
  readonly status: 'Success' | 'Failure';
  readonly code: number;
  readonly reason: string;
  readonly message: string;
  readonly details?: {
    readonly causes?: readonly { readonly field?: string; readonly reason?: string; readonly message?: string }[];
  };
}

const defaultTimeoutMs = 10_000;

/** A direct HTTP client for one server, for bodies that kubectl would not send and for high request rates. */
export class ApiClient implements Disposable {
  readonly #server: URL;
  readonly #agent: Agent;

  /** `server` is `https://host:port`. */
  constructor(server: string, { ca, certificate, key }: Credentials) {
    this.#server = new URL(server);
    this.#agent = new Agent({ keepAlive: true, ca, ...(certificate === undefined ? {} : { cert: certificate, key }) });
  }

  /** Resolves for any status code. Rejects when there is no response. */
  send({ method = 'GET', path, body, headers = {}, timeoutMs = defaultTimeoutMs }: ApiRequest): Promise<ApiResponse> {
    const isText = typeof body === 'string';
    const sent = body === undefined || isText ? body : JSON.stringify(body);
    const type = sent === undefined ? {} : { 'content-type': 'application/json' };
    return new Promise((resolve, reject) => {
      const outgoing = request(this.#target(path, { method, headers: { ...type, ...headers } }), (response) => {
        text(response).then((answer) => {
          const isJson = String(response.headers['content-type']).includes('json');
          resolve({
            code: response.statusCode ?? 0,
            headers: response.headers,
            body: isJson ? JSON.parse(answer) : answer,
          });
        }, reject);
      });
      outgoing.setTimeout(timeoutMs, () =>
        outgoing.destroy(new Error(`${method} ${path}: no response within ${timeoutMs} ms`)),
      );
      outgoing.on('error', reject);
      outgoing.end(sent);
    });
  }

  /** Calls `take` for every line of a stream; resolves or rejects when the stream ends. */
  stream(path: string, take: (line: string) => void, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const outgoing = request({ ...this.#target(path, {}), signal }, (response) => {
        if (response.statusCode !== 200) {
          text(response).then((output) => reject(new Error(`${path}: ${response.statusCode} ${output}`)), reject);
          return;
        }
        response.setEncoding('utf8').on('data', lines(take));
        response.on('end', resolve).on('error', reject);
      });
      outgoing.on('error', reject);
      outgoing.end();
    });
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }

  #target(path: string, options: RequestOptions): RequestOptions {
    const { hostname, port } = this.#server;
    return { hostname, port, path, agent: this.#agent, ...options };
  }
}

interface RawKubeconfig {
  readonly clusters: readonly [{ readonly cluster: { readonly 'certificate-authority-data': string } }];
  readonly users: readonly [
    { readonly user: { readonly 'client-certificate-data': string; readonly 'client-key-data': string } },
  ];
}

/** Reads the administrator's certificate from the kubeconfig. */
export async function adminCredentials({
  kubectl,
}: Cluster): Promise<Credentials & { readonly certificate: string; readonly key: string }> {
  const config = JSON.parse(await kubectl.run('config', 'view', '--raw', '--output', 'json')) as RawKubeconfig;
  const decoded = (base64: string): string => Buffer.from(base64, 'base64').toString('utf8');
  const { user } = config.users[0];
  return {
    ca: decoded(config.clusters[0].cluster['certificate-authority-data']),
    certificate: decoded(user['client-certificate-data']),
    key: decoded(user['client-key-data']),
  };
}

/** `https://host:port` of every server, in the order of their names. */
export async function serverUrls(cluster: Cluster): Promise<readonly string[]> {
  const { items } = await cluster.servers();
  return items.map(({ apiAddress }) => `https://${apiAddress}`);
}
