import { resources } from '@berth/api';
import { serverTimeoutFactor } from '@berth/controllers';
import type { ObjectCache, Registry } from '@berth/registry';
import type { MemberAddress, Members, Store } from '@berth/store';
import { isUpgrading, upgradeSection } from '@berth/upgrade';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import type { Registry as MetricsRegistry } from 'prom-client';
import { feedPeer } from '../cluster/feed-peer.ts';
import { LeaderContact } from '../cluster/leader-contact.ts';
import { peerQueries } from '../cluster/peer-queries.ts';
import { openRpcListener, type RpcListenerOptions } from '../cluster/rpc-listener.ts';
import type { ServerClients } from '../cluster/server-clients.ts';
import { ServerClocks } from '../cluster/server-clocks.ts';
import { ServerEpoch } from '../cluster/server-epoch.ts';
import { serverList, successorsAmong } from '../cluster/server-list.ts';
import { ServerService } from '../cluster/server-service.ts';
import { SessionDirectory } from '../cluster/session-directory.ts';
import { startSessionReporter } from '../cluster/session-reporter.ts';
import { UsageSharing } from '../cluster/usage-sharing.ts';
import { AgentGateway } from '../gateway/agent-gateway.ts';
import { startProxyStatusWriter } from '../ingress/proxy-status-writer.ts';
import type { RecordEvent } from '../loops/event-recorder.ts';
import { upgradeProvider } from '../upgrade/upgrade-provider.ts';
import { UsageDirectory } from '../usage/usage-directory.ts';
import { sectionProviders } from './node-sections.ts';

export interface GatewayCoreOptions {
  readonly store: Store;
  /** Undefined with etcd. */
  readonly members: Pick<Members, 'list' | 'transfer'> | undefined;
  /** With etcd: lets any other server take the leadership. */
  readonly resign?: (() => Promise<void>) | undefined;
  readonly cache: ObjectCache;
  readonly registry: Registry;
  readonly recordEvent: RecordEvent;
  readonly self: MemberAddress;
  readonly clusterDomain: string;
  /** The CA bundle in PEM. */
  authorities(): string;
  /** Why this server was removed from its cluster; undefined while it is a member. */
  removal(): string | undefined;
  readonly clients: ServerClients;
  /** The network, the authentication, and the calls that need keys or the host. */
  readonly listener: Omit<RpcListenerOptions, 'gateway' | 'servers' | 'world'>;
  readonly world: World;
  readonly log: Logger;
  readonly metrics: MetricsRegistry;
}

export interface GatewayCore {
  readonly gateway: AgentGateway;
  /** Which agents are connected to any server. Populated only on the leader. */
  readonly directory: SessionDirectory;
  /** Resource usage of all nodes and pods, regardless of which server their agents are connected to. */
  readonly usage: UsageDirectory;
  readonly clocks: ServerClocks;
  readonly epoch: ServerEpoch;
  /** `host:port` of the other servers' gateways. */
  otherGateways(): readonly string[];
}

/** A leader that receives no session reports would take every failure of a node for an outage of all nodes. */
function transferLeadership({ log, members, resign, self, world }: GatewayCoreOptions): void {
  if (resign !== undefined) {
    log.warn('no session reports reach this server: giving up the leadership');
    resign().catch((error: unknown) => log.warn({ err: error }, 'failed to give up the leadership'));
    return;
  }
  const others = successorsAmong(members?.list() ?? [], self.memberId);
  const next = others[world.random.integer(Math.max(1, others.length))];
  if (next === undefined) return;
  log.warn({ to: next.name }, 'no session reports reach this server: transferring the leadership');
  members
    ?.transfer(next.memberId)
    .catch((error: unknown) => log.warn({ err: error }, 'failed to transfer the leadership'));
}

/**
 * Starts the sessions with agents and the reports between servers. The server and the cluster simulation both run this
 * composition, so it reaches time, the network and keys only through its options.
 */
export async function openGatewayCore(
  options: GatewayCoreOptions,
  starting: AsyncDisposableStack,
): Promise<GatewayCore> {
  const { cache, clients, log, metrics, registry, self, store, world } = options;
  const others = () => serverList(store, self).filter(({ name }) => name !== self.name);
  const otherGateways = () => others().map(({ gatewayAddress }) => gatewayAddress);
  const peers = () => others().map((peer) => peerQueries(clients, world, peer));
  const clocks = starting.use(new ServerClocks({ store, world, log, metrics, peers }));
  const usage: UsageDirectory = starting.use(
    new UsageDirectory(world, {
      all: (section) => gateway.feeds.reports.all(section),
      onChange: (section, listener) => gateway.feeds.reports.onChange(section, listener),
    }),
  );
  const sharing = starting.use(new UsageSharing({ clients, world, otherGateways }));
  const scale = { heartbeatFactor: () => serverTimeoutFactor(cache.of(resources.nodes).list().length) };
  const contact = starting.use(new LeaderContact({ store, cache, world, ...scale }));
  const epoch = new ServerEpoch({ store, clients, serverName: self.name, clock: world.clock });
  const gateway = new AgentGateway({
    registry,
    cache,
    store,
    world,
    log,
    metrics,
    recordEvent: options.recordEvent,
    serverName: self.name,
    clusterDomain: options.clusterDomain,
    servers: () => serverList(store, self),
    authorities: options.authorities,
    removal: options.removal,
    checkEpoch: (hello) => epoch.takeHello(hello),
    otherServers: () => peers().map(({ findRivals }) => findRivals),
    impairment: () => contact.impairment,
    sections: [...sectionProviders, upgradeProvider(store)],
    feedPeers: () => otherGateways().map((address) => feedPeer(clients, world, address)),
    onUsage(nodeName, used) {
      usage.put(nodeName, used);
      sharing.offer(nodeName, used);
    },
  });
  const hasSession = (nodeName: string) => gateway.hasSession(nodeName);
  starting.use(startProxyStatusWriter({ cache, registry, reports: gateway.feeds.reports, hasSession, world, log }));
  const directory = new SessionDirectory(
    world.clock,
    () => transferLeadership(options),
    (nodeName) => isUpgrading(gateway.feeds.reports.get(upgradeSection, nodeName)?.report),
  );
  const servers = starting.use(new ServerService({ store, gateway, directory, usage, world, ...scale }));
  starting.use(await openRpcListener({ ...options.listener, epoch, gateway, servers, world }));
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
  return { gateway, directory, usage, clocks, epoch, otherGateways };
}
