import { PageFiles } from '@berth/dashboard';
import { memoryStore } from '@berth/store';
import { realWorld } from '@berth/world';
import type { ApiAuthenticator } from '../../../packages/control-plane/src/authn/authentication.ts';
import { FailureLimiter } from '../../../packages/control-plane/src/authn/failure-limiter.ts';
import { createBrowserAuthenticator } from '../../../packages/control-plane/src/browser/browser-authenticator.ts';
import { pageRoutes } from '../../../packages/control-plane/src/browser/page-routes.ts';
import { sessionRoutes } from '../../../packages/control-plane/src/browser/session-routes.ts';
import { browserSessionStore } from '../../../packages/control-plane/src/browser/session-store.ts';
import { serverRoutes } from '../../../packages/control-plane/src/cluster/server-routes.ts';
import type { StreamRequest } from '../../../packages/control-plane/src/http/stream-port.ts';
import { openTlsServer } from '../../../packages/control-plane/test/http/tls-server.ts';
import { LocalNode } from '../../support/control-plane/local-node.ts';
import { addNode, admin, pod } from '../../support/registry/registry-fixture.ts';

/** The bearer token that this server accepts. */
export const token = 'the-token-of-jane';

/** Starts a server with the pod `box`. Its exec commands run on this machine, and its container has restarted once. */
export async function openDashboardHost(
  log: string,
  previousLog: string,
): Promise<AsyncDisposable & { readonly url: string; removeShell(): Disposable }> {
  const opening = new AsyncDisposableStack();
  const known: ApiAuthenticator = {
    authenticate: async ({ authorization }) =>
      authorization === `Bearer ${token}` ? { user: 'jane', groups: ['system:masters'] } : undefined,
    admit: async () => undefined,
    [Symbol.dispose]: () => undefined,
  };
  const limiter = new FailureLimiter(realWorld.clock);
  const store = opening.use(memoryStore(realWorld));
  const sessionStore = browserSessionStore(store, realWorld);
  const authenticator = opening.use(
    createBrowserAuthenticator({ authenticator: known, sessionStore, limiter, world: realWorld }),
  );
  let hasShell = true;
  const removeShell = (): Disposable => {
    hasShell = false;
    return {
      [Symbol.dispose]() {
        hasShell = true;
      },
    };
  };
  const node = new LocalNode();
  const { address, server } = opening.use(
    await openTlsServer({
      authenticate: authenticator.authenticate,
      openStream: (name, request, signal) =>
        node.openStream(name, (hasShell ? atTerminal : withoutShell)(request), signal),
      openTunnel: async (_node, request, signal) =>
        request.kind === 'logs' && request.previous
          ? written(previousLog)
          : written(log, request.kind === 'logs' && request.follow ? signal : undefined),
      extend: {
        open(app) {
          sessionRoutes(app, {
            authenticator,
            sessionStore,
            limiter,
            clock: realWorld.clock,
            namespacesOf: () => [],
            serverName: 'server-1',
          });
          pageRoutes(app, new PageFiles());
        },
        guarded: (app) => serverRoutes(app, { store, self }),
      },
    }),
  );
  const { registry } = server;
  await addNode(registry);
  const made = await registry.create('pods', 'default', pod('box'), admin);
  await registry.bind('default', 'box', made.metadata.uid, 'n1', admin);
  const containerStatuses = [
    {
      name: 'c',
      ready: true,
      restartCount: 1,
      image: 'a',
      imageID: '',
      state: { running: {} },
      lastState: { terminated: { exitCode: 1 } },
    },
  ];
  const status = { phase: 'Running', containerStatuses };
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/merge-patch+json' };
  const { code, text } = await server.call('PATCH', '/api/v1/namespaces/default/pods/box/status', { status }, headers);
  if (code !== 200) throw new Error(text);
  return { url: `https://127.0.0.1:${address.port}`, removeShell, [Symbol.asyncDispose]: () => opening.disposeAsync() };
}

const self = { memberId: '1', name: 'server-1', apiAddress: '127.0.0.1:1', gatewayAddress: '', peerAddress: '' };

/** Runs an exec command in a local pseudo-terminal, created by `script`. */
function atTerminal(request: StreamRequest): StreamRequest {
  if (request.kind !== 'exec') return request;
  return { ...request, command: ['script', '-qfec', request.command.at(-1) ?? '', '/dev/null'] };
}

/** Docker reports a missing program in the output of the exec, and with an exit code. */
function withoutShell(request: StreamRequest): StreamRequest {
  if (request.kind !== 'exec') return request;
  const error = 'OCI runtime exec failed: exec: "/bin/sh": stat /bin/sh: no such file or directory: unknown';
  return { ...request, command: ['sh', '-c', `echo '${error}'; exit 126`] };
}

/** Yields the log. With a signal, it then stays open like the followed log of a running container. */
async function* written(log: string, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
  yield Buffer.from(log);
  if (signal !== undefined) await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
}
