import { barrierTimeoutMs, resources, sectionReportBytesMax } from '@berth/api';
import { highestHeartbeatFactor } from '@berth/controllers';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import { type agentV1, networkSection, type sectionV1, type serverV1 } from '@berth/wire';
import { onSharedTick, type World } from '@berth/world';
import type { Logger } from 'pino';
import { AppliedRevision } from '../sections/applied-revision.ts';
import { NodeReports, reportRefreshMs } from '../sections/node-reports.ts';
import { PacedAnnouncer, tickMsOf } from '../sections/paced-announcer.ts';
import { SectionFeed } from '../sections/section-feed.ts';
import type { OpenSectionProvider } from '../sections/section-provider.ts';
import { SessionSections } from '../sections/session-sections.ts';
import type { AgentSession } from './agent-session.ts';
import { NetworkProvider } from './network-provider.ts';

/** The calls to one other server. They never reject. */
export interface FeedPeer {
  /** Resolves to false if that server's nodes have not applied the revision in time. */
  awaitApplied(revision: number, timeoutMs: number): Promise<boolean>;
  shareReports(reports: readonly serverV1.SharedReport[]): void;
}

export interface NodeFeedsOptions {
  readonly cache: ObjectCache;
  readonly world: World;
  readonly log: Logger;
  readonly sections?: readonly OpenSectionProvider[];
  feedPeers?(): readonly FeedPeer[];
}

/** After a report has gone to the other servers, further ones are collected for this long. */
const shareDelayMs = 100;
/** A new session waits at most this share of a tick for the current state. */
const firstStateShare = 1 / 4;

/** Sends the sections to the agents of this server, and tracks what they have applied. */
export class NodeFeeds implements Disposable {
  readonly reports: NodeReports;
  readonly #options: NodeFeedsOptions;
  readonly #sessions: ReadonlyMap<string, AgentSession>;
  readonly #announcer: PacedAnnouncer;
  readonly #following = new DisposableStack();
  readonly #sections: readonly SectionFeed[];
  readonly #applied: AppliedRevision;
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
    this.#announcer = new PacedAnnouncer(
      world,
      () => this.tickMs,
      () => this.#announce(this.#sections),
    );
    this.#applied = new AppliedRevision(() => [...sessions.values()].map((session) => session.sections));
    this.#sections = [...sections, () => new NetworkProvider(cache)].map(
      (open) => new SectionFeed(open, { cache, world, reports: this.reports }, () => this.#announcer.changed()),
    );
    for (const feed of this.#sections)
      if (feed.followsPods !== undefined)
        this.#following.use(
          cache.onChange((change) => feed.consider(change) && this.#announce([feed]), {
            resources: ['pods'],
            ...feed.followsPods,
          }),
        );
    const isReporting = (nodeName: string, section: string): boolean =>
      sessions.get(nodeName)?.sections.has(section) === true;
    this.#refreshing = onSharedTick(world.timers, reportRefreshMs, () => {
      for (const report of this.reports.refresh(isReporting)) this.#share(report);
    });
  }

  [Symbol.dispose](): void {
    for (const part of [this.#following, this.#refreshing, this.#sharing, this.#announcer, ...this.#sections])
      part?.[Symbol.dispose]();
  }

  get tickMs(): number {
    return tickMsOf(this.#sessions.size);
  }

  forSession({ features, nodeName }: agentV1.Hello): SessionSections {
    const names = new Set(features?.sections).add(networkSection.name);
    return new SessionSections(
      nodeName,
      this.#sections.filter(({ name }) => names.has(name)),
    );
  }

  consider(change: ObjectChange): void {
    // Sections subscribe to pods themselves, and none reads Events.
    if (change.resource === 'pods' || change.resource === 'events') return;
    for (const feed of this.#sections) if (feed.consider(change)) this.#announce([feed]);
  }

  /** Resolves when the sections of a new session are as current as the cache is now. */
  async refresh(session: AgentSession): Promise<void> {
    await this.#announcer.hurry(firstStateShare);
    session.sections.read();
  }

  /** Called when a session may have confirmed a version, or is no longer among the sessions. */
  progressed({ ended, sections }: AgentSession): void {
    if (ended.aborted) this.#applied.removed(sections);
    else this.#applied.progressed(sections);
  }

  #announce(feeds: readonly SectionFeed[]): void {
    const changed = feeds.filter((feed) => feed.changedSince !== undefined && feed.isReady());
    if (changed.length === 0) return;
    for (const session of this.#sessions.values()) if (session.sections.read(changed)) session.sectionsChanged();
    for (const feed of changed) feed.announced();
    this.#applied.review();
  }

  takeReport({ sections, nodeName }: AgentSession, { json, name: section }: sectionV1.SectionReport): void {
    if (!sections.has(section)) return;
    const report = { nodeName, section, json };
    if (json.length <= sectionReportBytesMax && this.reports.put(report)) this.#share(report);
    else this.#options.log.warn({ node: nodeName, section, bytes: json.length }, 'ignored an invalid section report');
  }

  /** Responds to an agent's `NetworkBarrier`. A session has one request in progress, and only its newest one waits. */
  async serveBarrier(session: AgentSession, requested: number): Promise<void> {
    const isInProgress = this.#requests.has(session);
    this.#requests.set(session, requested);
    if (isInProgress) return;
    for (let revision = -1; revision !== this.#requests.get(session) && !session.ended.aborted;) {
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
      ...peers.map((peer) => peer.awaitApplied(revision, this.#barrierTimeoutMs)),
    ]);
    return results.every(Boolean);
  }

  /** Like `awaitAllNodes`, for the sessions of this server. */
  async awaitOwnNodes(revision: number): Promise<boolean> {
    const { cache, world } = this.#options;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const timeout = new AbortController();
    using _timer = world.timers.after(this.#barrierTimeoutMs, () => {
      timeout.abort();
      resolve(false);
    });
    try {
      await cache.waitFor(revision as ObjectCache['revision'], timeout.signal);
    } catch {
      return false;
    }
    void this.#announcer.hurry(1);
    using _waiting = this.#applied.whenReached(revision, () => resolve(true));
    return await promise;
  }

  get #barrierTimeoutMs(): number {
    return barrierTimeoutMs(highestHeartbeatFactor(this.#options.cache.of(resources.nodes).list().length));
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
