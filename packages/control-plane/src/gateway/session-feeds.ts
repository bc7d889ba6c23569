import { agentVersion, type Node, supports } from '@berth/api';
import type { agentV1, sectionV1 } from '@berth/wire';
import type { SerializedEntries } from '../sections/entry-difference.ts';
import type { SectionFeed } from '../sections/section-feed.ts';
import type { NetworkFeed } from './network-feed.ts';
import type { Message } from './session-outbox.ts';
import type { DifferenceDetail } from './table-difference.ts';

interface SectionState {
  readonly feed: SectionFeed;
  sent: SerializedEntries | undefined;
  /** The version of the last update that was sent. */
  sentVersion: number;
  /** The newest version whose entries equal `sent`. */
  readVersion: number;
  appliedVersion: number;
}

/** The versions that a node must have applied to pass a barrier. */
export interface TrafficVersions {
  readonly network: number;
  readonly sections: ReadonlyMap<string, number>;
}

/** What one agent was sent of the network table and the sections, and what it has applied. */
export class SessionFeeds {
  readonly #nodeName: string;
  readonly #network: NetworkFeed;
  /** Undefined if the agent needs complete tables. */
  readonly #detail: DifferenceDetail | undefined;
  readonly #sections: ReadonlyMap<string, SectionState>;
  #sentTable: agentV1.NetworkTable | undefined;
  #appliedTableVersion = 0;

  constructor(hello: agentV1.Hello, node: Node | undefined, network: NetworkFeed, sections: readonly SectionFeed[]) {
    this.#nodeName = hello.nodeName;
    this.#network = network;
    this.#detail = hello.features && (supports(agentVersion(node), 'itemChanges') ? 'items' : 'services');
    this.#sections = new Map(
      sections
        .filter(({ name }) => hello.features?.sections.includes(name))
        .map((feed) => [feed.name, { feed, sent: undefined, sentVersion: 0, readVersion: 0, appliedVersion: 0 }]),
    );
  }

  /** The sections that both this server and the agent know. */
  sectionNames(): readonly string[] {
    return [...this.#sections.keys()];
  }

  get hasUnsentSection(): boolean {
    return this.#sections.values().some(({ sent }) => sent === undefined);
  }

  hasSection(name: string): boolean {
    return this.#sections.has(name);
  }

  renderNetwork(): readonly Message[] {
    const sent = this.#sentTable;
    const table = this.#network.current;
    if (table === sent) return [];
    this.#sentTable = table;
    const value = sent && this.#detail ? this.#network.differenceFrom(sent, this.#detail) : table;
    return [{ $case: 'network', value }];
  }

  renderSection(name: string): readonly Message[] {
    const state = this.#sections.get(name);
    if (state === undefined || !state.feed.isReady()) return [];
    const current = state.feed.read(this.#nodeName);
    const parts = state.feed.updates(state.sent, current);
    state.sent = current.entries;
    state.readVersion = current.version;
    if (parts.length > 0) state.sentVersion = current.version;
    return parts.map((value) => ({ $case: 'section', value }));
  }

  networkApplied(version: number): void {
    this.#appliedTableVersion = version;
  }

  sectionApplied({ name, version }: sectionV1.SectionApplied): void {
    const state = this.#sections.get(name);
    if (state !== undefined) state.appliedVersion = version;
  }

  hasApplied({ network, sections }: TrafficVersions): boolean {
    if (this.#appliedTableVersion < network) return false;
    return sections.entries().every(([name, version]) => {
      const state = this.#sections.get(name);
      if (state === undefined || state.appliedVersion >= version) return true;
      return state.readVersion >= version && state.appliedVersion >= state.sentVersion;
    });
  }
}
