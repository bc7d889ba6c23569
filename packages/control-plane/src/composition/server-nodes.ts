import { X509Certificate } from 'node:crypto';
import { createApiAuthenticator } from '../authn/authentication.ts';
import { grpcChannelCredentials, grpcServerCredentials } from '../authn/grpc-credentials.ts';
import { LeaderContact } from '../cluster/leader-contact.ts';
import { logRouter } from '../cluster/log-router.ts';
import { peerQueries } from '../cluster/peer-queries.ts';
import { RpcAuthenticator } from '../cluster/rpc-authenticator.ts';
import { openRpcListener, type RpcListenerOptions } from '../cluster/rpc-listener.ts';
import { ServerClients } from '../cluster/server-clients.ts';
import { ServerClocks } from '../cluster/server-clocks.ts';
import { hostAndPort, serverList } from '../cluster/server-list.ts';
import { ServerService } from '../cluster/server-service.ts';
import { SessionDirectory } from '../cluster/session-directory.ts';
import { startSessionReporter } from '../cluster/session-reporter.ts';
import { streamRouter } from '../cluster/stream-router.ts';
import { tunnelRouter } from '../cluster/tunnel-router.ts';
import { UsageSharing } from '../cluster/usage-sharing.ts';
import { AgentGateway } from '../gateway/agent-gateway.ts';
import { kubeletReviews, servingCertificates } from '../gateway/kubelet-access.ts';
import { podCertificateHandler } from '../gateway/pod-certificates.ts';
import { podTokens } from '../gateway/pod-tokens.ts';
import { StreamExchange } from '../gateway/stream-exchange.ts';
import type { ControlPlaneMonitor } from '../health/control-plane-monitor.ts';
import { checkHealthHandler } from '../health/health-rpc.ts';
import { clockCheck } from '../health/server-checks.ts';
import type { OpenStream } from '../http/stream-port.ts';
import type { OpenTunnel } from '../http/tunnel-port.ts';
import { UsageDirectory } from '../usage/usage-directory.ts';
import type { ServerContext } from './server-context.ts';
import { openHealth } from './server-health.ts';
import type { ServerState } from './server-state.ts';

/** The node-facing parts that the rest of a server uses. */
export interface ServerNodes {
  /** Which agents are connected to any server. Populated only on the leader. */
  readonly directory: SessionDirectory;
  /** Resource usage of all nodes and pods, regardless of which server their agents are connected to. */
  readonly usage: UsageDirectory;
  readonly openTunnel: OpenTunnel;
  readonly openStream: OpenStream;
  /** Pairs the streams that agents open with the clients of this server. */
  readonly exchange: StreamExchange;
  readonly monitor: ControlPlaneMonitor;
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
  const monitor = openHealth(context, state, clients, starting);
  const others = (): readonly string[] =>
    serverList(store, self)
      .filter(({ name }) => name !== self.name)
      .map(({ gatewayAddress }) => gatewayAddress);
  const peers = () =>
    serverList(store, self)
      .filter(({ name }) => name !== self.name)
      .map((peer) => peerQueries(clients, world, peer));
  const clocks = starting.use(new ServerClocks({ store, world, log, metrics, peers }));
  monitor.add(clockCheck(clocks));
  const usage = starting.use(new UsageDirectory(world));
  const sharing = starting.use(new UsageSharing({ clients, world, otherGateways: others }));
  const contact = starting.use(new LeaderContact({ store, cache, world }));
  const gateway = new AgentGateway({
    registry,
    cache,
    store,
    world,
    log,
    metrics,
    recordEvent: events.record,
    serverName: self.name,
    clusterDomain: dataDirectory.settings.clusterDomain,
    servers: () => serverList(store, self),
    authorities: () => trust.trusted,
    removal: readiness.removal,
    otherServers: () => peers().map(({ findRivals }) => findRivals),
    impairment: () => contact.impairment,
    onUsage(nodeName, used) {
      usage.put(nodeName, used);
      sharing.offer(nodeName, used);
    },
  });
  const directory = new SessionDirectory(world.clock);
  const servers = starting.use(new ServerService({ store, gateway, directory, usage, world }));
  const address = hostAndPort(options.gatewayListen.host, options.gatewayListen.port);
  const credentials = grpcServerCredentials(certificate);
  const authenticator = starting.use(new RpcAuthenticator({ identityCache, trust, log }));
  starting.use(
    await openRpcListener({
      address,
      credentials,
      authenticator,
      gateway,
      issuePodToken: podTokens({ cache, tokens }),
      requestPodCertificate: podCertificateHandler({ cache, registry }),
      ...kubeletCalls(context, state, starting),
      servers,
      checkHealth: checkHealthHandler(() => monitor.ownProblems()),
      world,
    }),
  );
  starting.use(certificate.onChange(() => clients.reconnect()));
  starting.use(
    startSessionReporter({
      store,
      gateway,
      directory,
      clients,
      world,
      serverName: self.name,
      onAcknowledged({ revision }) {
        const before = contact.impairment;
        contact.acknowledged(revision);
        // Without waiting for the next tick: after an election, agents would otherwise all move to the new leader.
        if (contact.impairment !== before) gateway.reportImpairment();
      },
    }),
  );
  // Closed before the listener, so that agents can still be asked to reconnect elsewhere.
  starting.use(gateway);
  const exchange = new StreamExchange(world);
  const { apiAddress } = self;
  const openStream = streamRouter({ gateway, exchange, clients, world, apiAddress, otherGateways: others });
  nodeStreams.begin(openStream);
  return {
    directory,
    usage,
    exchange,
    monitor,
    openTunnel: logRouter(openStream, tunnelRouter({ gateway, clients, world, otherGateways: others })),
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
    serverList(store, self).some(({ apiAddress }) => apiAddress.startsWith(`${ip}:`)) ||
    new X509Certificate(certificate.current.certificate).checkIP(ip) !== undefined;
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
