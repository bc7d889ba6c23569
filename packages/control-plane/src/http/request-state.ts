import type { TLSSocket } from 'node:tls';
import type { Requester } from '@berth/registry';
import type { FastifyRequest } from 'fastify';
import type { Decision } from '../authz/access.ts';
import type { ShareHolder } from '../fairness/user-shares.ts';
import type { RequestHolds } from './request-holds.ts';
import type { RequestTarget } from './request-target.ts';

/** Times of the monotonic clock. */
export interface Wait {
  readonly fromMs: number;
  /** Absent while the wait is in progress. */
  toMs?: number;
}

/** The per-request state that the hooks pass to the handler. */
export interface RequestState {
  readonly startedMs: number;
  readonly target: RequestTarget;
  requester: Requester | undefined;
  /** The result of authorization, once the request is allowed. */
  decision?: Decision;
  /** The authenticated user, if the request uses impersonation. */
  impersonator?: Requester;
  /** Audit annotations from webhooks and policies. */
  readonly auditAnnotations: Map<string, string>;
  /** Waits that the server is not responsible for: in a flow control queue, and for webhooks. They may overlap. */
  readonly waits: Wait[];
  /** The body, once its handler has read it as text. Not known to be valid. */
  sentJson?: string;
  /** The name in the body of a create request, whose path has none. Not validated. */
  sentName?: unknown;
  /** The user whose limits the request counts against. Set after classification. */
  holder?: ShareHolder;
  readonly holds: RequestHolds;
}

/** A property, because the entries of a WeakMap make every garbage collection slower. */
const stateKey = Symbol('state');
type StatefulRequest = FastifyRequest & { [stateKey]?: RequestState };

export function setState(request: FastifyRequest, state: RequestState): void {
  (request as StatefulRequest)[stateKey] = state;
}

export function stateOf(request: FastifyRequest): RequestState {
  const state = (request as StatefulRequest)[stateKey];
  if (state === undefined)
    throw new Error(`the request for ${request.url} has no state because the onRequest hook did not run`);
  return state;
}

/** The total time during which at least one of the waits was in progress. */
export function waitedMs(waits: readonly Wait[], nowMs: number): number {
  let total = 0;
  let countedToMs = Number.NEGATIVE_INFINITY;
  for (const { fromMs, toMs = nowMs } of waits.toSorted((a, b) => a.fromMs - b.fromMs)) {
    total += Math.max(0, toMs - Math.max(fromMs, countedToMs));
    countedToMs = Math.max(countedToMs, toMs);
  }
  return total;
}

/** With HTTP/2, the socket belongs to the session. Injected requests have none. */
export function tlsSocket(request: FastifyRequest): TLSSocket | undefined {
  const stream = (request.raw as { readonly stream?: { readonly session?: { readonly socket?: TLSSocket } } }).stream;
  const socket = stream?.session?.socket ?? (request.raw.socket as TLSSocket | undefined);
  return socket?.encrypted === true ? socket : undefined;
}
