import { backoffDelay, resources } from '@berth/api';
import { heartbeatFactor, reconnectDelayMs } from '@berth/controllers';
import type { ObjectChange, Registry } from '@berth/registry';
import type { Store } from '@berth/store';
import type { agentV1, serverV1 } from '@berth/wire';
import { onSharedTick } from '@berth/world';
import { status } from '@grpc/grpc-js';
import type { Registry as MetricsRegistry } from 'prom-client';
import type { RecordEvent } from '../loops/event-recorder.ts';
import { SendWindow } from '../sections/send-window.ts';
import { AgentReports, type AgentReportsOptions } from './agent-reports.ts';
import { AgentSession, type SessionCall } from './agent-session.ts';
import { ConfigDispatch, nodeOf } from './config-dispatch.ts';
import { DuplicateAgents, type RivalSource } from './duplicate-agents.ts';
import { defaultGatewayLimits, type GatewayLimits, silenceTickMs } from './gateway-limits.ts';
import { type GatewayMetrics, gatewayMetrics } from './gateway-metrics.ts';
import { NodeFeeds, type NodeFeedsOptions } from './node-feeds.ts';
import { isMarkedLost } from './pod-status-merge.ts';
import { PodStatusWriter } from './pod-status-writer.ts';
import { endWithStatus } from './rpc-caller.ts';
import { ServerRoster } from './server-roster.ts';
import { admitAgent, isSilenced, type Rejected } from './session-admission.ts';

export interface AgentGatewayOptions extends NodeFeedsOptions {
  readonly registry: Registry;
  readonly store: Pick<Store, 'range' | 'clusterId'>;
  readonly metrics: MetricsRegistry;
  readonly recordEvent: RecordEvent;
  readonly serverName: string;
  readonly clusterDomain: string;
  /** All servers of the cluster as currently known, including this one. */
  servers(): readonly agentV1.ServerAddress[];
  /** The CA bundle (PEM) that agents must trust. The first CA signs their certificates. */
  authorities(): string;
  /** Why this server was removed from its cluster; undefined while it is a member. */
  removal?(): string | undefined;
  /** Why agents should prefer another server for now; undefined while this one is healthy. */
  impairment?(): string | undefined;
  /** Gets the hello of each authenticated agent. Returns the reason if its node has left this server's epoch. */
  checkEpoch?(hello: agentV1.Hello): string | undefined;
  /** One function for each other server that queries its sessions. */
  otherServers?(): readonly RivalSource[];
  /** Called with a node's resource usage every few seconds. */
  onUsage?(nodeName: string, usage: agentV1.NodeUsage): void;
  readonly limits?: Partial<GatewayLimits>;
}

/** A session started or closed on this server. */
export interface SessionChange {
  readonly nodeName: string;
  readonly processId: string;
  readonly connected: boolean;
  /** Set until the agent has its state, in clusters that are large enough for a longer grace period. */
  readonly isSyncing?: true;
}

/** Leaves time for the rest of a shutdown, which is cut off after 15 s. */
const goodbyeSpreadMsMax = 8_000;

/**
 * The gRPC gateway for agents. It keeps one session per node, feeds it from the object cache and writes its reports
 * through the registry.
 */
export class AgentGateway implements AsyncDisposable {
  readonly metrics: GatewayMetrics;
  readonly duplicates: DuplicateAgents;
  readonly feeds: NodeFeeds;
  readonly #options: AgentGatewayOptions;
  readonly #limits: GatewayLimits;
  readonly #sessions = new Map<string, AgentSession>();
  readonly #syncing = new WeakSet<AgentSession>();
  readonly #window = new SendWindow();
  readonly #configs = new ConfigDispatch(this.#sessions);
  readonly #listeners = new Set<(change: SessionChange) => void>();
  readonly #roster: ServerRoster;
  readonly #reports: AgentReports;
  readonly #following: Disposable;
  readonly #ticker: Disposable;
  /** Why agents are redirected to other servers, once that has started. */
  #redirectReason: string | undefined;

