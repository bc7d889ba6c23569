import type { TLSSocket } from 'node:tls';
import { type Access, ApiError, accessDenied, pathDenied, tooManyRequests, unauthorized } from '@berth/api';
import type { KindDirectory, Query, Requester } from '@berth/registry';
import type { Store } from '@berth/store';
import type { World } from '@berth/world';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { ExtensionApis } from '../aggregation/extension-apis.ts';
import type { AuditTrail } from '../audit/audit-trail.ts';
import { ownPageSession } from '../browser/session-cookie.ts';
import type { Authenticate, Authorize, Decision } from './access.ts';
import { logAccess } from './access-log.ts';
import type { ActiveRequests } from './active-requests.ts';
import type { ConcurrencyLimit } from './concurrency-limit.ts';
import { impersonated } from './impersonation.ts';
import type { OpenStreams } from './open-streams.ts';
import type { RequestMetrics } from './request-metrics.ts';
import { setState, stateOf } from './request-state.ts';
import { type RequestTarget, requestTarget } from './request-target.ts';
import type { ResourcePath } from './resource-path.ts';
import type { ClusterInfo } from './server-options.ts';
import type { StandingAccess } from './standing-access.ts';

export interface RequestHooks {
  /** First of all: notes what the request is about, and counts and logs it when its response is closed, hijacked or not. */
  begin(request: FastifyRequest, reply: FastifyReply): Promise<void>;
  /** Establishes who asks and whether they may; refuses with 401, 403, or 429 when too much is going on. */
  admit(request: FastifyRequest, reply: FastifyReply): Promise<void>;
  inflight(): Readonly<Record<'mutating' | 'readOnly', number>>;
}

export interface RequestHooksOptions {
  readonly authenticate: Authenticate;
  readonly authorize: Authorize;
  readonly limits: Readonly<Record<RequestTarget['kind'], ConcurrencyLimit>>;
  readonly metrics: RequestMetrics;
  readonly active: ActiveRequests;
  readonly kinds: KindDirectory;
  readonly store: Store;
  readonly clusterInfo: ClusterInfo;
  readonly audit?: AuditTrail;
  readonly extensions?: Pick<ExtensionApis, 'at'>;
  readonly standing: StandingAccess;
  readonly streams: OpenStreams;
  readonly world: World;
}

const retryAfterSeconds = 1;

export function requestHooks(options: RequestHooksOptions): RequestHooks {
  const { limits, metrics, world } = options;
  return {
    async begin(request, reply) {
      const target = requestTarget(request.method, request.url, request.query as Query, {
        isServed: (path) => isServed(options.kinds, path),
        isPassedOn: (group, version) => options.extensions?.at(group, version) !== undefined,
      });
      const state = {
        startedMs: world.clock.monotonicMs(),
        target,
        requester: undefined,
        place: undefined,
        notes: new Map(),
      };
      setState(request, state);
      describeServer(options, request, reply);
      options.active.begin();
      if (target.kind === 'longRunning') metrics.longRunning(target.labels, 1);
      reply.raw.once('close', () => {
        options.active.end();
        finish(request, reply, metrics, world);
        options.audit?.finished(request, reply);
      });
    },
    async admit(request, reply) {
      const state = stateOf(request);
      const { own, requester } = await sender(options, request);
      state.requester = requester;
      if (requester !== own) state.impersonator = own;
      state.decision = await permit(options.authorize, requester, state.target);
      const place = limits[state.target.kind].enter();
      if (place === undefined) throw tooManyRequests('Too many requests, please try again later.', retryAfterSeconds);
      state.place = place;
      if (state.target.kind !== 'longRunning') return;
      options.audit?.started(request);
      keepAdmitted(options, own, request, reply);
    },
    inflight: () => ({ mutating: limits.mutating.running, readOnly: limits.readOnly.running }),
  };
}

/** Who sends a request, and whom he counts as. */
async function sender(
  { authenticate, authorize }: RequestHooksOptions,
  request: FastifyRequest,
): Promise<{ readonly own: Requester; readonly requester: Requester }> {
  const own = await identify(authenticate, request, stateOf(request).target.attributes);
  return { own, requester: await impersonated(authorize, own, request.headers) };
}

