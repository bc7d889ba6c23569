import {
  type ApiObject,
  bindingResource,
  componentStatus,
  type Kind,
  nodeMetrics,
  podMetrics,
  resources,
} from '@berth/api';
import { PageFiles } from '@berth/dashboard';
import { reportAvailability } from '../aggregation/availability-reports.ts';
import { ExtensionApis } from '../aggregation/extension-apis.ts';
import { FrontProxy } from '../aggregation/front-proxy.ts';
import { AuditFile } from '../audit/audit-file.ts';
import { AuditTrail } from '../audit/audit-trail.ts';
import { createApiAuthenticator } from '../authn/authentication.ts';
import { FailureLimiter } from '../authn/failure-limiter.ts';
import { issuerRoutes } from '../authn/issuer-routes.ts';
import { boundNamespaces } from '../authz/authorization.ts';
import { type BrowserAuthenticator, createBrowserAuthenticator } from '../browser/browser-authenticator.ts';
import { pageRoutes } from '../browser/page-routes.ts';
import { sessionRoutes } from '../browser/session-routes.ts';
import { type BrowserSessionStore, browserSessionStore } from '../browser/session-store.ts';
import { memberRoutes } from '../cluster/member-routes.ts';
import { nodeRemovalRoutes } from '../cluster/node-removal-routes.ts';
import { serverRoutes } from '../cluster/server-routes.ts';
import { snapshotRoutes } from '../cluster/snapshot-routes.ts';
import { conversionWebhook } from '../custom-resources/conversion-webhook.ts';
import { serveDefinitions } from '../custom-resources/served-definitions.ts';
import { type StreamRouteOptions, streamRoute } from '../gateway/stream-route.ts';
import { clusterHealthRoutes } from '../health/cluster-health-routes.ts';
import type { ControlPlaneMonitor } from '../health/control-plane-monitor.ts';
import { joinRoutes } from '../join/join-routes.ts';
import { JoinService } from '../join/join-service.ts';
import { joinTokenStore } from '../join/join-token-store.ts';
import { tokenRoutes } from '../join/token-routes.ts';
import { userRoutes } from '../join/user-routes.ts';
import type { CaRotation } from '../pki/ca-rotation.ts';
import { type ApiServer, createApiServer } from '../rest/api-server.ts';
import { caRoutes } from '../rest/ca-routes.ts';
import { customMetricsRoutes } from '../rest/metrics/custom-metrics-routes.ts';
import { usageRoutes } from '../rest/metrics/usage-routes.ts';
import { reviewKinds } from '../rest/objects/review-handlers.ts';
import { placementRoutes } from '../rest/placement-routes.ts';
import type { ApiServerOptions, RouteExtension, TlsOptions } from '../rest/server-options.ts';
import { PlacementQuestions } from '../scheduling/placement-questions.ts';
import { secretKeyRoutes } from '../secrets/secret-key-routes.ts';
import { CustomMetrics } from '../usage/custom-metrics.ts';
import type { UsageDirectory } from '../usage/usage-directory.ts';
import { clusterDirectory } from './cluster-directory.ts';
import { openCaRotation } from './server-ca-rotation.ts';
import type { ServerContext } from './server-context.ts';
import type { ServerNodes } from './server-nodes.ts';
import type { ServerState } from './server-state.ts';

export interface OpenedApi {
  /** Not listening yet. */
  readonly api: ApiServer;
  /** The aggregated APIs behind this server. */
  readonly extensions: ExtensionApis;
}

/** The HTTPS API. */
export async function openApi(
  context: ServerContext,
  state: ServerState,
  { exchange, monitor, openStream, openTunnel, usage }: ServerNodes,
  starting: AsyncDisposableStack,
): Promise<OpenedApi> {
  const { certificate, log, metrics, options, trust, world } = context;
  const rotation = starting.use(openCaRotation(context, state));
  const { authorize, cache, identities, reviewToken, readiness, registry, rulesOf, self, store, tokens } = state;
  for (const kind of [bindingResource, componentStatus, nodeMetrics, podMetrics, ...reviewKinds])
    starting.use(registry.kinds.add<ApiObject>(kind as Kind));
  const converter = conversionWebhook.bind(undefined, { cache, world, openStream });
  starting.use(serveDefinitions({ cache, kinds: registry.kinds, log, converter }));
  const extensions = starting.use(
    new ExtensionApis({
      cache,
      world,
      openStream,
      kinds: registry.kinds,
      frontProxy: new FrontProxy(() => trust.servingCa, world),
      onProbe: (api) => reportAvailability({ registry, store, world, log }, api),
    }),
  );
  const sessions = browserSessionStore(store, world);
  const authenticator = starting.use(
    createBrowserAuthenticator({
      authenticator: starting.use(createApiAuthenticator({ ...identities, trust, reviewToken, clock: world.clock })),
      sessionStore: sessions,
      limiter: new FailureLimiter(world.clock),
      world,
    }),
  );
  const tls = (): TlsOptions => ({
    key: certificate.current.privateKey,
    cert: certificate.current.certificate,
    ca: certificate.current.caCertificate,
    http2: options.http2,
  });
  const { namespaceWriteBytesPerHour } = options;
  const api = starting.use(
    await createApiServer({
      registry,
      store,
      cache,
      authenticate: authenticator.authenticate,
      authorize,
      rulesOf,
      reviewToken,
      tokens,
      tls: tls(),
      openTunnel,
      openStream,
      extensions,
      readiness,
      metrics,
      world,
      log,
      clusterInfo: { serverName: self.name, advertisedAddress: self.apiAddress },
      limits: namespaceWriteBytesPerHour === undefined ? {} : { namespaceWriteBytesPerHour },
      ...openAudit(context, state, starting),
      extend: ownRoutes(context, state, rotation, { authenticator, exchange, monitor, sessions, usage }),
    }),
  );
  starting.use(certificate.onChange(() => api.replaceCertificate(tls())));
  return { api, extensions };
}

