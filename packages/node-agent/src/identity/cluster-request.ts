import { request } from 'node:https';
import type { PeerCertificate } from 'node:tls';
import { addressOfUrl } from '@berth/api';
import { epochHeader } from '@berth/wire';

/** Joining or renewing failed. The message is meant for the user. */
export class JoinError extends Error {
  /** True if a retry may succeed: the server was unreachable, had no quorum, or rate-limited the request. */
  readonly retry: boolean;
  /** The HTTP status, if a server responded. */
  readonly status: number | undefined;

  constructor(
    message: string,
    options: { readonly retry: boolean; readonly status?: number; readonly cause?: unknown },
  ) {
    super(message, { cause: options.cause });
    this.name = 'JoinError';
    this.retry = options.retry;
    this.status = options.status;
  }
}

/** Rejects unless the node may act on a response from this `host:port` with this epoch header. */
export type AdmitServer = (address: string, header: string | undefined) => Promise<void>;

interface RawResponse {
  readonly status: number;
  readonly text: string;
  readonly epoch: string | undefined;
}

export interface ClusterRequest {
  /** `https://host:port`. */
  readonly server: string;
  readonly path: string;
  readonly method: 'GET' | 'POST';
  readonly body?: object;
  readonly trust: ClusterTrust;
  /** Absent before the node has joined. */
  readonly admit?: AdmitServer | undefined;
  /** Cancels the request. */
  readonly signal?: AbortSignal;
}

export type ClusterTrust =
  | { readonly rejectUnauthorized: false }
  | {
      readonly ca: string;
      readonly checkServerIdentity: (host: string, certificate: PeerCertificate) => Error | undefined;
      readonly key?: string;
      readonly cert?: string;
    };

const timeoutMs = 10_000;
const responseBytesMax = 2 ** 20;

/** Sends one request on a new connection, so that its trust settings always apply. Rejects with a `JoinError`. */
export async function clusterRequest(asked: ClusterRequest): Promise<Readonly<Record<string, unknown>>> {
  const url = serverUrl(asked.server);
  const { epoch, status, text } = await exchange(new URL(asked.path, url), asked);
  const retry = status === 429 || status >= 500;
  if (!retry)
    await asked.admit?.(addressOfUrl(url), epoch).catch((cause: Error) => {
      throw new JoinError(cause.message, { retry: true, cause });
    });
  const body = parseObject(text);
  if (status === 200 && body !== undefined) return body;
  const message =
    typeof body?.['message'] === 'string' ? body['message'] : `${url.host} responded with status ${status}`;
  throw new JoinError(message, { retry, status });
}

function serverUrl(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol === 'https:') return url;
  const message = `the address of a server must look like "https://10.0.0.1:6443", got ${JSON.stringify(text)}`;
  throw new JoinError(message, { retry: false });
}

function exchange(url: URL, { method, body, trust, signal }: ClusterRequest): Promise<RawResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<RawResponse>();
  const fail = (error: Error) => {
    reject(new JoinError(`cannot reach ${url.host}: ${error.message}`, { retry: true, cause: error }));
  };
  const headers = body === undefined ? {} : { 'content-type': 'application/json' };
  const timeout = AbortSignal.timeout(timeoutMs);
  const limit = signal === undefined ? timeout : AbortSignal.any([timeout, signal]);
  const options = { method, agent: false as const, headers, signal: limit, ...trust };
  const call = request(url, options, (response) => {
    const chunks: Buffer[] = [];
    let size = 0;
    response.on('data', (chunk: Buffer) => {
      size += chunk.length;
      if (size <= responseBytesMax) chunks.push(chunk);
      else response.destroy(new Error(`the response is larger than ${responseBytesMax} bytes`));
    });
    response.on('error', fail);
    response.on('end', () =>
      resolve({
        status: response.statusCode ?? 0,
        text: Buffer.concat(chunks).toString('utf8'),
        epoch: response.headers[epochHeader]?.toString(),
      }),
    );
  });
  call.on('error', fail);
  call.end(body === undefined ? undefined : JSON.stringify(body));
  return promise;
}

function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}
