import { resources } from '@berth/api';
import { epochHeader } from '@berth/wire';
import { AuditFile } from '../audit/audit-file.ts';
import { AuditTrail } from '../audit/audit-trail.ts';
import { createApiAuthenticator } from '../authn/authentication.ts';
import { certificateExpiryMetric } from '../authn/certificate-metrics.ts';
import { FailureLimiter } from '../authn/failure-limiter.ts';
import type { Authenticate } from '../authz/access.ts';
import type { BackupContext } from '../backup/backup-context.ts';
import { backupRoutes } from '../backup/backup-routes.ts';
import { savedObjectReader } from '../backup/saved-object-reader.ts';
import { nodeTaskRoute } from '../backup/task-credentials.ts';
import { memberRoutes } from '../cluster/member-routes.ts';
import { nodeRemovalRoutes } from '../cluster/node-removal-routes.ts';
import { snapshotRoutes } from '../cluster/snapshot-routes.ts';
import { streamRoute } from '../gateway/stream-route.ts';
import { joinRoutes } from '../join/join-routes.ts';
import { JoinService } from '../join/join-service.ts';
import { joinTokenStore } from '../join/join-token-store.ts';
import { tokenRoutes } from '../join/token-routes.ts';
import { userRoutes } from '../join/user-routes.ts';
import { notificationRoutes } from '../notifications/notification-routes.ts';
import type { CaRotation } from '../pki/ca-rotation.ts';
import { identityOf } from '../pki/identity.ts';
import type { ApiServer } from '../rest/api-server.ts';
import { caRoutes } from '../rest/ca-routes.ts';
import type { ApiServerOptions, RouteExtension, TlsOptions } from '../rest/server-options.ts';
import { secretKeyRoutes } from '../secrets/secret-key-routes.ts';
import { commonFeatures } from '../upgrade/server-features.ts';
import { packageRoute, type UpgradeContext, upgradeRoutes } from '../upgrade/upgrade-routes.ts';
import { deletedVolumeRoute } from '../volume-copy/deleted-volume-route.ts';
import { volumeArchiveRoutes } from '../volume-copy/volume-archive-routes.ts';
import { volumeCopyRoute } from '../volume-copy/volume-copy-route.ts';
import { clusterDirectory } from './cluster-directory.ts';
import { openCoreApi } from './core-api.ts';
import { openCaRotation } from './server-ca-rotation.ts';
import type { ServerContext } from './server-context.ts';
import type { ServerNodes } from './server-nodes.ts';
import type { ServerState } from './server-state.ts';

interface RouteContexts {
  readonly backups: BackupContext;
  readonly upgrades: UpgradeContext;
}

/** The HTTPS API of a real server. It is not listening yet. */
export async function openApi(
  context: ServerContext,
  state: ServerState,
  nodes: ServerNodes,
  contexts: RouteContexts,
  starting: AsyncDisposableStack,
): Promise<ApiServer> {
  const { certificate, options, trust, world } = context;
  const rotation = starting.use(openCaRotation(context, state));
  const { identities, reviewToken, readiness, tokens } = state;
  const tls = (): TlsOptions => ({
    key: certificate.current.privateKey,
    cert: certificate.current.certificate,
    ca: certificate.current.caCertificate,
    http2: options.http2,
  });
  const { namespaceWriteBytesPerHour } = options;
  const onCertificate = certificateExpiryMetric(state.metrics);
  const api = starting.use(
    await openCoreApi(state, {
      ...nodes,
      authenticator: starting.use(
        createApiAuthenticator({ ...identities, trust, reviewToken, onCertificate, clock: world.clock }),
      ),
      isRevoked(requester) {
        const identity = identityOf(requester);
        return identity !== undefined && identities.identityCache.entry(identity).revocation !== undefined;
      },
      reviewToken,
      issuers: state.issuers,
      tokens,
      tls: tls(),
      readiness,
      flags: options.shownFlags,
      schedulers: options.schedulers,
      timings: options.timings,
      planner: context.planner,
      commonFeatures: () => commonFeatures(state.store, state.self.name, world),
      savedObject: savedObjectReader(contexts.backups, state.authorize),
      limits: namespaceWriteBytesPerHour === undefined ? {} : { namespaceWriteBytesPerHour },
      ...openAudit(context, state, starting),
      extend: (authenticate) => serverOnlyRoutes(context, state, nodes, { ...contexts, authenticate, rotation }),
    }),
  );
  starting.use(certificate.onChange(() => api.replaceCertificate(tls())));
  return api;
}

function openAudit(
  { log, options: { audit: settings }, world }: ServerContext,
  { registry: { kinds } }: ServerState,
  starting: AsyncDisposableStack,
): Pick<ApiServerOptions, 'audit'> {
  if (settings === undefined) return {};
  const file = starting.use(new AuditFile(settings, { world, log }));
  return { audit: new AuditTrail({ policy: settings.policy, file, kinds, clock: world.clock }) };
}

/** The routes that need certificates, files, other servers or agents. Forks do not have them. */
function serverOnlyRoutes(
  { dataDirectory, trust, world }: ServerContext,
  state: ServerState,
  { epoch, exchange, openStream }: ServerNodes,
  {
    authenticate,
    backups,
    rotation,
    upgrades,
  }: RouteContexts & { readonly authenticate: Authenticate; readonly rotation: CaRotation },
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
    clusterVersion: async () => (await upgrades.record.state('local')).clusterVersion,
    cluster: clusterDirectory(state, dataDirectory.settings, self),
    clock: world.clock,
  });
  return {
    open(app) {
      // Agents act on the responses of these routes, so they need to know which history they come from.
      void app.register(async (stating) => {
        stating.addHook('onSend', async (_request, reply, payload) => {
          const own = await epoch.read();
          if (own !== undefined) void reply.header(epochHeader, JSON.stringify(own));
          return payload;
        });
        joinRoutes(stating, { self, service, servingCa: () => trust.servingCa });
        nodeTaskRoute(stating, backups, authenticate);
      });
      streamRoute(app, { authenticate, exchange });
      packageRoute(app, upgrades, authenticate);
      volumeCopyRoute(app, { authenticate, openStream, store });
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
      notificationRoutes(app, registry, store.clusterId, world);
      nodeRemovalRoutes(app, { cache: state.cache, registry, ...identities });
      memberRoutes(app, { group, self, store, ...identities });
      snapshotRoutes(app, { group });
      deletedVolumeRoute(app, server);
      volumeArchiveRoutes(app, server, backups);
      upgradeRoutes(app, upgrades);
      backupRoutes(app, { ...server, context: backups });
    },
  };
}
