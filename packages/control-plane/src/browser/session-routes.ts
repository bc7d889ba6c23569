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
import { isFromOwnPage, ownPageSession, sessionCookie } from '../http/session-cookie.ts';
import { groups } from '../pki/identity.ts';
import type { BrowserAuthenticator } from './browser-authenticator.ts';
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
/** Every link, and every sign-in with a token, is a write that stays in the history. */
const linksPerHourMax = 2_000;
const bodyLimit = 16 * 1024;
/** A session stores its token, so a longer one is rejected. */
const tokenLengthMax = 8_000;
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

  const write = <T>(requester: Requester, work: (holder: string) => Promise<T>): Promise<T> => {
    const holder = holderOf(requester);
    const waitSeconds = isSuperuser(requester) ? 0 : linkBudget.waitSeconds(holder);
    if (waitSeconds > 0)
      throw tooManyRequests(
        `${holder} has created more than ${linksPerHourMax} dashboard links in an hour`,
        waitSeconds,
      );
    linkBudget.spend(holder, 1);
    return serialized(creating, holder, () => work(holder));
  };

  app.post(`${path}/links`, { bodyLimit }, async (request, reply) => {
    const { authorization } = request.headers;
    const socket = tlsSocket(request);
    const requester = await authenticator.authenticate({ socket, authorization, path: `${path}/links` });
    if (requester === undefined) throw unauthorized();
    if (requester.groups.includes(groups.nodes)) throw new ApiError('Forbidden', 'a node cannot open the dashboard');
    const credential = presentedCredential(socket, authorization);
    const link = await write(requester, (holder) => sessionStore.createLink(credential, holder));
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
    const proof = await proofOf(request, options);
    const socket = tlsSocket(request);
    const requester =
      'session' in proof
        ? await authenticator.authenticateSession(proof.session, { socket, path })
        : await authenticator.authenticate({ socket, authorization: `Bearer ${proof.token}`, path });
    if (requester === undefined) {
      limiter.fail(request.ip);
      throw new ApiError('Unauthorized', 'the token is not valid: it has expired or belongs to another cluster');
    }
    const session =
      'session' in proof
        ? proof.session
        : (await write(requester, (holder) => sessionStore.open({ kind: 'token', text: proof.token }, holder))).text;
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
    // The browser must forget the session also when the store cannot answer.
    void reply.header('set-cookie', sessionCookie(undefined));
    const found = session === undefined ? undefined : await sessionStore.find(session, 'linearizable');
    await reply.code(204).send();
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

/** The session for a login code, or else the token, which is not verified here. */
async function proofOf(
  request: FastifyRequest,
  { sessionStore, limiter }: SessionRoutesOptions,
): Promise<{ readonly session: string } | { readonly token: string }> {
  const { code, token } = (request.body ?? {}) as Readonly<Record<string, unknown>>;
  if (typeof code === 'string') {
    const login = await sessionStore.redeemLink(code);
    if (login !== undefined) return { session: login.text };
    limiter.fail(request.ip);
    throw new ApiError(
      'Unauthorized',
      'this login link has expired or was already used: run "berth dashboard" to create a new one',
    );
  }
  if (typeof token !== 'string') throw badRequest('the request body must have a string field "token" or "code"');
  const text = token.trim();
  if (!tokenPattern.test(text)) throw badRequest('token: must be a bearer token without spaces');
  if (text.length > tokenLengthMax)
    throw badRequest(`token: must have at most ${tokenLengthMax} characters, got ${text.length}`);
  return { token: text };
}
