import { keyAfter, prefixRange } from '../key-range.ts';
import type { OrderedMap } from '../mvcc/ordered-map.ts';
import type { Revision } from '../revision.ts';
import type { KeyValue } from '../store.ts';

/** Values written and keys scanned per batch, which takes a few milliseconds. */
const keysPerBatch = 4000;
const scansPerBatch = 40_000;

/**
 * Settles the state: updates the current-value records to match the history, in one scan in key order, which suits
 * LevelDB best. A key that changes during the scan may be written with either value, because the history after
 * `through` records the change.
 */
export class SettlingPass {
  /** Everything up to here is settled when the pass is over. */
  readonly through: Revision;
  readonly #present: OrderedMap<KeyValue>;
  /** What changed up to here was settled before. */
  readonly #after: Revision;
  readonly #removed: IterableIterator<string>;
  #next: string | undefined = everything.from;

  /** `removed`: keys deleted after `after`, including recreated ones. The set must not change afterwards. */
  constructor(present: OrderedMap<KeyValue>, after: Revision, through: Revision, removed: ReadonlySet<string>) {
    this.#present = present;
    this.#after = after;
    this.through = through;
    this.#removed = removed.values();
  }

  /** Nothing is left to be taken. */
  get done(): boolean {
    return this.#next === undefined;
  }

  /** The next keys to be written, and their values as they are now; undefined for a key that is gone. */
  take(): (readonly [string, KeyValue | undefined])[] {
    const taken: (readonly [string, KeyValue | undefined])[] = [];
    let scanned = 0;
    // The iterator of a set goes on where it was left.
    for (const key of this.#removed) {
      // Recreated keys are found by the scan.
      if (this.#present.get(key) === undefined) taken.push([key, undefined]);
      scanned += 1;
      if (taken.length >= keysPerBatch || scanned >= scansPerBatch) return taken;
    }
    while (this.#next !== undefined && scanned < scansPerBatch && taken.length < keysPerBatch) {
      const kvs = this.#present.slice({ from: this.#next, to: everything.to }, keysPerBatch - taken.length);
      for (const kv of kvs) if (kv.modRevision > this.#after) taken.push([kv.key, kv]);
      scanned += kvs.length;
      const last = kvs.at(-1);
      this.#next = last === undefined ? undefined : keyAfter(last.key);
    }
    return taken;
  }
}

const everything = prefixRange('');
