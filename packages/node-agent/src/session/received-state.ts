import { bucketOf, PersistentMap, type SectionContent } from '@berth/api';
import { addHashes, bucketCount, decodeEntries, packHashes, type sectionV1 } from '@berth/wire';

/** Immutable. The hashes always describe the entries, also in the middle of a transfer. */
interface Draft {
  readonly entries: PersistentMap<unknown>;
  readonly hashes: BigUint64Array;
  /** The entries when they were last complete. */
  readonly complete?: PersistentMap<unknown>;
}

/** The sections as far as they have arrived. They outlast a session, so that the next one sends only what differs. */
export class ReceivedState {
  readonly #decode: typeof decodeEntries;
  #drafts = new Map<string, Draft>();
  #offered = new Map<string, Draft>();
  #completed = new Map<string, SectionContent>();

  /** A model of many nodes can leave out the entries. */
  constructor(decode: typeof decodeEntries = decodeEntries) {
    this.#decode = decode;
  }

  /** For the hello of a session. */
  offer(): sectionV1.KnownState {
    this.#offered = new Map(this.#drafts);
    const packed = [...this.#drafts].map(([name, { hashes }]) => [name, packHashes(hashes.entries())]);
    return { hashes: Object.fromEntries(packed) };
  }

  /** Returns to the last offer, on which the new session builds: the previous session may have sent more since. */
  begin(): void {
    this.#drafts = this.#offered;
    this.#offered = new Map();
    this.#completed.clear();
  }

  /** If it throws, the section is forgotten, and the session must end. */
  change({ clearedBuckets, entries: bytes, hashes: added, name }: sectionV1.SectionChange): void {
    const draft = this.#draftOf(name);
    this.#drafts.delete(name);
    const hashes = draft.hashes.slice();
    for (const bucket of clearedBuckets) hashes[bucket] = 0n;
    const keys = clearedBuckets.length === 0 ? [] : [...draft.entries.keys()];
    const cleared = keys.filter((key) => clearedBuckets.includes(bucketOf(key, bucketCount)));
    const changes = this.#decode(bytes, draft.entries).map(([key, entry]) => {
      // Most entries of a bucket that is sent again are unchanged, and keeping their identity saves the work for them.
      const known = draft.entries.has(key) ? undefined : draft.complete?.get(key);
      return [key, known !== undefined && JSON.stringify(known) === JSON.stringify(entry) ? known : entry] as const;
    });
    const entries = draft.entries.with([...cleared.map((key) => [key, undefined] as const), ...changes]);
    this.#drafts.set(name, { ...draft, entries, hashes: addHashes(added, hashes) });
  }

  complete({ sections }: sectionV1.StateComplete): void {
    for (const { name, version } of sections) {
      const { entries, hashes } = this.#draftOf(name);
      this.#drafts.set(name, { entries, hashes, complete: entries });
      this.#completed.set(name, { version, entries });
    }
  }

  /** The latest complete version of each section that has one since the last call. */
  takeComplete(): ReadonlyMap<string, SectionContent> {
    const completed = this.#completed;
    this.#completed = new Map();
    return completed;
  }

  #draftOf(name: string): Draft {
    return this.#drafts.get(name) ?? { entries: new PersistentMap(), hashes: new BigUint64Array(bucketCount) };
  }
}
