import { MergedMap, PersistentMap, type SectionEntries } from '@berth/api';
import type { ObjectChange } from '@berth/registry';
import type { SerializedEntries } from './entry-difference.ts';
import { SectionEncoder } from './section-encoder.ts';
import type { OpenSectionProvider, SectionContext, SectionProvider } from './section-provider.ts';

export interface NodeSection {
  readonly version: number;
  readonly entries: SerializedEntries;
  /** The entries before their serialization. */
  readonly values: SectionEntries<unknown>;
}

/** One section for all sessions of a server. It is built only when a session reads it after a change. */
export class SectionFeed implements Disposable {
  readonly name: string;
  readonly directsTraffic: boolean;
  readonly followsPods: SectionProvider['followsPods'];
  readonly encoder: SectionEncoder;
  readonly #context: SectionContext;
  readonly #provider: SectionProvider;
  readonly #onChange: () => void;
  readonly #entryTexts = new WeakMap<object, string>();
  readonly #serialized = new WeakMap<SectionEntries<unknown>, SerializedEntries>();
  #built: ((nodeName: string) => SectionEntries<unknown>) | undefined;
  #last = { entries: new PersistentMap<unknown>(), texts: new PersistentMap<string>() };
  #lastRead: NodeSection | undefined;
  #isUsed = false;
  #changedRevision = 1;
  #changedSince: number | undefined;

  constructor(open: OpenSectionProvider, context: Omit<SectionContext, 'invalidate'>, onChange: () => void) {
    this.#context = {
      ...context,
      invalidate: () => this.#invalidate(),
      prepare: (entries) => void this.#textsOf(entries),
    };
    this.#onChange = onChange;
    this.#provider = open(this.#context);
    this.name = this.#provider.section.name;
    this.followsPods = this.#provider.followsPods;
    this.encoder = new SectionEncoder(this.name);
    this.directsTraffic = this.#provider.directsTraffic === true;
  }

  [Symbol.dispose](): void {
    this.#provider[Symbol.dispose]?.();
  }

  /** The revision of the first change that the sessions have not read. It is infinite for a change outside the store. */
  get changedSince(): number | undefined {
    return this.#changedSince;
  }

  /** Returns true if the change must reach the nodes before any later pod. */
  consider(change: ObjectChange): boolean {
    if (!this.#provider.concerns(change)) return false;
    this.#invalidate(change.revision);
    this.#changedRevision = change.revision;
    return this.#provider.isUrgent?.(change) === true;
  }

  /** Call when all sessions have read the section. */
  announced(): void {
    this.#changedSince = undefined;
    this.#isUsed = this.#built !== undefined;
  }

  /** If it is false, `read` would block. A change is reported when that has passed. */
  isReady(): boolean {
    this.#isUsed = true;
    return this.#built !== undefined || this.#provider.isReady?.() !== false;
  }

  read(nodeName: string): NodeSection {
    this.#built ??= this.#provider.build();
    const values = this.#built(nodeName);
    // The cache announces a change before it advances its own revision.
    const version = this.#provider.version ?? Math.max(this.#changedRevision, this.#context.cache.revision);
    if (this.#lastRead?.values !== values || this.#lastRead.version !== version)
      this.#lastRead = { version, values, entries: this.#textsOf(values) };
    return this.#lastRead;
  }

  #invalidate(revision = Number.POSITIVE_INFINITY): void {
    this.#built = undefined;
    if (!this.#isUsed) return;
    this.#changedSince = Math.min(revision, this.#changedSince ?? revision);
    this.#onChange();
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
