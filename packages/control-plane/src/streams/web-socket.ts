import { badRequest } from '@berth/api';
import { onDemand, type Timers } from '@berth/world';
import type { WebSocket } from 'ws';
import type { Upgrade } from '../http/upgrade.ts';

const ws = onDemand<typeof import('ws')>(import.meta.url, 'ws');

/** The size limit of one message. Clients send chunks of 32 KiB. */
const messageBytesMax = 4 * 2 ** 20;
/**
 * The interval of unsolicited pongs. Clients give up after a minute without one, and their pings can be stuck behind
 * input that the process has not read.
 */
const pongIntervalMs = 10_000;

export interface AcceptedWebSocket {
  readonly socket: WebSocket;
  /** The sub-protocol; empty when the client has named none. */
  readonly protocol: string;
}

/** True for `Upgrade: websocket`. */
export function isWebSocket({ request }: Upgrade): boolean {
  return request.headers.upgrade?.toLowerCase() === 'websocket';
}

/**
 * Accepts a WebSocket with the first subprotocol of `served` that the client offers, or with its first offer for `any`.
 * A client that offers none gets ''. Rejects with an `ApiError` before any response is sent.
 */
export async function acceptWebSocket(
  upgrade: Upgrade,
  served: readonly string[] | 'any',
  timers: Pick<Timers, 'every'>,
  responseHeaders: readonly string[] = [],
): Promise<AcceptedWebSocket> {
  const { head, request, socket } = upgrade;
  const named = (request.headers['sec-websocket-protocol'] ?? '').split(',').map((name) => name.trim());
  const offered = named.filter((name, place) => name !== '' || (place === 0 && named.length === 1));
  const protocol = served === 'any' ? offered[0] : served.find((name) => offered.includes(name));
  if (protocol === undefined)
    throw badRequest(
      `none of the requested subprotocols is supported: ${offered.join(', ')}; the supported subprotocols are ${[served].flat().join(', ')}`,
    );
  // Hide the header from the library, which rejects Kubernetes' subprotocol names that contain a slash.
  delete request.headers['sec-websocket-protocol'];
  const { promise, resolve, reject } = Promise.withResolvers<AcceptedWebSocket>();
  const server = new (ws().WebSocketServer)({ noServer: true, clientTracking: false, maxPayload: messageBytesMax });
  server.on('headers', (headers) => {
    headers.push(...responseHeaders);
    if (protocol !== '') headers.push(`Sec-WebSocket-Protocol: ${protocol}`);
  });
  server.on('wsClientError', (error) => reject(badRequest(error.message)));
  server.handleUpgrade(request, socket, head, (opened) => {
    opened.on('error', () => undefined);
    const presence = timers.every(pongIntervalMs, () => opened.pong());
    opened.once('close', () => presence[Symbol.dispose]());
    resolve({ socket: opened, protocol });
  });
  return promise;
}
