import type { TLSSocket } from 'node:tls';
import { ApiError, badRequest, formatTime, tooManyRequests, unauthorized } from '@berth/api';
import type { Requester } from '@berth/registry';
import type { Clock } from '@berth/world';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { FailureLimiter } from '../authn/failure-limiter.ts';
import { isSuperuser } from '../authz/authorization.ts';
import { HourlyBudget } from '../fairness/hourly-budget.ts';
import { holderOf } from '../fairness/shared-capacity.ts';
import { tlsSocket } from '../http/request-state.ts';
import { isFromOwnPage, ownPageSession, sessionCookie, sessionLengthMax } from '../http/session-cookie.ts';
import { groups } from '../pki/identity.ts';
import { type BrowserAuthenticator, sessionOfToken } from './browser-authenticator.ts';
import type { Credential } from './encrypted-credential.ts';
import { type BrowserSessionStore, sessionLifetimeMs } from './session-store.ts';

export interface SessionRoutesOptions {
  readonly authenticator: BrowserAuthenticator;
  readonly sessionStore: BrowserSessionStore;
  readonly limiter: FailureLimiter;
  readonly serverName: string;
  readonly clock: Clock;
  /** The namespaces that the page opens for a user who may not see them all. */
  namespacesOf(requester: Requester): readonly string[];
}

const path = '/berth/v1/session';
/** Every link is a write that stays in the history. */
const linksPerHourMax = 2_000;
const bodyLimit = 16 * 1024;
/** The token syntax of RFC 6750. All of these characters are valid in a cookie. */
const tokenPattern = /^[\w.~+/-]+=*$/;

/**
 * Browser login and logout. Each route authenticates the request itself, and a session never grants more than its
 * credential.
 */
export function sessionRoutes(app: FastifyInstance, options: SessionRoutesOptions): void {
  const { clock, authenticator, sessionStore, limiter } = options;
  const linkBudget = new HourlyBudget(linksPerHourMax, clock);
  const creating = new Map<string, Promise<unknown>>();

  app.post(`${path}/links`, { bodyLimit }, async (request, reply) => {
    const { authorization } = request.headers;
    const socket = tlsSocket(request);
    const requester = await authenticator.authenticate({ socket, authorization, path: `${path}/links` });
    if (requester === undefined) throw unauthorized();
    if (requester.groups.includes(groups.nodes)) throw new ApiError('Forbidden', 'a node cannot open the dashboard');
    const holder = holderOf(requester);
    const waitSeconds = isSuperuser(requester) ? 0 : linkBudget.waitSeconds(holder);
    if (waitSeconds > 0)
      throw tooManyRequests(
        `${holder} has created more than ${linksPerHourMax} dashboard links in an hour`,
        waitSeconds,
      );
    linkBudget.spend(holder, 1);
    const credential = presentedCredential(socket, authorization);
    const link = await serialized(creating, holder, () => sessionStore.createLink(credential, holder));
    void reply.code(201);
    return { code: link.code, expiresAt: formatTime(link.endsMs) };
  });

  app.post(path, { bodyLimit }, async (request, reply) => {
    if (!isFromOwnPage(request.headers))
      throw new ApiError('Forbidden', 'a session can only be opened from the dashboard page at this address');
    const waitMs = limiter.waitMs(request.ip);
    if (waitMs > 0) {
      void reply.header('retry-after', String(Math.ceil(waitMs / 1000)));
      throw new ApiError('TooManyRequests', 'too many failed attempts from this address: try again in a minute');
    }
    const session = await sessionFromLogin(request, options);
    const requester = await authenticator.authenticateSession(session, { socket: tlsSocket(request), path });
    if (requester === undefined) {
      limiter.fail(request.ip);
      throw new ApiError('Unauthorized', 'the token is not valid: it has expired or belongs to another cluster');
    }
    void reply.code(201).header('set-cookie', sessionCookie(session, sessionLifetimeMs));
    return described(requester, options);
  });

  app.get(path, async (request, reply) => {
    const { authorization } = request.headers;
    const session = ownPageSession(request.headers);
    const requester = await authenticator.authenticate({ socket: tlsSocket(request), authorization, path, session });
    if (requester === undefined) throw unauthorized();
    void reply.header('cache-control', 'no-store');
    return described(requester, options);
  });

  app.delete(path, async (request, reply): Promise<FastifyReply> => {
    const session = ownPageSession(request.headers);
    const found = session === undefined ? undefined : await sessionStore.find(session, 'linearizable');
    void reply.code(204).header('set-cookie', sessionCookie(undefined));
    await reply.send();
    // Respond first: ending the session closes its connections.
    if (found !== undefined) await sessionStore.end(found.id);
    return reply;
  });
}

/** Runs one user's work in order, so that each link is counted before the next is created. */
async function serialized<T>(turns: Map<string, Promise<unknown>>, holder: string, work: () => Promise<T>): Promise<T> {
  const turn = (turns.get(holder) ?? Promise.resolve()).then(work, work);
  turns.set(holder, turn);
  try {
    return await turn;
  } finally {
    if (turns.get(holder) === turn) turns.delete(holder);
  }
}

/** The credential with which the user who requests a link has authenticated. */
function presentedCredential(socket: TLSSocket | undefined, authorization: string | undefined): Credential {
  if (authorization !== undefined) return { kind: 'token', text: authorization.replace(/^Bearer +/i, '') };
  if (socket === undefined) throw unauthorized();
  return { kind: 'certificate', der: socket.getPeerCertificate().raw };
}

function described(requester: Requester, { namespacesOf, serverName }: SessionRoutesOptions) {
  return { user: requester.user, groups: requester.groups, servedBy: serverName, namespaces: namespacesOf(requester) };
}

/** Returns the session for a login code or a token. A token is not verified here. */
async function sessionFromLogin(
  request: FastifyRequest,
  { sessionStore, limiter }: SessionRoutesOptions,
): Promise<string> {
  const { code, token } = (request.body ?? {}) as Readonly<Record<string, unknown>>;
  if (typeof code === 'string') {
    const login = await sessionStore.redeemLink(code);
    if (login?.kind === 'session') return login.text;
    if (login?.kind === 'token') return sessionOfToken(login.text);
    limiter.fail(request.ip);
    throw new ApiError(
      'Unauthorized',
      'this login link has expired or was already used: run "berth dashboard" to create a new one',
    );
  }
  if (typeof token !== 'string') throw badRequest('the request body must have a string field "token" or "code"');
  const text = token.trim();
  if (!tokenPattern.test(text)) throw badRequest('token: must be a bearer token without spaces');
  if (text.length > sessionLengthMax)
    throw badRequest(`token: must have at most ${sessionLengthMax} characters, got ${text.length}`);
  return sessionOfToken(text);
}
