import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { Transform } from 'node:stream';
import type { FastifyReply } from 'fastify';
import { switchProtocols, type Upgrade } from '../../http/upgrade.ts';
import { join } from '../node-connection.ts';
import { endToEnd, type ProxiedAnswer } from './proxy-exchange.ts';

export interface RelayOptions {
  /** The connection of a client that asked for another protocol. */
  readonly upgrade: Upgrade | undefined;
  /** In place of those of the program; one that is undefined is dropped. */
  readonly headers?: OutgoingHttpHeaders;
  /** What the body is passed through; its length is not known then. */
  readonly through?: Transform | undefined;
}

/** Gives a client what a program has answered, or joins the two when they have agreed on another protocol. Resolves when that has ended. */
export async function relayAnswer(
  reply: FastifyReply,
  answer: ProxiedAnswer,
  { headers: own = {}, through, upgrade }: RelayOptions,
): Promise<void> {
  const { headers, statusCode = 502 } = answer.message;
  reply.hijack();
  if (answer.kind === 'upgraded' && upgrade !== undefined) {
    const told = Object.entries(headers).filter(([name]) => name !== 'connection' && !Object.hasOwn(own, name));
    const client = switchProtocols(upgrade, Object.fromEntries(told.map(([name, value]) => [name, String(value)])));
    await join(client, answer.socket);
    return;
  }
  const { 'content-length': length, ...others } = endToEnd(headers);
  const size = through !== undefined || length === undefined ? {} : { 'content-length': length };
  const sentHeaders = Object.entries({ ...others, ...size, ...own }).filter(([, value]) => value !== undefined);
  reply.raw.writeHead(statusCode, Object.fromEntries(sentHeaders));
  // A watch may say nothing for long, and its client can do nothing, not even stop it, before the headers have come.
  if (length === undefined) (reply.raw as ServerResponse).flushHeaders();
  answer.message.on('error', () => reply.raw.destroy());
  const sent = new Promise((resolve) => reply.raw.once('close', resolve));
  if (through === undefined) answer.message.pipe(reply.raw);
  else answer.message.pipe(through).pipe(reply.raw);
  await sent;
}
