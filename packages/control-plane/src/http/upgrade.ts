import { type IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { FastifyInstance } from 'fastify';

/** A connection whose client has requested a protocol upgrade that has not been accepted yet. */
export interface Upgrade {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  /** The bytes that were already received after the request. */
  readonly head: Buffer;
}

const protocols: ReadonlySet<string> = new Set(['websocket', 'spdy/3.1', 'berth-stream']);
const upgrades = new WeakMap<object, Upgrade>();

/** Members of Fastify's server that its declared type lacks. */
interface UpgradingServer {
  shouldUpgradeCallback: (request: IncomingMessage) => boolean;
  on(event: 'upgrade', listener: (request: IncomingMessage, socket: Duplex, head: Buffer) => void): unknown;
}

/**
 * Routes upgrade requests through the normal hooks. A handler calls `upgradeOf` to take over the connection, or
 * responds normally. Unsupported protocols are ignored, as HTTP requires.
 */
export function routeUpgrades(app: FastifyInstance): void {
  const server = app.server as unknown as UpgradingServer;
  server.shouldUpgradeCallback = ({ headers }) => protocols.has((headers.upgrade ?? '').toLowerCase());
  server.on('upgrade', (request, socket, head) => {
    socket.on('error', () => undefined);
    upgrades.set(request, { request, socket, head });
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    response.assignSocket(socket as Parameters<ServerResponse['assignSocket']>[0]);
    // The HTTP parser has detached from this connection, so it closes after the response.
    response.once('finish', () => socket.end());
    app.routing(
      request as Parameters<FastifyInstance['routing']>[0],
      response as Parameters<FastifyInstance['routing']>[1],
    );
  });
}

/** Undefined for a plain request. */
export function upgradeOf(raw: object): Upgrade | undefined {
  return upgrades.get(raw);
}

/** Writes the 101 response, after which the caller owns the connection. */
export function switchProtocols({ socket, head }: Upgrade, headers: Readonly<Record<string, string>>): Duplex {
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  socket.write(`HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n${lines.join('')}\r\n`);
  if (head.length > 0) socket.unshift(head);
  socket.allowHalfOpen = true;
  return socket;
}
