import type { IncomingMessage } from 'node:http';
import { request as httpRequest } from 'node:http';
import type { Duplex } from 'node:stream';
import { parseExactJson } from '@berth/api/basics';
import type { ObjectCache } from '@berth/registry';
import type { World } from '@berth/world';
import type { Outbound } from '../http/outbound-port.ts';
import { responseText } from '../http/response-text.ts';
import { proxyTarget } from '../streams/proxy/proxy-target.ts';
import { bundleText, trustIn } from './outgoing-tls.ts';

/** The `clientConfig` of an admission or conversion webhook. */
export interface WebhookAddress {
  /** Must use `https`. */
  readonly url?: string;
  readonly service?: {
    readonly namespace: string;
    readonly name: string;
    readonly path?: string;
    readonly port?: number;
  };
  /** Base64 PEM. If absent, the system's CAs are used. */
  readonly caBundle?: string;
}

/** The dependencies for connecting to webhooks behind Services. */
export interface WebhookDependencies {
  readonly cache: ObjectCache;
  readonly world: World;
  readonly outbound: Outbound;
}

export interface WebhookCall {
  readonly timeoutMs: number;
  /** The query string, such as `timeout=10s`. */
  readonly query?: string;
}

/** Larger responses are rejected. This is about three times the size limit of an object. */
const responseBytesMax = 10 * 1024 * 1024;

/** A failed webhook call. The message contains the URL. */
class WebhookError extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'WebhookError';
  }
}

/**
 * Posts a review to a webhook and resolves to the parsed response. Rejects with a `WebhookError`, also on a timeout.
 */
export async function callWebhook(
  dependencies: WebhookDependencies,
  address: WebhookAddress,
  review: object,
  { query, timeoutMs }: WebhookCall,
): Promise<unknown> {
  const url = urlOf(address, query);
  const cancellation = new AbortController();
  using _deadline = dependencies.world.timers.after(timeoutMs, () =>
    cancellation.abort(new Error(`context deadline exceeded: no response within ${timeoutMs / 1000} s`)),
  );
  try {
    const response = await post(dependencies, address, url, Buffer.from(JSON.stringify(review)), cancellation.signal);
    return parseExactJson(response);
  } catch (error) {
    const cause = cancellation.signal.aborted ? cancellation.signal.reason : error;
    throw new WebhookError(
      `Post ${JSON.stringify(url.href)}: ${cause instanceof Error ? cause.message : String(cause)}`,
      { cause },
    );
  } finally {
    cancellation.abort();
  }
}

function urlOf({ service, url = '' }: WebhookAddress, query: string | undefined): URL {
  const base = service === undefined ? url : `https://${hostOf(service)}:${service.port ?? 443}${pathOf(service.path)}`;
  const made = new URL(base);
  if (query !== undefined) made.search = query;
  return made;
}

function hostOf({ name, namespace }: NonNullable<WebhookAddress['service']>): string {
  return `${name}.${namespace}.svc`;
}

function pathOf(path = '/'): string {
  return path.startsWith('/') ? path : `/${path}`;
}

async function post(
  dependencies: WebhookDependencies,
  address: WebhookAddress,
  url: URL,
  body: Buffer,
  signal: AbortSignal,
): Promise<string> {
  const socket = await connectTo(dependencies, address, url, signal);
  // Do not set `agent`, because Node would then ignore `createConnection`.
  const call = httpRequest({
    method: 'POST',
    path: `${url.pathname}${url.search}`,
    headers: {
      host: url.host,
      'content-type': 'application/json',
      accept: 'application/json',
      'content-length': body.length,
    },
    signal,
    createConnection: () => socket,
  });
  socket.on('error', (error) => call.destroy(error));
  return await responseOf(call, body).finally(() => socket.destroy());
}

async function connectTo(
  dependencies: WebhookDependencies,
  { caBundle, service }: WebhookAddress,
  url: URL,
  signal: AbortSignal,
): Promise<Duplex> {
  const ca = bundleText(caBundle);
  if (service === undefined) return await dependencies.outbound.connectToUrl(url, ca, signal);
  const name = `https:${service.name}:${service.port ?? 443}`;
  const path = { group: '', version: 'v1', plural: 'services', namespace: service.namespace, name };
  const connection = await dependencies.outbound.connectToTarget(proxyTarget({ server: dependencies, path }), signal);
  return trustIn({ ca }).connect({ socket: connection, servername: hostOf(service) });
}

function responseOf(call: ReturnType<typeof httpRequest>, body: Buffer): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  call.on('error', reject);
  call.once('response', (message) => readText(message).then(resolve, reject));
  call.end(body);
  return promise;
}

async function readText(message: IncomingMessage): Promise<string> {
  const text = await responseText(message, responseBytesMax);
  const { statusCode = 0 } = message;
  if (statusCode < 200 || statusCode > 299)
    throw new Error(`the webhook responded with status ${statusCode}: ${text.slice(0, 200)}`);
  return text;
}