interface OwnRouteDependencies extends Pick<StreamRouteOptions, 'exchange'> {
  readonly authenticator: BrowserAuthenticator;
  readonly sessions: BrowserSessionStore;
  readonly usage: UsageDirectory;
  readonly monitor: ControlPlaneMonitor;
}

function openAudit(
  { log, options: { audit: settings }, world: { clock, timers } }: ServerContext,
  { registry: { kinds } }: ServerState,
  starting: AsyncDisposableStack,
): Pick<ApiServerOptions, 'audit'> {
  if (settings === undefined) return {};
  const file = starting.use(new AuditFile(settings, timers, log));
  return { audit: new AuditTrail({ policy: settings.policy, file, kinds, clock }) };
}

/** Berth's own routes, in addition to the Kubernetes API. */
function ownRoutes(
  { dataDirectory, metrics, options, trust, world }: ServerContext,
  state: ServerState,
  rotation: CaRotation,
  { authenticator, exchange, monitor, sessions, usage }: OwnRouteDependencies,
): RouteExtension {
  const { cache, group, identities, registry, secrets, self, store } = state;
  const tokens = joinTokenStore(store, world, () => trust.servingCa.hash);
  const service = new JoinService({
    get ca() {
      return trust.issuer;
    },
    tokens,
    ...identities,
    secretKeys: () => secrets.ring.file,
    limiter: new FailureLimiter(world.clock),
    cluster: clusterDirectory(state, dataDirectory.settings, self),
    clock: world.clock,
  });
  return {
    open(app) {
      joinRoutes(app, { service, servingCa: () => trust.servingCa });
      streamRoute(app, { authenticate: authenticator.authenticate, exchange });
      const limiter = new FailureLimiter(world.clock);
      sessionRoutes(app, {
        authenticator,
        sessionStore: sessions,
        limiter,
        serverName: self.name,
        clock: world.clock,
        namespacesOf: (requester) => boundNamespaces(cache, requester),
      });
      pageRoutes(app, new PageFiles());
    },
    guarded(app, server) {
      tokenRoutes(app, { tokenStore: tokens, clock: world.clock });
      userRoutes(app, { issuer: () => trust.issuer, clock: world.clock, ...identities });
      caRoutes(app, {
        rotation,
        trust,
        ...identities,
        nodes: () =>
          cache
            .of(resources.nodes)
            .list()
            .map(({ metadata }) => metadata.name),
        hasPods: () => cache.of(resources.pods).list().length > 0,
        wallMs: () => world.clock.wallMs(),
      });
      secretKeyRoutes(app, secrets);
      serverRoutes(app, { store, self });
      clusterHealthRoutes(app, {
        ...state,
        monitor,
        clock: world.clock,
        clusterId: store.clusterId,
        serverName: self.name,
      });
      nodeRemovalRoutes(app, { registry, ...identities });
      memberRoutes(app, { group, self, store, ...identities });
      snapshotRoutes(app, { group });
      usageRoutes(app, { cache, directory: usage, clock: world.clock });
      customMetricsRoutes(app, {
        metrics: new CustomMetrics(cache, usage),
        authorize: state.authorize,
        kinds: registry.kinds,
        pods: cache.of(resources.pods),
      });
      issuerRoutes(app, { tokens: state.tokens, apiAddress: self.apiAddress });
      placementRoutes(
        app,
        server,
        new PlacementQuestions({ cache: state.cache, schedulers: options.schedulers, timers: world.timers }),
      );
      app.get('/metrics', async (_request, reply) => reply.type(metrics.contentType).send(await metrics.metrics()));
    },
  };
}
