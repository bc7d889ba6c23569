import {
  type IncomingHttpHeaders,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  request as openRequest,
} from 'node:http';
import type { Duplex, Readable } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import { connectTls } from '@berth/world';
import { withoutSession } from '../../http/session-cookie.ts';

export interface ProxiedRequest {
  readonly method: string;
  /** The path and query as the target receives them. */
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Readable | undefined;
  /** Accepts what HAProxy accepts, such as lines without a carriage return. Only for a response that is not passed on. */
  readonly isLenient?: true;
}

export type ProxiedResponse =
  | { readonly kind: 'answer'; readonly message: IncomingMessage }
  | { readonly kind: 'upgraded'; readonly message: IncomingMessage; readonly socket: Duplex };

/**
 * Hop-by-hop headers and the credentials for this server. `accept-encoding` is removed because links can be rewritten
 * only in uncompressed pages.
 */
const ownHeaders: ReadonlySet<string> = new Set([
  'accept-encoding',
  'authorization',
  'connection',
  'host',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]);

/** TLS without certificate verification, because the target's name is unknown. */
export function unverified(connection: Duplex): Duplex {
  return secured(connection, { rejectUnauthorized: false });
}

/** Starts TLS over a connection and propagates the connection's errors. */
export function secured(connection: Duplex, options: ConnectionOptions): Duplex {
  const socket = connectTls({ ...options, socket: connection });
  connection.on('error', (error) => socket.destroy(error));
  return socket;
}

/** Sends an HTTP request over an existing connection. `host` is the Host header, as `host:port`. */
export function exchange(socket: Duplex, host: string, asked: ProxiedRequest): Promise<ProxiedResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<ProxiedResponse>();
  const { upgrade } = asked.headers;
  const call = openRequest({
    method: asked.method,
    path: asked.path,
    headers: {
      ...endToEnd(asked.headers),
      host,
      ...(asked.body === undefined && upgrade !== undefined ? { connection: 'Upgrade', upgrade } : {}),
    },
    createConnection: () => socket,
    ...(asked.isLenient && { insecureHTTPParser: true, maxHeaderSize: 65_536 }),
  });
  call.once('response', (message) => resolve({ kind: 'answer', message }));
  call.once('upgrade', (message, upgraded, head) => {
    if (head.length > 0) upgraded.unshift(head);
    resolve({ kind: 'upgraded', message, socket: upgraded });
  });
  call.on('error', reject);
  socket.on('error', reject);
  if (asked.body === undefined) call.end();
  else asked.body.pipe(call);
  return promise;
}

/** Removes hop-by-hop headers and the session cookie. */
export function endToEnd(headers: IncomingHttpHeaders): OutgoingHttpHeaders {
  const named = (headers.connection ?? '').split(',').map((name) => name.trim().toLowerCase());
  const { cookie, ...others } = headers;
  const kept = Object.entries(others).filter(([name]) => !ownHeaders.has(name) && !named.includes(name));
  const cookies = withoutSession(cookie);
  return { ...Object.fromEntries(kept), ...(cookies === undefined ? {} : { cookie: cookies }) };
}
