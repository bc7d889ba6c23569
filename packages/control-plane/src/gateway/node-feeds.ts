import { type Node, sectionReportBytesMax } from '@berth/api';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import type { agentV1, sectionV1, serverV1 } from '@berth/wire';
import { onSharedTick, type World } from '@berth/world';
import type { Logger } from 'pino';
import { NodeReports, reportRefreshMs } from '../sections/node-reports.ts';
import { SectionFeed } from '../sections/section-feed.ts';
import type { OpenSectionProvider } from '../sections/section-provider.ts';
import type { AgentSession } from './agent-session.ts';
import { NetworkFeed } from './network-feed.ts';
import { SessionFeeds, type TrafficVersions } from './session-feeds.ts';

/** The calls to one other server. They never reject. */
export interface FeedPeer {
  /** Resolves to false if that server's nodes have not applied the revision in time. */
  awaitApplied(revision: number): Promise<boolean>;
  shareReports(reports: readonly serverV1.SharedReport[]): void;
}

export interface NodeFeedsOptions {
  readonly cache: ObjectCache;
  readonly world: World;
  readonly log: Logger;
  readonly sections?: readonly OpenSectionProvider[];
  feedPeers?(): readonly FeedPeer[];
}

/** A barrier that takes longer fails. An agent stops waiting at the same time. */
export const barrierTimeoutMs = 5_000;
/** After a report has gone to the other servers, further ones are collected for this long. */
const shareDelayMs = 100;

interface Barrier {
  readonly versions: TrafficVersions;
  readonly waitingFor: Set<AgentSession>;
  pass(): void;
}

/** Sends the network table and the sections to the agents of this server, and tracks what they have applied. */
export class NodeFeeds implements Disposable {
  readonly reports: NodeReports;
  readonly #options: NodeFeedsOptions;
  readonly #sessions: ReadonlyMap<string, AgentSession>;
  readonly #network: NetworkFeed;
  readonly #sections: readonly SectionFeed[];
  readonly #barriers = new Set<Barrier>();
  /** The newest revision that each session has asked for while an earlier request of it is in progress. */
  readonly #requests = new Map<AgentSession, number>();
  /** The barriers in progress, by revision. The nodes of a rollout ask for the same ones. */
  readonly #awaited = new Map<number, Promise<boolean>>();
  readonly #unshared = new Map<string, serverV1.SharedReport>();
  readonly #refreshing: Disposable;
  #sharing: Disposable | undefined;

