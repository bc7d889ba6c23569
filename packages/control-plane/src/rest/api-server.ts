import type { AddressInfo } from 'node:net';
import type { Server as TlsServer } from 'node:tls';
import { ApiError, routeNotFound } from '@berth/api';
import type { FastifyInstance, FastifyPluginCallback } from 'fastify';
import { proxyExtensionRequests } from '../aggregation/extension-requests.ts';
import { FlowControl } from '../fairness/flow-control.ts';
import { UserShares } from '../fairness/user-shares.ts';
import { OpenConnections } from '../http/open-connections.ts';
import { OpenStreams } from '../http/open-streams.ts';
import { createRequestMetrics } from '../http/request-metrics.ts';
import { routeUpgrades } from '../http/upgrade.ts';
import { ActiveRequests } from './active-requests.ts';
import { LargeBodies } from './bodies/large-bodies.ts';
import { checkCommandVersion } from './command-version.ts';
import { proxyRoutes } from './connections/proxy-routes.ts';
import { discoveryRoutes } from './discovery/discovery-routes.ts';
import { openApiRoutes } from './discovery/openapi-routes.ts';
import type { HandlerDependencies } from './handler-dependencies.ts';
import { healthMetricsRoute, healthRoutes } from './health-routes.ts';
import { timelineRoutes } from './history/timeline-routes.ts';
import { listeningApp, secureContext, trackSessions } from './listening-app.ts';
import { processRoutes } from './process-routes.ts';
import { Reauthorizer } from './reauthorization.ts';
import { type RequestHooks, requestHooks } from './request-hooks.ts';
import { resourceRoutes } from './resource-routes.ts';
import { sendError } from './responses/error-response.ts';
import { prepareLargeResponse } from './responses/large-response.ts';
import { searchRoutes } from './search/search-routes.ts';
import { type ApiServerOptions, defaultLimits, type ServerLimits, type TlsOptions } from './server-options.ts';
import { serverVersion } from './server-version.ts';
import { EventEncodings } from './watch/event-encoding.ts';

export interface ApiServer extends AsyncDisposable {
  /** Lets tests inject requests without a connection. */
  readonly app: FastifyInstance;
  /** Port 0 selects a free port. */
  listen(host: string, port: number): Promise<{ readonly host: string; readonly port: number }>;
  /** Applies to new connections. Open connections keep their certificate. */
  replaceCertificate(tls: TlsOptions): void;
}

/** The grace period for in-flight requests at shutdown. */
const closingGraceMs = 2_000;
/** Connections that are still open after this time are destroyed. */
const closingLimitMs = closingGraceMs + 500;
/** Connections that wait to be accepted; the kernel caps it at `somaxconn`. Node's default of 511 resets clients that connect in a burst. */
const listenBacklog = 65_535;

