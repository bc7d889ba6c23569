import { type Access, ApiError, accessDenied, pathDenied, serviceUnavailable, unauthorized } from '@berth/api';
import type { KindDirectory, Query, Requester } from '@berth/registry';
import type { Store } from '@berth/store';
import type { World } from '@berth/world';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { ExtensionApis } from '../aggregation/extension-apis.ts';
import type { AuditTrail } from '../audit/audit-trail.ts';
import type { Authenticate, Authorize, Decision } from '../authz/access.ts';
import type { FlowControl } from '../fairness/flow-control.ts';
import { RequestPacing } from '../fairness/request-pacing.ts';
import { holderOf } from '../fairness/shared-capacity.ts';
import type { ShareHolder, UserShares } from '../fairness/user-shares.ts';
import { logAccess } from '../http/access-log.ts';
import type { OpenStreams } from '../http/open-streams.ts';
import { RequestHolds } from '../http/request-holds.ts';
import type { RequestKind, RequestMetrics } from '../http/request-metrics.ts';
import { setState, stateOf, tlsSocket, type Wait, waitedMs } from '../http/request-state.ts';
import { type RequestTarget, requestTarget } from '../http/request-target.ts';
import type { ResourcePath } from '../http/resource-path.ts';
import { ownPageSession } from '../http/session-cookie.ts';
import type { ActiveRequests } from './active-requests.ts';
import { largeBytes } from './bodies/large-bodies.ts';
import { impersonated } from './impersonation.ts';
import type { Reauthorizer } from './reauthorization.ts';
import type { ClusterInfo, ServerLimits } from './server-options.ts';

export interface RequestHooks {
  /**
   * The first hook. It records the request's target, and updates metrics and logs when the response closes, even if
   * hijacked.
   */
  begin(request: FastifyRequest, reply: FastifyReply): Promise<void>;
  /** Authenticates, authorizes and applies flow control. Rejects with 401, 403 or 429. */
  admit(request: FastifyRequest, reply: FastifyReply): Promise<void>;
  inflight(): Readonly<Record<'mutating' | 'readOnly', number>>;
}

export interface RequestHooksOptions {
  readonly authenticate: Authenticate;
  readonly authorize: Authorize;
  readonly limits: ServerLimits;
  readonly flowControl: FlowControl;
  readonly shares: UserShares;
  readonly metrics: RequestMetrics;
  readonly active: ActiveRequests;
  readonly kinds: KindDirectory;
  readonly store: Store;
  readonly clusterInfo: ClusterInfo;
  readonly audit?: AuditTrail;
  readonly extensions?: Pick<ExtensionApis, 'at'>;
  readonly reauthorizer: Reauthorizer;
  readonly streams: OpenStreams;
  readonly world: World;
}