  constructor(options: NodeFeedsOptions, sessions: ReadonlyMap<string, AgentSession>) {
    const { cache, sections = [], world } = options;
    this.#options = options;
    this.#sessions = sessions;
    this.reports = new NodeReports(world);
    const sessionCount = (): number => sessions.size;
    const announceTable = (): void => {
      for (const session of sessions.values()) session.networkChanged();
    };
    this.#network = new NetworkFeed(cache, world, announceTable, sessionCount);
    this.#sections = sections.map((open) => {
      const announce = (): void => {
        for (const session of sessions.values()) session.sectionChanged(feed.name);
      };
      const feed: SectionFeed = new SectionFeed(open, { cache, world, reports: this.reports }, announce, sessionCount);
      return feed;
    });
    const isReporting = (nodeName: string, section: string): boolean =>
      sessions.get(nodeName)?.feeds.hasSection(section) === true;
    this.#refreshing = onSharedTick(world.timers, reportRefreshMs, () => {
      for (const report of this.reports.refresh(isReporting)) this.#share(report);
    });
  }

  [Symbol.dispose](): void {
    for (const part of [this.#refreshing, this.#sharing, this.#network, ...this.#sections]) part?.[Symbol.dispose]();
  }

  forSession(hello: agentV1.Hello, node?: Node): SessionFeeds {
    return new SessionFeeds(hello, node, this.#network, this.#sections);
  }

  consider(change: ObjectChange): void {
    this.#network.consider(change);
    for (const feed of this.#sections) feed.consider(change);
  }

  /** Lets the next session that is updated get the state of the cache. The others get it in their turn. */
  refresh(): void {
    this.#network.refresh();
  }

  /** Called when a session has confirmed a version, or has ended. */
  progressed(session: AgentSession): void {
    for (const { pass, versions, waitingFor } of this.#barriers) {
      if (session.ended.aborted || session.feeds.hasApplied(versions)) waitingFor.delete(session);
      if (waitingFor.size === 0) pass();
    }
  }

  takeReport({ feeds, nodeName }: AgentSession, { json, name: section }: sectionV1.SectionReport): void {
    if (!feeds.hasSection(section)) return;
    const report = { nodeName, section, json };
    if (json.length <= sectionReportBytesMax && this.reports.put(report)) this.#share(report);
    else this.#options.log.warn({ node: nodeName, section, bytes: json.length }, 'ignored an invalid section report');
  }

  /** Responds to an agent's `NetworkBarrier`. A session has one request in progress, and only its newest one waits. */
  async serveBarrier(session: AgentSession, requested: number): Promise<void> {
    const isInProgress = this.#requests.has(session);
    this.#requests.set(session, requested);
    if (isInProgress) return;
    for (let revision = -1; revision !== this.#requests.get(session) && !session.ended.aborted; ) {
      revision = this.#requests.get(session) ?? requested;
      if (await this.awaitAllNodes(revision)) session.send({ $case: 'barrier', value: { revision } });
    }
    this.#requests.delete(session);
  }

  /**
   * Resolves to true when every node with a session on any server has applied the state of this revision to its Service
   * rules and its proxy, or to false after `barrierTimeoutMs`.
   */
  awaitAllNodes(revision: number): Promise<boolean> {
    const awaited =
      this.#awaited.get(revision) ?? this.#askAllServers(revision).finally(() => this.#awaited.delete(revision));
    this.#awaited.set(revision, awaited);
    return awaited;
  }

  async #askAllServers(revision: number): Promise<boolean> {
    const peers = this.#options.feedPeers?.() ?? [];
    const results = await Promise.all([
      this.awaitOwnNodes(revision),
      ...peers.map((peer) => peer.awaitApplied(revision)),
    ]);
    return results.every(Boolean);
  }

  /** Like `awaitAllNodes`, for the sessions of this server. */
  async awaitOwnNodes(revision: number): Promise<boolean> {
    const { cache, world } = this.#options;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const timeout = new AbortController();
    using _timer = world.timers.after(barrierTimeoutMs, () => {
      timeout.abort();
      resolve(false);
    });
    try {
      await cache.waitFor(revision as ObjectCache['revision'], timeout.signal);
    } catch {
      return false;
    }
    const versions = await this.#sendTrafficState(revision);
    const waitingFor = new Set(this.#sessions.values().filter(({ feeds }) => !feeds.hasApplied(versions)));
    if (waitingFor.size === 0) return true;
    const barrier: Barrier = { versions, waitingFor, pass: () => resolve(true) };
    this.#barriers.add(barrier);
    return await promise.finally(() => this.#barriers.delete(barrier));
  }

  async #sendTrafficState(revision: number): Promise<TrafficVersions> {
    const feeds = this.#sections.filter(({ directsTraffic }) => directsTraffic);
    await Promise.all([this.#network, ...feeds].map((feed) => feed.announced(revision)));
    return {
      network: this.#network.announcedVersion,
      sections: new Map(feeds.map(({ announcedRevision, name }) => [name, announcedRevision])),
    };
  }

  #share(report: serverV1.SharedReport): void {
    this.#unshared.set(`${report.section}/${report.nodeName}`, report);
    // A held request waits for the leader to learn of it.
    this.#sharing ??= this.#options.world.timers.after(0, () => this.#sendShared());
  }

  #sendShared(): void {
    const reports = [...this.#unshared.values()];
    this.#unshared.clear();
    this.#sharing = undefined;
    if (reports.length === 0) return;
    this.#sharing = this.#options.world.timers.after(shareDelayMs, () => this.#sendShared());
    for (const peer of this.#options.feedPeers?.() ?? []) peer.shareReports(reports);
  }
}