/** Creates the HTTPS server with all API routes on one listener. */
export async function createApiServer(options: ApiServerOptions): Promise<ApiServer> {
  const limits: ServerLimits = { ...defaultLimits, ...options.limits };
  const app = listeningApp(options, limits);
  const active = new ActiveRequests();
  const streams = new OpenStreams();
  const metrics = createRequestMetrics(options.metrics);
  const largeBodies = new LargeBodies(options.world.timers);
  const shares = new UserShares({ ...options, limits });
  const flowControl = new FlowControl({ ...options, seats: limits.requestSeats });
  const server: HandlerDependencies = {
    ...options,
    limits,
    shares,
    streams,
    metrics,
    encodings: new EventEncodings(),
    largeBodies,
  };
  const { kinds } = options.registry;
  const reauthorizer = new Reauthorizer({ ...options, isDenial });
  const hooks = requestHooks({
    ...options,
    kinds,
    metrics,
    active,
    reauthorizer,
    streams,
    limits,
    flowControl,
    shares,
  });
  metrics.observeInflight(hooks.inflight);
  metrics.observeObjects(() => options.cache.counts());

  routeUpgrades(app);
  app.addHook('onRequest', hooks.begin);
  app.addHook('onRequest', checkCommandVersion);
  const errorOptions = { bodyBytesMax: limits.bodyBytes, timers: options.world.timers };
  app.setErrorHandler((error, request, reply) => sendError(error, request, reply, errorOptions));
  app.setNotFoundHandler(async (request, reply) => {
    await hooks.admit(request, reply);
    throw routeNotFound();
  });
  await app.register(scoped((open) => openRoutes(open, options)));
  await app.register(scoped((guarded) => guardedRoutes(guarded, options, server, hooks)));

  const sessions = trackSessions(app);
  const connections = new OpenConnections();
  app.server.on('connection', (socket) => connections.add(socket));
  app.addHook('preClose', async () => {
    streams.endAll();
    sessions.endAll();
    const gracePeriod = Promise.withResolvers<void>();
    using _limit = options.world.timers.after(closingGraceMs, gracePeriod.resolve);
    await Promise.race([active.whenIdle(), gracePeriod.promise]);
  });
  app.addHook('onClose', async () => {
    reauthorizer[Symbol.dispose]();
    flowControl[Symbol.dispose]();
    await largeBodies[Symbol.asyncDispose]();
  });
  await app.ready();
  return {
    app,
    async listen(host, port) {
      await app.listen({ host, port, backlog: listenBacklog });
      const { address, port: bound } = app.server.address() as AddressInfo;
      return { host: address, port: bound };
    },
    replaceCertificate: (tls) => (app.server as unknown as TlsServer).setSecureContext(secureContext(tls)),
    async [Symbol.asyncDispose]() {
      // Repeat, because on a busy machine the port may stay open and accept more connections.
      using _limit = options.world.timers.every(closingLimitMs, () => connections.destroyAll());
      await app.close();
    },
  };
}

function isDenial(error: unknown): boolean {
  return error instanceof ApiError && (error.status.code === 401 || error.status.code === 403);
}

/** Routes that need no credentials. */
async function openRoutes(app: FastifyInstance, options: ApiServerOptions): Promise<void> {
  healthRoutes(app, options.readiness);
  app.get('/version', (_request, reply) => reply.header('content-type', 'application/json').send(versionBytes));
  await options.extend?.open?.(app);
}

/** Routes that require authentication and authorization. */
async function guardedRoutes(
  app: FastifyInstance,
  options: ApiServerOptions,
  server: HandlerDependencies,
  hooks: RequestHooks,
): Promise<void> {
  const { kinds } = server.registry;
  app.addHook('onRequest', hooks.admit);
  const { audit } = options;
  if (audit?.logsResponses === true)
    app.addHook('onSend', async (request, _reply, payload) => {
      audit.captureResponse(request, payload);
      return payload;
    });
  app.addHook('onSend', prepareLargeResponse);
  const { extensions } = options;
  if (extensions !== undefined) proxyExtensionRequests(app, extensions, server.streams);
  discoveryRoutes(app, kinds, options.clusterInfo.advertisedAddress, extensions, options.commonFeatures);
  healthMetricsRoute(app, options.readiness);
  processRoutes(app, options);
  openApiRoutes(app, kinds, options.world, extensions);
  timelineRoutes(app, server);
  searchRoutes(app, server);
  await options.extend?.guarded?.(app, server);
  await app.register(scoped(async (proxied) => proxyRoutes(proxied, server)));
  await app.register(scoped(async (resources) => resourceRoutes(resources, server)));
}

/** Wraps routes in a Fastify plugin, so that they have their own hooks and body parsers. */
function scoped(routes: (app: FastifyInstance) => Promise<void>): FastifyPluginCallback {
  return (app, _options, done) => {
    routes(app).then(() => done(), done);
  };
}

const versionBytes = Buffer.from(`${JSON.stringify(serverVersion, null, 2)}\n`);