/** A request without an end of its own goes on as long as it would still be admitted. */
function keepAdmitted(
  options: RequestHooksOptions,
  own: Requester,
  request: FastifyRequest,
  reply: FastifyReply,
): void {
  const { standing, streams } = options;
  const { raw } = reply;
  const kept = standing.add({
    sender: own,
    async admit() {
      const { requester } = await sender(options, request);
      await permit(options.authorize, requester, stateOf(request).target);
    },
    end() {
      request.log.info('a stream ends: who opened it may not have it any more');
      if (!streams.end(raw)) raw.destroy();
    },
  });
  raw.once('close', () => kept[Symbol.dispose]());
}

function isServed(kinds: KindDirectory, { group, version, plural, subresource }: ResourcePath): boolean {
  const kind = kinds.at(group, version, plural);
  if (kind === undefined || subresource === undefined) return kind !== undefined;
  return kind.subresources.some(({ name }) => name === subresource);
}

/** Who answered, under which id it stands in the log, and whether this server has a leader to ask. */
function describeServer(
  { store, clusterInfo }: RequestHooksOptions,
  request: FastifyRequest,
  reply: FastifyReply,
): void {
  void reply.headers({
    'audit-id': request.id,
    'berth-served-by': clusterInfo.serverName,
    'berth-known-leader': String(store.status().leadership.kind !== 'leaderless'),
  });
}

function finish(request: FastifyRequest, reply: FastifyReply, metrics: RequestMetrics, world: World): void {
  const { startedMs, target, place } = stateOf(request);
  place?.[Symbol.dispose]();
  const elapsedMs = world.clock.monotonicMs() - startedMs;
  if (target.kind === 'longRunning') metrics.longRunning(target.labels, -1);
  metrics.finished(target.labels, reply.raw.statusCode, elapsedMs / 1000);
  logAccess(request, reply.raw.statusCode, elapsedMs);
}

async function identify(authenticate: Authenticate, request: FastifyRequest, { path }: Access): Promise<Requester> {
  const { authorization } = request.headers;
  const session = ownPageSession(request.headers);
  const requester = await authenticate({ socket: tlsSocket(request), authorization, path, session });
  if (requester === undefined) throw unauthorized();
  return requester;
}

/** Rejects with 403 unless the user may make the request. */
export async function permit(
  authorize: Authorize,
  requester: Requester,
  { attributes, equivalent }: Pick<RequestTarget, 'attributes' | 'equivalent'>,
): Promise<Decision> {
  const decision = await authorize(requester, equivalent ?? attributes);
  if (decision.allowed) return decision;
  const byPath = equivalent === undefined ? decision : await authorize(requester, attributes, 'cached');
  if (byPath.allowed) return byPath;
  const refusal = refusalOf(requester, equivalent ?? attributes);
  if (decision.reason === undefined) throw refusal;
  throw new ApiError('Forbidden', `${refusal.message}: ${decision.reason}`, refusal.status.details);
}

function refusalOf({ user }: Requester, { verb, path, resource }: Access): ApiError {
  if (resource === undefined) return pathDenied(user, verb, path);
  const { group, plural, subresource, namespace, name } = resource;
  return accessDenied({
    user,
    verb,
    resource: { group, resource: plural },
    ...(subresource === undefined ? {} : { subresource }),
    ...(namespace === undefined ? {} : { namespace }),
    ...(name === undefined ? {} : { name }),
  });
}

/** HTTP/2 keeps the connection one level deeper; injected requests have none. */
export function tlsSocket(request: FastifyRequest): TLSSocket | undefined {
  const stream = (request.raw as { readonly stream?: { readonly session?: { readonly socket?: TLSSocket } } }).stream;
  const socket = stream?.session?.socket ?? (request.raw.socket as TLSSocket | undefined);
  return socket?.encrypted === true ? socket : undefined;
}
