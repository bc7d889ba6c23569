import { resources } from '@berth/api';
import { PageFiles } from '@berth/dashboard';
import type { Requester } from '@berth/registry';
import type { FastifyInstance } from 'fastify';
import { certificateRoute } from '../acme/certificate-route.ts';
import type { ApiAuthenticator } from '../authn/authentication.ts';
import { Delegations } from '../authn/delegations.ts';
import { FailureLimiter } from '../authn/failure-limiter.ts';
import { issuerRoutes } from '../authn/issuer-routes.ts';
import type { Authenticate } from '../authz/access.ts';
import { boundNamespaces } from '../authz/authorization.ts';
import { createBrowserAuthenticator } from '../browser/browser-authenticator.ts';
import { pageRoutes } from '../browser/page-routes.ts';
import { sessionRoutes } from '../browser/session-routes.ts';
import { browserSessionStore } from '../browser/session-store.ts';
import { serverRoutes } from '../cluster/server-routes.ts';
import { copyObservers } from '../copies/copy-observers.ts';
import { clusterHealthRoutes } from '../health/cluster-health-routes.ts';
import type { ControlPlaneMonitor } from '../health/control-plane-monitor.ts';
import { whileLeader } from '../loops/while-leader.ts';
import { type ModelledNetwork, networkStatusRoute } from '../overlay/network-status-route.ts';
import { siteNetworkRoute } from '../overlay/site-network-route.ts';
import { policyRoutes } from '../policy/policy-routes.ts';
import { sealRoute } from '../policy/seal-route.ts';
import { type ApiServer, createApiServer } from '../rest/api-server.ts';
import { archiveRoute } from '../rest/archive-route.ts';
import type { ExportedTimings } from '../rest/export/export-format.ts';
import { exportRoutes, type Planner } from '../rest/export/export-routes.ts';
import type { HandlerDependencies } from '../rest/handler-dependencies.ts';
import { customMetricsRoutes } from '../rest/metrics/custom-metrics-routes.ts';
import { usageHistoryRoutes } from '../rest/metrics/usage-history-routes.ts';
import { usageRoutes } from '../rest/metrics/usage-routes.ts';
import { placementRoutes } from '../rest/placement-routes.ts';
import type { ApiServerOptions, RouteExtension } from '../rest/server-options.ts';
import { survivalRoute } from '../rest/survival-route.ts';
import type { SchedulerConfig } from '../scheduling/placement-engine.ts';
import { PlacementQuestions } from '../scheduling/placement-questions.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import { type AuthorScope, authorAccess } from '../stacks/author-access.ts';
import { StackRunner } from '../stacks/stack-runner.ts';
import { CustomMetrics } from '../usage/custom-metrics.ts';
import type { UsageDirectory } from '../usage/usage-directory.ts';
import { HistoryQueries } from '../usage-history/history-queries.ts';
import type { UsageHistory } from '../usage-history/usage-history.ts';
import type { Core } from './core.ts';
import { afterTrial } from './trial-hold.ts';

export interface CoreApiPorts
  extends Pick<
    ApiServerOptions,
    | 'reviewToken'
    | 'issuers'
    | 'tokens'
    | 'tls'
    | 'openTunnel'
    | 'openStream'
    | 'readiness'
    | 'limits'
    | 'flags'
    | 'audit'
    | 'commonFeatures'
    | 'savedObject'
  > {
  readonly authenticator: ApiAuthenticator;
  readonly usage: UsageDirectory;
  readonly usageHistory: UsageHistory;
  readonly feeds?: { readonly reports: NodeReports };
  readonly monitor: Pick<ControlPlaneMonitor, 'check'>;
  readonly schedulers: readonly SchedulerConfig[];
  readonly timings: ExportedTimings;
  /** If absent, `POST /berth/v1/plan` responds with 501. */
  readonly planner: Planner | undefined;
  /** Only a fork has it. */
  readonly network?: ModelledNetwork;
  /** Whether the user's certificates have been revoked. */
  isRevoked?(requester: Requester): boolean;
  /** The routes that only this kind of server has. */
  extend(authenticate: Authenticate): RouteExtension;
}

