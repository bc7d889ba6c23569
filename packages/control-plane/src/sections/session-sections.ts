import type { sectionV1 } from '@berth/wire';
import type { NodeSection, SectionFeed } from './section-feed.ts';

/** A section that an agent is about to get. `sent` is undefined at the start of a session. */
export interface DueSection {
  readonly feed: SectionFeed;
  readonly sent: NodeSection | undefined;
  readonly current: NodeSection;
}

interface SectionState {
  readonly feed: SectionFeed;
  sent?: NodeSection;
  due?: NodeSection | undefined;
  appliedVersion: number;
  /** The versions that the agent has not confirmed, each with the revision of its first change. */
  unconfirmed: { readonly version: number; readonly sinceRevision: number }[];
}

/** Further versions are merged with the last one, which can only delay a barrier. */
const unconfirmedMax = 8;

/** What one agent was sent of the sections that both it and this server know, and what it has applied. */
export class SessionSections {
  readonly #nodeName: string;
  readonly #states: readonly SectionState[];

  constructor(nodeName: string, feeds: readonly SectionFeed[]) {
    this.#nodeName = nodeName;
    this.#states = feeds.map((feed) => ({ feed, appliedVersion: 0, unconfirmed: [] }));
  }

  get hasUnsent(): boolean {
    return this.#states.some(({ sent }) => sent === undefined);
  }

  has(name: string): boolean {
    return this.#states.some(({ feed }) => feed.name === name);
  }

  /** Reads the sections that have changed, or else those that were never read. Returns whether one of them is now due. */
  read(changed?: readonly SectionFeed[]): boolean {
    let isDue = false;
    for (const state of this.#states) {
      const { feed, unconfirmed } = state;
      const last = state.due ?? state.sent;
      if (!(changed?.includes(feed) ?? (last === undefined && feed.isReady()))) continue;
      const sinceRevision = (last && feed.changedSince) ?? 0;
      const current = feed.read(this.#nodeName);
      if (current.entries === last?.entries) continue;
      state.due = current;
      isDue = true;
      if (!feed.directsTraffic || current.version <= state.appliedVersion) continue;
      const merged = unconfirmed.length < unconfirmedMax ? undefined : unconfirmed.pop();
      unconfirmed.push({
        sinceRevision: Math.min(sinceRevision, merged?.sinceRevision ?? sinceRevision),
        version: current.version,
      });
    }
    return isDue;
  }

  /** The caller sends these. */
  takeDue(): readonly DueSection[] {
    return this.#states.flatMap((state) => {
      const { due: current, feed, sent } = state;
      if (current === undefined) return [];
      state.sent = current;
      state.due = undefined;
      return { feed, sent, current };
    });
  }

  applied({ name, version }: sectionV1.SectionApplied): void {
    const state = this.#states.find(({ feed }) => feed.name === name);
    if (state === undefined) return;
    state.appliedVersion = version;
    state.unconfirmed = state.unconfirmed.filter((each) => each.version > version);
  }

  /** The revision up to which the node's Service rules and proxy have every change; infinite if none is outstanding. */
  get appliedRevision(): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (const { appliedVersion, due, feed, sent, unconfirmed } of this.#states) {
      if (!feed.directsTraffic) continue;
      const unread = (due ?? sent) === undefined ? 0 : (feed.changedSince ?? Number.POSITIVE_INFINITY);
      const firstMissing = Math.min(unread, ...unconfirmed.map(({ sinceRevision }) => sinceRevision));
      lowest = Math.min(lowest, Math.max(appliedVersion, firstMissing - 1));
    }
    return lowest;
  }
}
