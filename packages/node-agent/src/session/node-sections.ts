import type { Section, SectionContent, SectionEntries } from '@berth/api';
import { RetryLoop, type World } from '@berth/world';
import type { Log } from '../logging/log.ts';
import type { ReportQueue } from './report-queue.ts';

/** Makes the node match a section. It must be idempotent. If it throws, it is called again with back-off. */
export type ApplySection<Entry> = (entries: SectionEntries<Entry>, version: number) => Promise<void> | void;

/** Delays the confirmation of what has been applied, but not the next change. Never rejects. Undefined if nothing waits. */
export type PendingEffects = () => Promise<unknown> | undefined;

export interface NodeSectionsOptions {
  readonly reports: Pick<ReportQueue, 'sectionApplied' | 'sectionReport'>;
  readonly world: World;
  readonly log: Log;
}

interface Subscription {
  readonly apply: ApplySection<unknown>;
  readonly pending: PendingEffects | undefined;
  /** Defined while a confirmation waits. */
  confirming?: Promise<unknown> | undefined;
  readonly loop: RetryLoop;
  content: SectionContent | undefined;
}

/** The sections that servers send to this node. Components subscribe before the agent opens its first session. */
export class NodeSections {
  readonly #options: NodeSectionsOptions;
  readonly #subscriptions = new Map<string, Subscription>();

  constructor(options: NodeSectionsOptions) {
    this.#options = options;
  }

  names(): readonly string[] {
    return [...this.#subscriptions.keys()];
  }

  /**
   * Calls `apply` with all entries after each change, one call at a time, and confirms the version to the server when
   * it returns. An unchanged entry keeps its identity. If the server does not know the section,
   * `apply` is called once without entries and with version 0.
   */
  subscribe<Entry>(
    { name }: Section<Entry, unknown>,
    apply: ApplySection<Entry>,
    pending?: PendingEffects,
  ): Disposable {
    const { log, world } = this.#options;
    const loop: RetryLoop = new RetryLoop('section', () => this.#apply(name, subscription), {
      world,
      log,
      subject: name,
    });
    const subscription: Subscription = { apply: apply as ApplySection<unknown>, pending, loop, content: undefined };
    this.#subscriptions.set(name, subscription);
    // An asynchronous stack would otherwise wait for the attempt, which may wait for the network.
    return { [Symbol.dispose]: () => loop[Symbol.dispose]() };
  }

  /** Replaces this node's report for a section that it has subscribed to. */
  report<Report extends object>({ name }: Section<unknown, Report>, report: Report): void {
    this.#options.reports.sectionReport({ name, json: JSON.stringify(report) });
  }

  /** Call when a server has sent all that it has. */
  synced(): void {
    for (const [name, { content }] of this.#subscriptions)
      if (content === undefined) this.set(name, { version: 0, entries: new Map() });
  }

  /** Ignores a section without a subscription. */
  set(name: string, content: SectionContent): void {
    const subscription = this.#subscriptions.get(name);
    if (subscription === undefined) return;
    subscription.content = content;
    subscription.loop.request();
  }

  /** Versions are confirmed in their order. */
  #confirm(name: string, subscription: Subscription, version: number): void {
    const waits = [subscription.confirming ?? [], subscription.pending?.() ?? []].flat();
    if (waits.length === 0) {
      this.#options.reports.sectionApplied({ name, version });
      return;
    }
    const confirming = Promise.all(waits).then(() => {
      if (subscription.confirming === confirming) subscription.confirming = undefined;
      this.#options.reports.sectionApplied({ name, version });
    });
    subscription.confirming = confirming;
  }

  async #apply(name: string, subscription: Subscription): Promise<void> {
    const { content } = subscription;
    if (content === undefined) return;
    await subscription.apply(content.entries, content.version);
    this.#confirm(name, subscription, content.version);
  }
}
