import { badRequest, nodeImages, routeNotFound, serviceUnavailable } from '@berth/api';
import { realWorld } from '@berth/world';
import type { FastifyInstance } from 'fastify';
import { accountAuthentication } from '../authn/account-authentication.ts';
import { createApiAuthenticator } from '../authn/authentication.ts';
import { StoredIdentities } from '../authn/identity-cache.ts';
import { ServiceAccountTokens } from '../authn/service-account-tokens.ts';
import { ControlPlaneMonitor } from '../health/control-plane-monitor.ts';
import { createCertificateAuthority } from '../pki/certificate-authority.ts';
import { isSignedBy } from '../pki/cluster-trust.ts';
import { adminIdentity } from '../pki/identity.ts';
import { printKubeconfig } from '../pki/kubeconfig.ts';
import { generateKeyPair } from '../pki/x509.ts';
import type { Core } from './core.ts';
import { type CoreApiPorts, openCoreApi } from './core-api.ts';
import { serverReadiness } from './server-readiness.ts';

export interface ForkApiOptions
  extends Pick<CoreApiPorts, 'usage' | 'usageHistory' | 'schedulers' | 'timings' | 'planner' | 'network'> {
  /** The name of the cluster in the kubeconfig. */
  readonly name: string;
  /** On loopback. 0 selects a free port. */
  readonly port: number;
  /** A `Warning` header for every response. It must be plain ASCII. */
  readonly warning?: string;
  /** Called before each request is handled. */
  onRequest(method: string, url: string): void;
  /** Whether a modelled server is running and reachable. */
  isServerUp(name: string): boolean;
  /** Serves `GET /berth/v1/simulation`. */
  describe(): object;
  /** Serves `POST /berth/v1/simulation`. */
  control(body: unknown): Promise<object>;
}

export interface ForkApi extends AsyncDisposable {
  readonly url: string;
  /** With the only certificate that the fork's CA has issued to a client: that of an administrator. */
  readonly kubeconfig: string;
}

const noContainers = 'this cluster is simulated: no container runs';

/** Serves an isolated core on loopback. It has its own CA, so no credential is valid for both a fork and its source. */
export async function openForkApi(core: Core, options: ForkApiOptions): Promise<ForkApi> {
  await using parts = new AsyncDisposableStack();
  const { admissionFailures, cache, newest, self, settings, store, world } = core;
  // Clients verify certificates by the real time, whatever time the fork has.
  const ca = await createCertificateAuthority(realWorld);
  const [serverKeys, adminKeys] = await Promise.all([generateKeyPair(), generateKeyPair()]);
  const cert = await ca.issue({ kind: 'server', name: 'fork' }, serverKeys.publicKey, ['localhost', '127.0.0.1']);
  const tokens = new ServiceAccountTokens({ authorities: () => [ca], clusterDomain: settings.clusterDomain, world });
  const reviewToken = accountAuthentication({ cache, tokens, newest });
  const authenticator = parts.use(
    createApiAuthenticator({
      identityCache: parts.use(new StoredIdentities({ store, world })),
      trust: { trusts: (presented) => isSignedBy(presented, ca.certificate), onChange: () => new DisposableStack() },
      clock: realWorld.clock,
      reviewToken,
    }),
  );
  const api = parts.use(
    await openCoreApi(core, {
      ...options,
      authenticator,
      reviewToken,
      tokens,
      tls: { key: serverKeys.privateKey, cert, ca: ca.certificate, http2: true },
      openStream: () => Promise.reject(serviceUnavailable(noContainers)),
      openTunnel: async () => ReadableStream.from([Buffer.from(`${noContainers}, so there are no logs\n`)]),
      readiness: parts.use(serverReadiness({ store, cache, world, isRevoked: () => false })),
      monitor: new ControlPlaneMonitor({
        store,
        self,
        world,
        observedProblems: () => admissionFailures.problems(),
        fetchProblems: async ({ name }) =>
          options.isServerUp(name) ? [] : Promise.reject(new Error('it is down or cut off')),
      }),
      extend: () => ({ guarded: (app) => forkRoutes(app, options) }),
    }),
  );
  if (options.warning !== undefined) {
    const header = warningHeaderOf(options.warning);
    api.app.server.prependListener('request', (_request, response) => void response.setHeader('warning', header));
  }
  api.app.server.prependListener('request', ({ method = '', url = '' }) => options.onRequest(method, url));
  const url = `https://127.0.0.1:${(await api.listen('127.0.0.1', options.port)).port}`;
  const kubeconfig = printKubeconfig({
    server: url,
    clusterName: options.name,
    userName: `admin-${options.name}`,
    caCertificate: ca.certificate,
    clientCertificate: await ca.issue(adminIdentity, adminKeys.publicKey),
    clientKey: adminKeys.privateKey,
  });
  const open = parts.move();
  return { url, kubeconfig, [Symbol.asyncDispose]: () => open.disposeAsync() };
}

const warningHeaderOf = (text: string): string => `299 - ${JSON.stringify(text)}`;

function forkRoutes(app: FastifyInstance, { control, describe, warning }: ForkApiOptions): void {
  app.get('/berth/v1/simulation', async () => describe());
  app.post('/berth/v1/simulation', async (request) => await control(request.body));
  // After the 503 of an unreachable agent, `berth stack deploy` would keep retrying at each node. After a 404, it
  // continues without an inspection.
  app.addHook('preHandler', async ({ routeOptions: { url = '' } }) => {
    if (!url.includes(`/${nodeImages.plural}/`)) return;
    throw /\/(?:files|inspect)$/.test(url) ? routeNotFound(noContainers) : badRequest(noContainers);
  });
  if (warning === undefined) return;
  // A handler's own warnings replace the header that every response starts with.
  const header = warningHeaderOf(warning);
  app.addHook('onSend', async (_request, reply, payload) => {
    const own = [reply.getHeader('warning') ?? []].flat();
    if (!own.includes(header)) reply.header('warning', [...own, header]);
    return payload;
  });
}
