import type { Requester } from '@berth/registry';
import type { FastifyRequest } from 'fastify';
import type { ShareHolder } from '../fairness/user-shares.ts';
import type { Decision } from './access.ts';
import type { RequestHolds } from './request-holds.ts';
import type { RequestTarget } from './request-target.ts';

/** Times of the monotonic clock. */
export interface Wait {
  readonly fromMs: number;
  /** Absent while the wait goes on. */
  toMs?: number;
}

/** What the hooks know of a request and hand on to its handler. */
export interface RequestState {
  readonly startedMs: number;
  readonly target: RequestTarget;
  requester: Requester | undefined;
  /** The result of authorization, once the request is allowed. */
  decision?: Decision;
  /** Who sent the request, when he asked to be taken for somebody else. */
  impersonator?: Requester;
  /** What webhooks and policies want to have noted. */
  readonly notes: Map<string, string>;
  /** Waits that the server is not responsible for: in a flow control queue, and for webhooks. They may overlap. */
  readonly waits: Wait[];
  /** The body, once its handler has read it as text. Not known to be valid. */
  sentJson?: string;
  /** Of an object that is to be created: its path has none. Not known to be valid. */
  sentName?: unknown;
  /** Whom the request is counted for, once it is classified. */
  holder?: ShareHolder;
  readonly holds: RequestHolds;
}

const states = new WeakMap<FastifyRequest, RequestState>();

export function setState(request: FastifyRequest, state: RequestState): void {
  states.set(request, state);
}

export function stateOf(request: FastifyRequest): RequestState {
  const state = states.get(request);
  if (state === undefined) throw new Error(`the request for ${request.url} has passed no hook`);
  return state;
}

/** The time during which at least one of the waits went on. */
export function waitedMs(waits: readonly Wait[], nowMs: number): number {
  let total = 0;
  let countedToMs = Number.NEGATIVE_INFINITY;
  for (const { fromMs, toMs = nowMs } of waits.toSorted((a, b) => a.fromMs - b.fromMs)) {
    total += Math.max(0, toMs - Math.max(fromMs, countedToMs));
    countedToMs = Math.max(countedToMs, toMs);
  }
  return total;
}