  constructor(options: AgentGatewayOptions) {
    const { cache, log, metrics, registry, world } = options;
    this.#options = options;
    this.#limits = { ...defaultGatewayLimits, ...options.limits };
    this.feeds = new NodeFeeds(options, this.#sessions);
    this.#roster = new ServerRoster(options);
    const writer = new PodStatusWriter({ registry, world, log });
    const onUsage: AgentReportsOptions['onUsage'] = (nodeName, usage) => options.onUsage?.(nodeName, usage);
    this.#reports = new AgentReports({
      cache,
      registry,
      world,
      log,
      writer,
      feeds: this.feeds,
      onUsage,
      recordEvent: options.recordEvent,
    });
    const otherServers = (): readonly RivalSource[] => options.otherServers?.() ?? [];
    this.duplicates = new DuplicateAgents({ cache, world, log, sessions: this.#sessions, otherServers });
    this.metrics = gatewayMetrics(metrics, {
      sessions: () => this.#sessions.size,
      pendingReports: () => writer.pending,
    });
    this.#following = cache.onChange((change) => this.#dispatch(change));
    this.#ticker = onSharedTick(world.timers, silenceTickMs, () => {
      this.#checkTimeouts();
      this.#window.tick();
      this.reportImpairment();
      const removal = options.removal?.();
      // A removed server no longer reports its sessions, so the cluster would consider its nodes lost.
      if (removal !== undefined && this.#redirectReason === undefined) void this.#redirectAgents(removal);
      if (this.#roster.refresh()) for (const session of this.#sessions.values()) session.serversChanged();
    });
  }

  /** The current sessions of this server. */
  sessions(): readonly SessionChange[] {
    return [...this.#sessions.values()].map((session) => this.#stateOf(session));
  }

  hasSession(nodeName: string): boolean {
    return this.#sessions.has(nodeName);
  }

  /** Brings every agent up to date on whether this server is impaired. */
  reportImpairment(): void {
    const reason = this.#options.impairment?.();
    for (const session of this.#sessions.values()) session.reportImpairment(reason);
  }

  onSession(listener: (change: SessionChange) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /**
   * Forwards a stream request to the agent if its session is on this server. The agent then connects to the server
   * named in the request.
   */
  askAgent(nodeName: string, message: agentV1.OpenTunnel): serverV1.AskNodeResponse {
    const session = this.#sessions.get(nodeName);
    const asked = session?.send({ $case: 'openTunnel', value: message }) === true;
    return { found: session !== undefined, asked };
  }

  /** The gRPC handler `Session`. */
  readonly session = (call: SessionCall): void => {
    call.on('error', () => undefined);
    void this.#serve(call).catch((error: unknown) => {
      this.#options.log.error({ err: error }, 'failed to serve an agent session');
      endWithStatus(call, status.INTERNAL, "internal server error; see the server's log");
    });
  };

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ticker[Symbol.dispose]();
    this.duplicates[Symbol.dispose]();
    await this.#redirectAgents('the server is shutting down');
    this.#following[Symbol.dispose]();
    this.feeds[Symbol.dispose]();
  }

  /** Permanently redirects agents to other servers, and waits up to `goodbyeMs` for them to disconnect. */
  async #redirectAgents(reason: string): Promise<void> {
    this.#redirectReason = reason;
    const sessions = [...this.#sessions.values()];
    const delayMs = reconnectDelayMs(this.#nodeCount());
    const spreadMs = Math.min(delayMs, goodbyeSpreadMsMax);
    using goodbyes = new DisposableStack();
    // The agents of a large cluster move one after another, so that the other servers keep up.
    for (const [index, session] of sessions.entries()) {
      const goodbye = (): void => void session.send({ $case: 'goodbye', value: { reason } });
      if (spreadMs === 0) goodbye();
      else goodbyes.use(this.#options.world.timers.after((spreadMs * index) / sessions.length, goodbye));
    }
    const leaving = sessions.map((session) => ended(session));
    const timeout = new AbortController();
    const timeoutMs = this.#limits.goodbyeMs + delayMs;
    await Promise.race([
      Promise.all(leaving),
      this.#options.world.timers.sleep(timeoutMs, timeout.signal).catch(() => undefined),
    ]);
    timeout.abort();
    for (const session of this.#sessions.values()) session.end(status.UNAVAILABLE, reason);
  }

  async #serve(call: SessionCall): Promise<void> {
    const { cache, clusterDomain, log, serverName, store, world } = this.#options;
    const admission = await admitAgent(call, { cache, world, helloMs: this.#limits.helloMs });
    if (admission.kind === 'rejected') return this.#reject(call, admission);
    const abandonment = this.#options.checkEpoch?.(admission.hello);
    if (abandonment !== undefined) return endWithStatus(call, status.FAILED_PRECONDITION, abandonment);
    const duplicate = await this.duplicates.rejectionOf(admission.process, admission.hello);
    if (duplicate !== undefined) return this.#reject(call, duplicate);
    if (call.cancelled || call.destroyed) return;
    if (this.#redirectReason !== undefined)
      return this.#reject(call, { kind: 'rejected', code: status.UNAVAILABLE, message: this.#redirectReason });
    const { nodeName, hello, node } = admission;
    const impairment = this.#options.impairment?.();
    // Not logged, because agents retry constantly during quorum loss.
    if (impairment !== undefined && hello.hasSession === true)
      return endWithStatus(call, status.UNAVAILABLE, impairment);
    if (this.#window.isFull && hello.hasSession === true)
      return endWithStatus(call, status.UNAVAILABLE, 'this server is busy sending other nodes their state');
    if (isSilenced(hello, cache)) return endWithStatus(call, status.UNAVAILABLE, 'a drill has silenced this node');
    let confirmed = 0;
    const factor = heartbeatFactor(this.#nodeCount(), this.#sessions.size);
    const session: AgentSession = new AgentSession({
      call,
      process: admission.process,
      ...{ hello, cache, world },
      window: this.#window,
      heartbeatFactor: factor,
      tickMs: () => this.feeds.tickMs,
      onConditionsChange: () => this.#reports.nodeChanged(session),
      onReference: (key, change) => this.#configs.referenceChanged(session, key, change),
      onSynced: () => {
        if (this.#syncing.delete(session)) this.#notify(this.#stateOf(session));
        log.info({ node: nodeName, revision: confirmed }, 'agent session synced');
      },
      servers: () => this.#roster.current,
      sections: this.feeds.forSession(hello),
      confirmedRevision: () => confirmed,
    });
    this.#begin(session);
    session.send({
      $case: 'welcome',
      value: {
        clusterId: store.clusterId,
        serverName,
        heartbeatIntervalMs: this.#limits.heartbeatIntervalMs,
        clusterDomain,
        clusterDns: '',
        confirmsBarriers: true,
        sendsParts: true,
      },
    });
    session.serversChanged();
    session.reportImpairment(impairment);
    if (factor > 1) session.acknowledge({ sequence: 0 });
    this.#reports.follow(call, session, node);
    await this.feeds.refresh(session);
    session.sendAll();
    confirmed = await this.#confirm(session);
    if (session.ended.aborted) return;
    await this.feeds.refresh(session);
    session.sendAll('synced');
  }

  #reject(call: SessionCall, { code, message }: Rejected): void {
    this.#options.log.warn({ peer: call.getPeer(), code: status[code] }, `agent rejected: ${message}`);
    endWithStatus(call, code, message);
  }

  #begin(session: AgentSession): void {
    const { nodeName } = session;
    const before = this.#sessions.get(nodeName);
    this.#sessions.set(nodeName, session);
    before?.end(status.ABORTED, 'replaced by a newer session of this node');
    this.#options.log.info({ node: nodeName }, 'agent connected');
    if (reconnectDelayMs(this.#nodeCount()) > 0) this.#syncing.add(session);
    this.#notify(this.#stateOf(session));
    session.ended.addEventListener('abort', () => this.#ended(session), { once: true });
    session.ended.addEventListener('abort', () => this.feeds.progressed(session), { once: true });
  }

  #ended(session: AgentSession): void {
    const { nodeName, processId } = session;
    const isReplaced = this.#sessions.get(nodeName) !== session;
    this.metrics.sessionsEnded.inc({ cause: isReplaced ? 'replaced' : 'closed' });
    if (isReplaced) return;
    this.#sessions.delete(nodeName);
    this.#options.log.info({ node: nodeName, reason: String(session.ended.reason) }, 'agent session ended');
    this.#notify({ nodeName, processId, connected: false });
  }

  #stateOf(session: AgentSession): SessionChange {
    const { nodeName, processId } = session;
    return { nodeName, processId, connected: true, ...(this.#syncing.has(session) && { isSyncing: true }) };
  }

  #notify(change: SessionChange): void {
    for (const listener of this.#listeners) listener(change);
  }

  /**
   * Reads the current revision from a quorum and waits until the cache has reached it. An agent removes pods that it
   * was not sent, so a lagging or partitioned server must not claim to be in sync. Waits while there is no quorum.
   */
  async #confirm(session: AgentSession): Promise<number> {
    const { cache, store, world } = this.#options;
    for (let attempt = 0; !session.ended.aborted; attempt++) {
      try {
        const { revision } = await store.range({ from: '/berth/', limit: 1, consistency: { kind: 'linearizable' } });
        await cache.waitFor(revision, session.ended);
        return revision;
      } catch (error) {
        this.#options.log.debug(
          { node: session.nodeName, err: error },
          'waiting for a quorum to confirm the state of a session',
        );
        await world.timers.sleep(backoffDelay(attempt, 200, 2_000), session.ended).catch(() => undefined);
      }
    }
    return 0;
  }

  /** Dispatches a change to the sessions that it affects. */
  #dispatch(change: ObjectChange): void {
    this.feeds.consider(change);
    const { key, resource } = change;
    if (resource === 'pods') {
      this.#dispatchPod(key, change);
      return;
    }
    if (resource === 'nodes') this.#dispatchNode(key, change);
    else this.#configs.dispatch(change);
  }

  #dispatchPod(key: string, { after, before }: ObjectChange): void {
    for (const nodeName of new Set([nodeOf(before), nodeOf(after)]))
      if (nodeName !== undefined) this.#sessions.get(nodeName)?.podChanged(key);
    const nodeName = nodeOf(after);
    // A leader that does not know about the session yet may mark the pod as lost after its agent has reported.
    if (nodeName === undefined || !isMarkedLost(after) || isMarkedLost(before)) return;
    const uid = after?.metadata.uid;
    if (uid !== undefined) this.#sessions.get(nodeName)?.reportAgain(uid);
  }

  #dispatchNode(nodeName: string, { after }: ObjectChange): void {
    const session = this.#sessions.get(nodeName);
    if (session === undefined) return;
    // Its agent is rejected from now on, because deleting a Node revokes its name in the same transaction.
    if (after === undefined) {
      session.end(status.ABORTED, 'the Node object was deleted');
      return;
    }
    session.nodeChanged();
    this.#reports.nodeChanged(session);
  }

  #nodeCount(): number {
    return this.#options.cache.of(resources.nodes).list().length;
  }

  #checkTimeouts(): void {
    const limits = {
      silentTicks: Math.ceil(this.#limits.silenceMs / silenceTickMs),
      blockedTicks: Math.ceil(this.#limits.blockedMs / silenceTickMs),
      heartbeatFactor: heartbeatFactor(this.#nodeCount(), this.#sessions.size),
    };
    for (const session of [...this.#sessions.values()]) {
      const problem = session.tick(limits);
      if (problem !== undefined) session.end(status.DEADLINE_EXCEEDED, problem);
    }
  }
}

function ended(session: AgentSession): Promise<void> {
  if (session.ended.aborted) return Promise.resolve();
  return new Promise((resolve) => session.ended.addEventListener('abort', () => resolve(), { once: true }));
}
