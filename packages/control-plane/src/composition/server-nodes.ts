import { X509Certificate } from 'node:crypto';
import { createApiAuthenticator } from '../authn/authentication.ts';
import { grpcChannelCredentials, grpcServerCredentials } from '../authn/grpc-credentials.ts';
import { logRouter } from '../cluster/log-router.ts';
import { RpcAuthenticator } from '../cluster/rpc-authenticator.ts';
import type { RpcListenerOptions } from '../cluster/rpc-listener.ts';
import { ServerClients } from '../cluster/server-clients.ts';
import type { ServerEpoch } from '../cluster/server-epoch.ts';
import { hostAndPort, serverList } from '../cluster/server-list.ts';
import type { SessionDirectory } from '../cluster/session-directory.ts';
import { streamRouter } from '../cluster/stream-router.ts';
import { kubeletReviews, servingCertificates } from '../gateway/kubelet-access.ts';
import type { NodeFeeds } from '../gateway/node-feeds.ts';
import { podCertificateHandler } from '../gateway/pod-certificates.ts';
import { podTokens } from '../gateway/pod-tokens.ts';
import { StreamExchange } from '../gateway/stream-exchange.ts';
import type { ControlPlaneMonitor } from '../health/control-plane-monitor.ts';
import { checkHealthHandler } from '../health/health-rpc.ts';
import { clockCheck } from '../health/server-checks.ts';
import type { OpenStream } from '../http/stream-port.ts';
import type { OpenTunnel } from '../http/tunnel-port.ts';
import { writeNetworkFacts } from '../overlay/network-facts-writer.ts';
import { publicDnsProblems } from '../public-dns/name-server-reports.ts';
import type { TrafficDirectory } from '../usage/traffic-directory.ts';
import type { UsageDirectory } from '../usage/usage-directory.ts';
import type { HistoryRecovery } from '../usage-history/history-recovery.ts';
import type { UsageHistory } from '../usage-history/usage-history.ts';
import { standbyMetrics } from '../volume-copy/standby-metrics.ts';
import { openGatewayCore } from './gateway-core.ts';
import type { ServerContext } from './server-context.ts';
import { openHealth } from './server-health.ts';
import type { ServerState } from './server-state.ts';
import { openUsageHistory } from './server-usage-history.ts';

/** The node-facing parts that the rest of a server uses. */
export interface ServerNodes {
  /** Which agents are connected to any server. Populated only on the leader. */
  readonly directory: SessionDirectory;
  /** Resource usage of all nodes and pods, regardless of which server their agents are connected to. */
  readonly usage: UsageDirectory;
  readonly usageHistory: UsageHistory;
  /** The section reports of all nodes, and the barrier that waits until all nodes have applied a revision. */
  readonly feeds: Pick<NodeFeeds, 'reports' | 'awaitAllNodes'>;
  readonly openTunnel: OpenTunnel;
  readonly openStream: OpenStream;
  /** Pairs the streams that agents open with the clients of this server. */
  readonly exchange: StreamExchange;
  readonly monitor: ControlPlaneMonitor;
  readonly epoch: ServerEpoch;
}

/** Starts the gRPC services for agents and other servers. */
export async function openNodes(
  context: ServerContext,
  state: ServerState,
  starting: AsyncDisposableStack,
): Promise<ServerNodes> {
  const { certificate, dataDirectory, log, metrics, options, trust, world } = context;
  const { cache, events, identities, readiness, registry, self, store, tokens, nodeStreams } = state;
  const { identityCache } = identities;
  const clients = starting.use(new ServerClients(grpcChannelCredentials(certificate, identityCache)));
  // The metrics can be scraped before the gateway exists.
  let traffic: TrafficDirectory | undefined;
  const monitor = openHealth(context, state, clients, () => traffic, starting);
  // The listener accepts calls before the history exists.
  let recovery: HistoryRecovery | undefined;
  const { gateway, directory, usage, clocks, epoch, otherGateways } = await openGatewayCore(
    {
      store,
      members: state.group?.members,
      resign: state.resign,
      cache,
      registry,
      self,
      clients,
      world,
      log,
      metrics,
      recordEvent: events.record,
      clusterDomain: dataDirectory.settings.clusterDomain,
      authorities: () => trust.trusted,
      removal: readiness.removal,
      listener: {
        address: hostAndPort(options.gatewayListen.host, options.gatewayListen.port),
        credentials: grpcServerCredentials(certificate),
        authenticator: starting.use(new RpcAuthenticator({ identityCache, trust, log })),
        issuePodToken: podTokens({ cache, tokens }),
        requestPodCertificate: podCertificateHandler({ cache, registry }),
        ...kubeletCalls(context, state, starting),
        checkHealth: checkHealthHandler(() => monitor.ownProblems()),
        readUsageHistory: (request) => recovery?.respond(request),
      },
    },
    starting,
  );
  const recording = openUsageHistory(context, state, { clients, gateway, otherGateways, usage }, starting);
  ({ recovery } = recording);
  ({ traffic } = usage);
  monitor.add(clockCheck(clocks));
  monitor.addObserver(() => epoch.problems());
  monitor.addForCluster(() => publicDnsProblems({ cache, reports: gateway.feeds.reports }));
  const isConnected = (nodeName: string) => gateway.hasSession(nodeName);
  starting.use(writeNetworkFacts({ cache, registry, reports: gateway.feeds.reports, isConnected, world, log }));
  starting.use(certificate.onChange(() => clients.reconnect()));
  const exchange = new StreamExchange(world);
  const { apiAddress } = self;
  const openStream = streamRouter({ gateway, exchange, clients, world, apiAddress, otherGateways });
  nodeStreams.begin(openStream);
  standbyMetrics(metrics, cache, world.clock);
  return {
    directory,
    usage,
    usageHistory: recording.history,
    feeds: gateway.feeds,
    exchange,
    monitor,
    epoch,
    openTunnel: logRouter(openStream),
    openStream,
  };
}

/** What agents need for their kubelet ports. */
function kubeletCalls(
  { certificate, dataDirectory, trust, world }: ServerContext,
  { authorize, cache, identities, reviewToken, self, store }: ServerState,
  starting: AsyncDisposableStack,
): Pick<RpcListenerOptions, 'issueServingCertificate' | 'reviewKubeletRequest'> {
  const authenticator = starting.use(
    createApiAuthenticator({ identityCache: identities.identityCache, trust, reviewToken, clock: world.clock }),
  );
  const isServerAddress = (ip: string): boolean =>
    serverList(store, self).some(({ apiAddress, publicApiAddress }) =>
      [apiAddress, publicApiAddress].some((address) => address?.startsWith(`${ip}:`)),
    ) || new X509Certificate(certificate.current.certificate).checkIP(ip) !== undefined;
  const { serviceCidr } = dataDirectory.settings;
  return {
    issueServingCertificate: servingCertificates({
      cache,
      issuer: () => trust.issuer,
      isServerAddress,
      serviceCidr,
      world,
    }),
    reviewKubeletRequest: kubeletReviews({ authenticator, authorize }),
  };
}
