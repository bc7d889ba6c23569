import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { Transform } from 'node:stream';
import type { FastifyReply } from 'fastify';
import { switchProtocols, type Upgrade } from '../../http/upgrade.ts';
import { join } from '../node-connection.ts';
import { endToEnd, type ProxiedResponse } from './proxy-exchange.ts';

export interface RelayOptions {
  /** The connection of a client that requested a protocol upgrade. */
  readonly upgrade: Upgrade | undefined;
  /** Override the target's headers. A header set to undefined is dropped. */
  readonly headers?: OutgoingHttpHeaders;
  /** Transforms the body, whose length is then unknown. */
  readonly through?: Transform | undefined;
}

/**
 * Relays the target's response to the client, or pipes the connections after an upgrade. Resolves when that has
 * finished.
 */
export async function relayResponse(
  reply: FastifyReply,
  response: ProxiedResponse,
  { headers: own = {}, through, upgrade }: RelayOptions,
): Promise<void> {
  const { headers, statusCode = 502 } = response.message;
  reply.hijack();
  if (response.kind === 'upgraded' && upgrade !== undefined) {
    const forwarded = Object.entries(headers).filter(([name]) => name !== 'connection' && !Object.hasOwn(own, name));
    const client = switchProtocols(
      upgrade,
      Object.fromEntries(forwarded.map(([name, value]) => [name, String(value)])),
    );
    await join(client, response.socket);
    return;
  }
  const { 'content-length': length, ...others } = endToEnd(headers);
  const size = through !== undefined || length === undefined ? {} : { 'content-length': length };
  const sentHeaders = Object.entries({ ...others, ...size, ...own }).filter(([, value]) => value !== undefined);
  reply.raw.writeHead(statusCode, Object.fromEntries(sentHeaders));
  // A watch may be silent for a long time, and its client cannot even stop it before the headers arrive.
  if (length === undefined) (reply.raw as ServerResponse).flushHeaders();
  response.message.on('error', () => reply.raw.destroy());
  const sent = new Promise((resolve) => reply.raw.once('close', resolve));
  if (through === undefined) response.message.pipe(reply.raw);
  else response.message.pipe(through).pipe(reply.raw);
  await sent;
}
