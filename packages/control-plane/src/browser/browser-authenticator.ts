import type { TLSSocket } from 'node:tls';
import type { Requester } from '@berth/registry';
import type { World } from '@berth/world';
import type { ApiAuthenticator } from '../authn/authentication.ts';
import type { FailureLimiter } from '../authn/failure-limiter.ts';
import type { Authenticate, Credentials } from '../authz/access.ts';
import { parseResourcePath } from '../http/resource-path.ts';
import type { BrowserSessionStore, OpenSession } from './session-store.ts';

export interface BrowserAuthenticator extends Disposable {
  readonly authenticate: Authenticate;
  /** Authenticates by the session only, ignoring other credentials on the connection. */
  authenticateSession(session: string, asked: Pick<Credentials, 'path' | 'socket'>): Promise<Requester | undefined>;
}

export interface BrowserAuthenticatorOptions {
  readonly authenticator: ApiAuthenticator;
  readonly sessionStore: BrowserSessionStore;
  readonly limiter: FailureLimiter;
  readonly world: Pick<World, 'clock' | 'timers'>;
}

interface Connection {
  readonly sessionId: string;
  readonly end: Disposable;
}

/**
 * Adds browser sessions to the API authenticator. A session stands for the credential that opened it, which is verified
 * again on every request, so revocation and authorization apply as for any other client. Connections are closed when
 * their session ends.
 */
export function createBrowserAuthenticator({
  authenticator,
  sessionStore,
  limiter,
  world,
}: BrowserAuthenticatorOptions): BrowserAuthenticator {
  const connections = new Map<TLSSocket, Connection>();
  const following = new DisposableStack();
  following.use(
    sessionStore.onEnd((id) => {
      for (const [socket, { sessionId }] of connections) if (sessionId === id) socket.destroy();
    }),
  );
  following.defer(() => {
    for (const { end } of connections.values()) end[Symbol.dispose]();
  });

  const hold = (socket: TLSSocket, { endsMs, id: sessionId }: OpenSession): void => {
    const before = connections.get(socket);
    if (before?.sessionId === sessionId) return;
    before?.end[Symbol.dispose]();
    const end = world.timers.after(endsMs - world.clock.wallMs(), () => socket.destroy());
    connections.set(socket, { sessionId, end });
    if (before !== undefined) return;
    socket.once('close', () => {
      connections.get(socket)?.end[Symbol.dispose]();
      connections.delete(socket);
    });
  };

  /** Rate-limits the quorum reads that session guessing causes. Sessions found locally are never delayed. */
  const newest = async (session: string, socket: TLSSocket | undefined): Promise<OpenSession | undefined> => {
    const address = socket?.remoteAddress ?? '';
    if (limiter.waitMs(address) > 0) return undefined;
    const found = await sessionStore.find(session, 'linearizable');
    if (found === undefined) limiter.fail(address);
    return found;
  };

  const authenticateSession: BrowserAuthenticator['authenticateSession'] = async (session, { path, socket }) => {
    const found = (await sessionStore.find(session, 'local')) ?? (await newest(session, socket));
    if (found === undefined) return undefined;
    if (socket !== undefined) hold(socket, found);
    const { credential } = found;
    if (credential.kind === 'certificate') return await authenticator.admit(credential.der, { path, socket });
    return await authenticator.authenticate({ socket, authorization: `Bearer ${credential.text}`, path });
  };

  return {
    authenticateSession,
    async authenticate({ session, ...credentials }) {
      const usesSession = session !== undefined && credentials.authorization === undefined;
      // Proxied content from pods must never be served with the viewer's session.
      const isAllowed = parseResourcePath(credentials.path)?.subresource !== 'proxy';
      const requester = usesSession && isAllowed ? await authenticateSession(session, credentials) : undefined;
      return requester ?? (await authenticator.authenticate(credentials));
    },
    [Symbol.dispose]: () => following[Symbol.dispose](),
  };
}
