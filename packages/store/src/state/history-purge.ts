import { unlessDamaged } from '../codec/byte-reader.ts';
import { prefixRange } from '../key-range.ts';
import type { OrderedMap } from '../mvcc/ordered-map.ts';
import type { KeyValue } from '../store.ts';
import type { HistorySlice, LastChange, StateDatabase } from './state-database.ts';
import { type Change, countChanges, decodeChanges, recordKeys } from './state-records.ts';

/** Keys held in memory at once: some tens of megabytes. */
const keysMax = 250_000;
/** Revisions processed together. */
const revisionsMax = 1_000_000;
/** Records deleted per write. A crash right after it makes the recorded history size too large by this many records. */
export const deletedAtOnce = 512;

/** What a history purge needs from the state. */
export interface PurgePort {
  readonly database: StateDatabase;
  /** The current values. */
  present(): OrderedMap<KeyValue>;
  /** Runs `work` while no other write is in progress. */
  exclusively(work: () => Promise<void>): Promise<void>;
  /** Reports the size of deleted records. */
  deleted(bytes: number): void;
}

/**
 * Deletes the history from its start, `from`, up to `below` (exclusive), but retains the last value of each key, which
 * later records may refer to. The range is read backwards, so that each key is written once however often it changed.
 * It is then deleted forwards, so a crash leaves a suffix that gives the same result when it is read again.
 */
export async function purgeHistory(
  port: PurgePort,
  from: number,
  below: number,
  keysAtOnce: number = keysMax,
): Promise<void> {
  if (from < below) await new HistoryPurge(port, keysAtOnce).part(from, below);
}

class HistoryPurge {
  readonly #port: PurgePort;
  readonly #keysMax: number;

  constructor(port: PurgePort, keysMax: number) {
    this.#port = port;
    this.#keysMax = keysMax;
  }

  /** Purges `[from, below)`. No older history exists. */
  async part(from: number, below: number): Promise<void> {
    if (below - from > revisionsMax) return await this.#inParts(from, below - revisionsMax, below);
    const last = new LastChanges(from, below);
    const records: [key: string, bytes: number][] = [];
    for await (const slice of this.#port.database.historyFromEnd(from, below)) {
      await this.#keep(slice, last);
      for (const [key, record] of slice) records.push([key, record.length]);
      const reached = recordKeys.revisionOf((records.at(-1) as [string, number])[0]);
      if (last.keys > this.#keysMax && reached > from) return await this.#inParts(from, reached, below);
    }
    await this.#delete(records.reverse());
  }

  /** The older part goes first, because the last change of a key must be written last. */
  async #inParts(from: number, middle: number, below: number): Promise<void> {
    await this.part(from, middle);
    await this.part(middle, below);
  }

  async #keep(slice: HistorySlice, last: LastChanges): Promise<void> {
    const { database } = this.#port;
    const changes = slice.flatMap(([key, record]) => last.of(key, record, this.#port.present()));
    if (changes.length > 0) await this.#port.exclusively(() => database.keepLast(changes, this.#port.present()));
  }

  async #delete(records: readonly (readonly [key: string, bytes: number])[]): Promise<void> {
    const { database } = this.#port;
    for (let at = 0; at < records.length; at += deletedAtOnce) {
      const some = records.slice(at, at + deletedAtOnce);
      await this.#port.exclusively(() => database.deleteRecords(some.map(([key]) => key)));
      this.#port.deleted(some.reduce((sum, [, bytes]) => sum + bytes, 0));
    }
  }
}

/** Finds the last change of each key in the records of `[from, below)`, which must be passed newest first. */
class LastChanges {
  readonly #from: number;
  readonly #seen = new Set<string>();
  /** For each revision, how many of its changes were superseded. If all were, the record need not be decoded. */
  readonly #replaced: Uint32Array;

  constructor(from: number, below: number) {
    this.#from = from;
    this.#replaced = new Uint32Array(below - from);
  }

  /** The number of keys seen. */
  get keys(): number {
    return this.#seen.size;
  }

  of(recordKey: string, record: Uint8Array, present: OrderedMap<KeyValue>): LastChange[] {
    const at = recordKeys.revisionOf(recordKey);
    const count = unlessDamaged(() => countChanges(recordKey, record, (revision) => this.#replace(revision)));
    if (count === this.#replaced[at - this.#from]) return [];
    // The changes in a corrupt record are unknown. A reader that follows a reference to it detects the loss.
    const changes = count === undefined ? presentAt(present, at) : decodeChanges(record, (key) => !this.#seen.has(key));
    const last: LastChange[] = [];
    for (const change of changes.toReversed()) {
      if (this.#seen.has(change.key)) continue;
      this.#seen.add(change.key);
      last.push({ ...change, at });
    }
    return last;
  }

  #replace(revision: number): void {
    const at = revision - this.#from;
    if (at >= 0) this.#replaced[at] = (this.#replaced[at] ?? 0) + 1;
  }
}

/** The current values that were last changed at a revision, found without reading the history. */
function presentAt(present: OrderedMap<KeyValue>, at: number): readonly Change[] {
  const kvs = present.slice(prefixRange(''), Number.POSITIVE_INFINITY);
  return kvs.filter(({ modRevision }) => modRevision === at).map((kv) => ({ key: kv.key, kv }));
}