/** The HTTPS API and the dashboard, as real servers and forks serve them. It is not listening yet. */
export async function openCoreApi(core: Core, ports: CoreApiPorts): Promise<ApiServer> {
  await using parts = new AsyncDisposableStack();
  const { cache, self, store, world } = core;
  const sessionStore = browserSessionStore(store, world);
  const authenticator = parts.use(
    createBrowserAuthenticator({ ...ports, sessionStore, limiter: new FailureLimiter(world.clock), world }),
  );
  const extension = ports.extend(authenticator.authenticate);
  const delegations = new Delegations(ports.isRevoked);
  const api = parts.use(
    await createApiServer({
      ...core,
      ...ports,
      authenticate: delegations.before(authenticator.authenticate),
      clusterInfo: { serverName: self.name, advertisedAddress: self.apiAddress },
      extend: {
        async open(app) {
          await extension.open?.(app);
          sessionRoutes(app, {
            authenticator,
            sessionStore,
            limiter: new FailureLimiter(world.clock),
            serverName: self.name,
            clock: world.clock,
            namespacesOf: (requester) => boundNamespaces(cache, requester),
          });
          pageRoutes(app, new PageFiles());
        },
        async guarded(app, server) {
          await extension.guarded?.(app, server);
          coreRoutes(app, server, core, ports);
        },
      },
    }),
  );
  // Releases send requests to this API, so they run wherever it is served.
  const accessFor = (scope: AuthorScope) => ({
    ...authorAccess({ ...core, app: api.app, delegations }, scope),
    // Modelled nodes run no program that could answer.
    ...(reports === undefined && { requestPod: async () => undefined }),
  });
  const reports = ports.feeds?.reports;
  const nodes = copyObservers({ ...core, ...ports, reports });
  parts.use(
    whileLeader(store, (fence) =>
      afterTrial(core.cache, () => new StackRunner({ ...core, accessFor, nodes, reports }, fence)),
    ),
  );
  const open = parts.move();
  return { ...api, [Symbol.asyncDispose]: () => open.disposeAsync() };
}

/** Berth's own routes that need only the core. */
function coreRoutes(app: FastifyInstance, server: HandlerDependencies, core: Core, ports: CoreApiPorts): void {
  const { authorize, cache, metrics, registry, self, store, world } = core;
  const { monitor, schedulers, tokens, usage } = ports;
  const { clock, timers } = world;
  serverRoutes(app, { store, self });
  const traffic = () => usage.traffic.rows();
  clusterHealthRoutes(app, {
    cache,
    authorize,
    monitor,
    traffic,
    failures: () => usage.traffic.failures(),
    reports: ports.feeds?.reports,
    clock,
    clusterId: store.clusterId,
    serverName: self.name,
  });
  usageRoutes(app, { cache, directory: usage, clock });
  usageHistoryRoutes(app, { queries: new HistoryQueries(ports.usageHistory, cache), authorize, kinds: registry.kinds });
  customMetricsRoutes(app, {
    metrics: new CustomMetrics(cache, usage),
    authorize,
    kinds: registry.kinds,
    pods: cache.of(resources.pods),
  });
  const network = { cache, openStream: server.openStream, world, modelled: ports.network };
  networkStatusRoute(app, network);
  siteNetworkRoute(app, network);
  policyRoutes(app, server, ports.network);
  sealRoute(app, server);
  certificateRoute(app, server);
  issuerRoutes(app, { tokens, apiAddress: self.apiAddress });
  const questions = new PlacementQuestions({ cache, schedulers, timers, podFailures: core.podFailures });
  placementRoutes(app, server, questions);
  survivalRoute(app, server, { questions, monitor, isSimulated: ports.network !== undefined });
  archiveRoute(app, server, ports.feeds?.reports);
  exportRoutes(app, server, { ...ports, settings: core.settings, caBundle: core.signer.trusted }, ports.planner);
  app.get('/metrics', async (_request, reply) => reply.type(metrics.contentType).send(await metrics.metrics()));
}
