// The requests that the leader makes for the author of a release.

import { type Job, type JsonClient, type JsonRequest, resources } from '@berth/api';
import { ApiFailure, parseExactJson, statusReasons } from '@berth/api/basics';
import type { ObjectCache, Requester } from '@berth/registry';
import type { PodRequest, PodResponse } from '@berth/stack';
import type { World } from '@berth/world';
import type { FastifyInstance } from 'fastify';
import type { Delegations } from '../authn/delegations.ts';
import type { Authorize } from '../authz/access.ts';
import type { Outbound } from '../http/outbound-port.ts';
import { exchange } from '../streams/proxy/proxy-exchange.ts';
import { lastLineOf } from './job-output.ts';

export interface AuthorAccess extends JsonClient, Disposable {
  requestPod(request: PodRequest): Promise<PodResponse | undefined>;
  /** Absent where nodes have no logs. */
  lastLineOf?(job: Job): Promise<string | undefined>;
}

export interface AuthorScope {
  /** It has the fence of the leader's term. */
  readonly author: Requester;
  readonly namespace: string;
  /** After an abort, every request rejects. */
  readonly signal: AbortSignal;
  /** Receives each warning of the server. */
  warn(text: string): void;
}

export interface AuthorAccessPorts {
  readonly app: Pick<FastifyInstance, 'inject'>;
  readonly delegations: Delegations;
  readonly cache: ObjectCache;
  readonly authorize: Authorize;
  readonly outbound: Outbound;
  readonly world: World;
}

const retryMs = 250;
/** A pod that has not answered after this time counts as the proxy's 504. */
const responseMs = 10_000;

export function authorAccess(ports: AuthorAccessPorts, scope: AuthorScope): AuthorAccess {
  const delegation = ports.delegations.open(scope.author);
  const access: AuthorAccess = {
    async json<T>(request: JsonRequest): Promise<T> {
      // Nobody could repeat the release, so an overloaded or unavailable server delays it and does not fail it.
      for (; ; await ports.world.timers.sleep(retryMs, scope.signal)) {
        scope.signal.throwIfAborted();
        try {
          return (await inject(ports, scope, delegation.authorization, request)) as T;
        } catch (error) {
          if (!isTransient(error)) throw error;
        }
      }
    },
    requestPod: (request) => requestPod(ports, scope, request),
    lastLineOf: (job) => lastLineOf(ports, access, job),
    [Symbol.dispose]: () => delegation[Symbol.dispose](),
  };
  return access;
}

function isTransient(error: unknown): boolean {
  if (!(error instanceof ApiFailure) || error.reason === 'InternalError') return false;
  return Object.entries(statusReasons).some(([reason, { retry }]) => reason === error.reason && retry);
}

async function inject(
  { app }: AuthorAccessPorts,
  { warn }: AuthorScope,
  authorization: string,
  { accept = 'application/json', body, contentType = 'application/json', method = 'GET', ...request }: JsonRequest,
): Promise<unknown> {
  const given = Object.entries(request.query ?? {}).filter(([, value]) => value !== undefined);
  const response = await app.inject({
    method,
    url: request.path,
    query: Object.fromEntries(given.map(([key, value]) => [key, String(value)])),
    headers: {
      accept,
      authorization,
      'user-agent': 'berth',
      ...(body !== undefined && { 'content-type': contentType }),
    },
    ...(body !== undefined && { payload: JSON.stringify(body) }),
  });
  const header = Buffer.from([response.headers['warning'] ?? []].flat().join(), 'latin1').toString();
  for (const [, text = ''] of request.ignoresWarnings ? [] : header.matchAll(/\b299 \S+ "((?:[^"\\]|\\.)*)"/g))
    warn(text.replaceAll(/\\(.)/g, '$1'));
  if (response.statusCode === 204) return undefined;
  if (response.statusCode < 300) return parseExactJson(response.body);
  const { details, message, reason = 'Unknown' } = response.json();
  throw new ApiFailure(response.statusCode, reason, message, details?.causes, details?.kind);
}

/** The node's agent connects inside the pod, as it does for `pods/proxy`, but to the address that the proxy uses. */
async function requestPod(
  { authorize, cache, outbound, world }: AuthorAccessPorts,
  { author, namespace, signal }: AuthorScope,
  { cookie, host, isHttps, path, pod: name, port }: PodRequest,
): Promise<PodResponse | undefined> {
  const pod = cache.of(resources.pods).get(`${namespace}/${name}`);
  const resource = { group: '', version: 'v1', plural: 'pods', subresource: 'proxy', namespace, name };
  if (pod?.spec.nodeName === undefined || !(await authorize(author, { verb: 'get', path: '', resource })).allowed)
    return undefined;
  const done = new AbortController();
  using _timeout = world.timers.after(responseMs, () => done.abort());
  const route = { kind: 'node', nodeName: pod.spec.nodeName, podUid: pod.metadata.uid } as const;
  const connect = (atPodAddress: boolean) =>
    outbound.connectToTarget({ port, route: { ...route, atPodAddress } }, AbortSignal.any([signal, done.signal]));
  let isConnected = false;
  try {
    const connection = await connect(true).catch(async () => void (await connect(false)).destroy());
    if (connection === undefined) return { status: 502, isLoopbackOnly: true };
    isConnected = true;
    done.signal.addEventListener('abort', () => connection.destroy(new Error('the request has ended')));
    const headers = {
      'user-agent': 'berth',
      ...(cookie && { cookie }),
      'x-forwarded-host': host,
      'x-forwarded-proto': isHttps ? 'https' : 'http',
    };
    const { message } = await exchange(connection, host, {
      method: 'GET',
      path,
      headers,
      body: undefined,
      isLenient: true,
    });
    message.on('error', () => undefined);
    return {
      status: message.statusCode ?? 502,
      location: message.headers.location,
      cookies: message.headers['set-cookie'],
    };
  } catch {
    signal.throwIfAborted();
    return { status: done.signal.aborted ? 504 : 502, ...(!isConnected && { isClosed: true }) };
  } finally {
    done.abort();
  }
}