export function requestHooks(options: RequestHooksOptions): RequestHooks {
  const { flowControl, metrics, shares, world } = options;
  const pacing = new RequestPacing(world.clock);
  const inflight = { mutating: 0, readOnly: 0 };
  return {
    async begin(request, reply) {
      const target = requestTarget(request.method, request.url, request.query as Query, {
        isServed: (path) => isServed(options.kinds, path),
        isAggregated: (group, version) => options.extensions?.at(group, version) !== undefined,
      });
      const state = {
        startedMs: world.clock.monotonicMs(),
        target,
        requester: undefined,
        holds: new RequestHolds(),
        auditAnnotations: new Map(),
        waits: [],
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
      await pacing.turnOf(connectionOf(request));
    },
    async admit(request, reply) {
      const state = stateOf(request);
      const { own, requester } = await sender(options, request);
      state.requester = requester;
      if (requester !== own) state.impersonator = own;
      const { holds, target } = state;
      const classification = flowControl.classify(requester, target.attributes);
      void reply.headers(classification.schema.headers);
      const holder = { name: holderOf(requester), isExempt: classification.schema.level.isExempt };
      state.holder = holder;
      pacing.identified(connectionOf(request), holder);
      const queued = () => {
        const wait: Wait = { fromMs: world.clock.monotonicMs() };
        state.waits.push(wait);
        return flowControl.wait(classification, holds.signal).finally(() => {
          wait.toMs = world.clock.monotonicMs();
        });
      };
      const seat = flowControl.take(classification) ?? (await queued());
      // A long-running request needs its seat only to be admitted.
      using _admission = target.kind === 'longRunning' ? seat : undefined;
      if (target.kind !== 'longRunning') holds.add(counted(inflight, target.kind, seat));
      state.decision = await permit(options.authorize, requester, target);
      if (holds.isClosed) throw serviceUnavailable('the client disconnected');
      if (target.kind !== 'longRunning') return await reserveBody(options, request, holder);
      holds.add(shares.takeLongRunning(holder));
      // Long-running handlers write their own headers, bypassing Fastify.
      for (const [name, value] of Object.entries(classification.schema.headers)) reply.raw.setHeader(name, value);
      options.audit?.started(request);
      reauthorizeWhileOpen(options, own, request, reply);
    },
    inflight: () => inflight,
  };
}

function counted(inflight: Record<RequestKind, number>, kind: RequestKind, seat: Disposable): Disposable {
  inflight[kind] += 1;
  return {
    [Symbol.dispose]() {
      inflight[kind] -= 1;
      seat[Symbol.dispose]();
    },
  };
}

/** A large body is not read before there is memory for it. One without a declared length counts as the largest. */
async function reserveBody(
  { limits, shares }: RequestHooksOptions,
  request: FastifyRequest,
  holder: ShareHolder,
): Promise<void> {
  const { headers, method, raw } = request;
  const isOpenEnded =
    headers['transfer-encoding'] !== undefined ||
    (raw.httpVersionMajor === 2 && method !== 'GET' && method !== 'DELETE');
  const bytes = Number(headers['content-length'] ?? (isOpenEnded ? limits.bodyBytes : 0));
  if (bytes <= largeBytes || bytes > limits.bodyBytes) return;
  const { holds } = stateOf(request);
  holds.add(await shares.reserveBytes(holder, 'bodies', bytes, holds.signal));
}

/** Returns the authenticated user and the effective user after impersonation. */
async function sender(
  { authenticate, authorize }: RequestHooksOptions,
  request: FastifyRequest,
): Promise<{ readonly own: Requester; readonly requester: Requester }> {
  const own = await identify(authenticate, request, stateOf(request).target.attributes);
  return { own, requester: await impersonated(authorize, own, request.headers) };
}

/** Keeps a long-running request open only while it would still be authorized. */
function reauthorizeWhileOpen(
  options: RequestHooksOptions,
  own: Requester,
  request: FastifyRequest,
  reply: FastifyReply,
): void {
  const { reauthorizer, streams } = options;
  const { raw } = reply;
  const kept = reauthorizer.add({
    sender: own,
    async admit() {
      const { requester } = await sender(options, request);
      await permit(options.authorize, requester, stateOf(request).target);
    },
    end() {
      request.log.info('closing a stream because its user no longer has access');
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

/** Sets headers with the audit id, this server's name, and whether it has a leader. */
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
  const { startedMs, target, holds, waits } = stateOf(request);
  holds.close();
  const elapsedMs = world.clock.monotonicMs() - startedMs;
  if (target.kind === 'longRunning') metrics.longRunning(target.labels, -1);
  metrics.finished(target.labels, reply.raw.statusCode, elapsedMs / 1000);
  const ownMs = elapsedMs - waitedMs(waits, startedMs + elapsedMs);
  if (target.kind !== 'longRunning') metrics.served(target.labels, ownMs / 1000);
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
  const denial = denialOf(requester, equivalent ?? attributes);
  if (decision.reason === undefined) throw denial;
  throw new ApiError('Forbidden', `${denial.message}: ${decision.reason}`, denial.status.details);
}

function denialOf({ user }: Requester, { verb, path, resource }: Access): ApiError {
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

function connectionOf(request: FastifyRequest): object {
  const { session } = (request.raw as { readonly stream?: { readonly session?: object } }).stream ?? {};
  return session ?? request.raw.socket ?? request;
}
