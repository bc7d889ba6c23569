import { request } from 'node:https';
import type { PeerCertificate } from 'node:tls';
import { previousJoinFields } from '@berth/api';
import { ownBuild } from '@berth/upgrade';
import { serverIdentityError } from '../authn/grpc-credentials.ts';
import { certificateHash } from '../pki/certificate-authority.ts';
import { createCertificateRequest, generateKeyPair, type KeyPairPem } from '../pki/x509.ts';
import type { JoinResponse, ServerAddresses } from './join-messages.ts';
import { parseJoinToken } from './join-token.ts';

export interface JoinClusterOptions {
  /** `https://host:port` of any server. */
  readonly url: string;
  readonly token: string;
  readonly name: string;
  /** For a machine that becomes a server. */
  readonly server?: ServerAddresses;
  /**
   * Persist the keys before joining and reuse them, so that a join whose response was lost can be retried. Defaults to
   * a new key.
   */
  readonly keys?: KeyPairPem;
  /** The timeout for each of the two requests. Defaults to 10 s. */
  readonly timeoutMs?: number;
}

export interface Joined extends JoinResponse {
  /** PKCS #8, PEM; it never left this machine. */
  readonly privateKey: string;
}

/** A failed join, with a message for the user. */
export class JoinError extends Error {
  /** Whether a retry may succeed: the server was unreachable, had no quorum, or limited the rate. */
  readonly retry: boolean;

  constructor(message: string, options: { readonly retry: boolean; readonly cause?: unknown }) {
    super(message, { cause: options.cause });
    this.name = 'JoinError';
    this.retry = options.retry;
  }
}

/** The client's side of proto/join-protocol.md. Rejects with a `JoinError`. */
export async function joinCluster(options: JoinClusterOptions): Promise<Joined> {
  const token = parseJoinToken(options.token);
  if (token === undefined)
    throw new JoinError('the join token must look like "berth1.<role>.<id>.<secret>.<ca-hash>"', { retry: false });
  const base = parseUrl(options.url);
  const timeoutMs = options.timeoutMs ?? 10_000;
  const caCertificate = await fetchPinnedCa(base, token.caHash, timeoutMs);
  const keys = options.keys ?? (await generateKeyPair());
  const { name, server } = options;
  const body = JSON.stringify({
    token: options.token.trim(),
    name,
    certificateRequest: await createCertificateRequest(keys, name),
    ...(server === undefined
      ? {}
      : {
          server,
          ...previousJoinFields,
          version: ownBuild().version,
          clusterVersionMax: ownBuild().clusterVersionMax,
        }),
  });
  const response = await exchange(new URL('/berth/v1/join', base), {
    method: 'POST',
    body,
    timeoutMs,
    trust: { ca: caCertificate, checkServerIdentity: (_host, certificate) => serverIdentityError(certificate) },
  });
  if (response.status !== 200) throw rejection(response);
  return { ...(response.body as JoinResponse), privateKey: keys.privateKey };
}

async function fetchPinnedCa(base: URL, wantedHash: string, timeoutMs: number): Promise<string> {
  // The server is not verified yet, so nothing secret is sent, and the CA is used only if it matches the token's hash.
  const response = await exchange(new URL('/berth/v1/ca', base), {
    method: 'GET',
    timeoutMs,
    trust: { rejectUnauthorized: false },
  });
  if (response.status !== 200) throw rejection(response);
  const caCertificate = (response.body as { readonly caCertificate?: unknown }).caCertificate;
  const foundHash = typeof caCertificate === 'string' ? hashIfCertificate(caCertificate) : undefined;
  if (foundHash === undefined)
    throw new JoinError(`${base.host} did not respond with a CA certificate: is it a Berth server?`, { retry: false });
  if (foundHash !== wantedHash)
    throw new JoinError(
      `the server at ${base.host} belongs to another cluster: its CA certificate has hash ${foundHash}, but the token expects ${wantedHash}`,
      { retry: false },
    );
  return caCertificate as string;
}

interface Exchange {
  readonly method: 'GET' | 'POST';
  readonly body?: string;
  readonly timeoutMs: number;
  readonly trust: {
    readonly rejectUnauthorized?: false;
    readonly ca?: string;
    readonly cert?: string;
    readonly key?: string;
    readonly checkServerIdentity?: (host: string, certificate: PeerCertificate) => Error | undefined;
  };
}

interface HttpResponse {
  readonly status: number;
  readonly body: unknown;
}

const responseBytesMax = 1024 * 1024;

/** Sends one request on a new connection. Rejects with a `JoinError`. */
export function exchange(url: URL, { method, body, timeoutMs, trust }: Exchange): Promise<HttpResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<HttpResponse>();
  const unreachable = (error: Error): void =>
    reject(new JoinError(`cannot reach ${url.host}: ${error.message}`, { retry: true, cause: error }));
  const call = request(
    url,
    // One connection per request, so that the second request verifies the server instead of reusing the first
    // connection.
    {
      method,
      agent: false,
      ...trust,
      signal: AbortSignal.timeout(timeoutMs),
      headers: body === undefined ? {} : { 'content-type': 'application/json' },
    },
    (response) => {
      const chunks: Buffer[] = [];
      let size = 0;
      response.on('data', (chunk: Buffer) => {
        size += chunk.length;
        if (size > responseBytesMax)
          response.destroy(new Error(`the response is larger than ${responseBytesMax} bytes`));
        else chunks.push(chunk);
      });
      response.on('error', unreachable);
      response.on('end', () =>
        resolve({ status: response.statusCode ?? 0, body: parseJson(Buffer.concat(chunks).toString()) }),
      );
    },
  );
  call.on('error', unreachable);
  call.end(body);
  return promise;
}

function rejection(response: HttpResponse): JoinError {
  const message = (response.body as { readonly message?: unknown } | undefined)?.message;
  const text = typeof message === 'string' ? message : `the server responded with status ${response.status}`;
  return new JoinError(text, { retry: response.status === 429 || response.status >= 500 });
}

function parseUrl(url: string): URL {
  const parsed = URL.canParse(url) ? new URL(url) : undefined;
  if (parsed?.protocol === 'https:') return parsed;
  throw new JoinError(`the address of a server must look like "https://10.0.0.1:6443", got ${JSON.stringify(url)}`, {
    retry: false,
  });
}

function hashIfCertificate(pem: string): string | undefined {
  try {
    return certificateHash(pem);
  } catch {
    return undefined;
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
