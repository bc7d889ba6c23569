import { serviceUnavailable } from '@berth/api';
import type { FastifyReply } from 'fastify';
import type { OpenStreams } from '../http/open-streams.ts';

/** A signal that is aborted when the client disconnects or this server shuts down. */
export interface ClientPresence extends Disposable {
  readonly signal: AbortSignal;
  /** From now on the caller watches the client's connection itself, so that it can still deliver what the client sent before it closed. */
  ignoreClientClose(): void;
}

export function clientPresence({
  reply,
  server,
}: {
  readonly reply: FastifyReply;
  readonly server: { readonly streams: OpenStreams };
}): ClientPresence {
  const left = new AbortController();
  const leave = (): void => left.abort(serviceUnavailable('the client disconnected or this server is shutting down'));
  const open = server.streams.add(reply.raw, leave);
  reply.raw.once('close', leave);
  if (reply.raw.destroyed) leave();
  return {
    signal: left.signal,
    ignoreClientClose: () => void reply.raw.off('close', leave),
    [Symbol.dispose]() {
      open[Symbol.dispose]();
      reply.raw.off('close', leave);
      // Close everything that is still open for the client.
      leave();
    },
  };
}
