import { MergedMap, PersistentMap, type SectionEntries } from '@berth/api';
import type { ObjectChange } from '@berth/registry';
import type { sectionV1 } from '@berth/wire';
import { entryDifference, type SerializedEntries } from './entry-difference.ts';
import { PacedAnnouncer } from './paced-announcer.ts';
import type { OpenSectionProvider, SectionContext, SectionProvider } from './section-provider.ts';

export interface NodeSection {
  readonly version: number;
  readonly entries: SerializedEntries;
}

/** One section for all sessions of a server. It is built only when a session reads it after a change. */
export class SectionFeed implements Disposable {
  readonly name: string;
  readonly directsTraffic: boolean;
  readonly #context: SectionContext;
  readonly #provider: SectionProvider;
  readonly #announcer: PacedAnnouncer;
  readonly #entryTexts = new WeakMap<object, string>();
  readonly #serialized = new WeakMap<SectionEntries<unknown>, SerializedEntries>();
  #built: ((nodeName: string) => SectionEntries<unknown>) | undefined;
  #last = { entries: new PersistentMap<unknown>(), texts: new PersistentMap<string>() };
  #isAwaited = false;
  #changedRevision = 1;
  #announcedRevision = 1;
  /** Sessions are updated one after another, and most of them need the same messages. */
  #lastUpdates:
    | (NodeSection & {
        readonly sent: SerializedEntries | undefined;
        readonly parts: readonly sectionV1.SectionUpdate[];
      })
    | undefined;

  constructor(
    open: OpenSectionProvider,
    context: Omit<SectionContext, 'invalidate'>,
    onChange: () => void,
    sessionCount: () => number = () => 0,
  ) {
    this.#context = {
      ...context,
      invalidate: () => this.#invalidate(),
      prepare: (entries) => void this.#textsOf(entries),
    };
    this.#announcer = new PacedAnnouncer(context.world, sessionCount, onChange);
    this.#provider = open(this.#context);
    this.name = this.#provider.section.name;
    this.directsTraffic = this.#provider.directsTraffic === true;
  }

  [Symbol.dispose](): void {
    this.#announcer[Symbol.dispose]();
    this.#provider[Symbol.dispose]?.();
  }

  /** The revision of the last change that has been announced to all sessions; at least 1. */
  get announcedRevision(): number {
    return this.#announcer.isCollecting ? this.#announcedRevision : this.#changedRevision;
  }

  consider(change: ObjectChange): void {
    if (!this.#provider.concerns(change)) return;
    this.#invalidate(change.revision);
    this.#changedRevision = change.revision;
    if (this.#provider.isUrgent?.(change) === true) this.#announcer.flush();
  }

  /** Resolves when the changes up to this revision have been announced. */
  announced(revision: number): Promise<void> {
    return this.#announcer.announced(revision);
  }

  /** If it is false, `read` would block. The sessions are notified when that has passed. */
  isReady(): boolean {
    const isReady = this.#built !== undefined || this.#provider.isReady?.() !== false;
    this.#isAwaited ||= !isReady;
    return isReady;
  }

  read(nodeName: string): NodeSection {
    this.#built ??= this.#provider.build();
    const serialized = this.#textsOf(this.#built(nodeName));
    // The cache announces a change before it advances its own revision.
    return { version: Math.max(this.#changedRevision, this.#context.cache.revision), entries: serialized };
  }

  /** Like `sectionUpdates`. Sessions that need the same messages get the same objects. */
  updates(sent: SerializedEntries | undefined, current: NodeSection): readonly sectionV1.SectionUpdate[] {
    const last = this.#lastUpdates;
    if (sent === current.entries) return [];
    if (last?.entries === current.entries && last.sent === sent && last.version === current.version) return last.parts;
    this.#lastUpdates = { ...current, sent, parts: sectionUpdates(this.name, sent, current) };
    return this.#lastUpdates.parts;
  }

  #invalidate(revision?: number): void {
    // No session has read the section since the last change was announced.
    if (this.#built === undefined && !this.#isAwaited && !this.#announcer.isCollecting) return;
    this.#isAwaited = false;
    this.#built = undefined;
    this.#announcedRevision = this.announcedRevision;
    this.#announcer.changed(revision);
  }

  #textsOf(entries: SectionEntries<unknown>): SerializedEntries {
    const serialized = this.#serialized.get(entries) ?? this.#serialize(entries);
    this.#serialized.set(entries, serialized);
    return serialized;
  }

  /** Of a persistent map, only the differences from the last one are serialized, and of a merged map its new parts. */
  #serialize(entries: SectionEntries<unknown>): SerializedEntries {
    if (entries instanceof MergedMap)
      return new MergedMap(new Map(entries.parts.entries().map(([name, part]) => [name, this.#textsOf(part)])));
    if (!(entries instanceof PersistentMap))
      return new Map([...entries].map(([key, entry]) => [key, this.#textOf(entry)]));
    const keys = entries.changedKeys(this.#last.entries);
    const texts = this.#last.texts.with(
      keys.map((key) => [key, entries.has(key) ? JSON.stringify(entries.get(key)) : undefined]),
    );
    this.#last = { entries, texts };
    return texts;
  }

  #textOf(entry: unknown): string {
    if (typeof entry !== 'object' || entry === null) return JSON.stringify(entry);
    const text = this.#entryTexts.get(entry) ?? JSON.stringify(entry);
    this.#entryTexts.set(entry, text);
    return text;
  }
}

/** A part ends at this size, so that no tenant's objects can make a message too large for the agent. */
const partLength = 1024 * 1024;

/** The messages that turn `sent` into `current`; none if they are equal. */
export function sectionUpdates(
  name: string,
  sent: SerializedEntries | undefined,
  { entries: current, version }: NodeSection,
): readonly sectionV1.SectionUpdate[] {
  if (sent === current) return [];
  const parts: sectionV1.SectionEntry[][] = [[]];
  let length = 0;
  const { changed, removedKeys } = entryDifference(sent, current);
  for (const entry of changed) {
    if (length >= partLength) [parts[parts.length], length] = [[], 0];
    parts.at(-1)?.push(entry);
    length += entry.json.length;
  }
  if (sent !== undefined && length === 0 && removedKeys.length === 0) return [];
  return parts.map((entries, at) => ({
    name,
    version,
    entries,
    complete: sent === undefined && at === 0,
    removedKeys: at === 0 ? [...removedKeys] : [],
    hasMoreParts: at < parts.length - 1,
  }));
}
