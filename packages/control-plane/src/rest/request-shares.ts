import type { FastifyReply, FastifyRequest } from 'fastify';
import type { ShareHolder } from '../fairness/user-shares.ts';
import { stateOf } from '../http/request-state.ts';
import { largeBytes } from './bodies/large-bodies.ts';
import type { HandlerDependencies } from './handler-dependencies.ts';

/** A client that reads nothing of a large response for this long is disconnected, to free the memory. */
const stalledResponseMs = 60_000;

/** A request that is being served. */
export interface ServedRequest {
  readonly server: Pick<HandlerDependencies, 'registry' | 'shares'>;
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
}

export function shareHolderOf(request: FastifyRequest): ShareHolder {
  const { holder } = stateOf(request);
  if (holder === undefined) throw new Error(`the request for ${request.url} was not admitted`);
  return holder;
}

/** Waits until the user may hold a response of this size in memory. It stays reserved until the client has read it. */
export async function reserveResponse({ reply, request, server }: ServedRequest, bytes: number): Promise<void> {
  if (bytes <= largeBytes) return;
  const { holds } = stateOf(request);
  const holder = shareHolderOf(request);
  holds.add(await server.shares.reserveBytes(holder, 'answers', bytes, holds.signal));
  reply.raw.setTimeout(stalledResponseMs, () => reply.raw.destroy());
  // Large responses are encoded one at a time, so that node heartbeats and small requests are served between them.
  if (!holder.isExempt) await server.registry.steps.next(bytes);
}

/** Reserves memory for the initial objects of a watch, which are sent one by one. Dispose when they are sent. */
export async function reserveInitialEvents(
  { request, server }: ServedRequest,
  objects: readonly { readonly value: Uint8Array }[],
): Promise<Disposable | undefined> {
  const largest = objects.reduce((most, { value }) => Math.max(most, value.length), 0);
  if (largest <= largeBytes) return undefined;
  return await server.shares.reserveBytes(shareHolderOf(request), 'answers', largest, stateOf(request).holds.signal);
}

/** Counts a connection to a node against the user's share of that node's streams. */
export function takeNodeStream(
  { request, server }: Omit<ServedRequest, 'reply'>,
  nodeName: string,
): Disposable | undefined {
  return server.shares.takeNodeStream(shareHolderOf(request), nodeName);
}
