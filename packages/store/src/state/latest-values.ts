import { CodecError } from '../codec/byte-reader.ts';
import { ValueSlab } from '../codec/value-slab.ts';
import type { KeyValue } from '../store.ts';
import { type Change, isReference } from './state-records.ts';

/**
 * Assembles the current values like `CurrentValues`, but reads the history backwards: the last change of a key is its
 * current value, so earlier ones are skipped. Values are copied. Record checksums are not verified, because the state
 * hash covers everything that is kept.
 */
export class LatestValues {
  readonly kvs: KeyValue[] = [];
  /** Keys whose values are still to be found elsewhere. */
  readonly references: KeyValue[] = [];
  /** Keys that changed after the settled revision. */
  readonly unsettled: Set<string> = new Set();
  readonly #slab = new ValueSlab();
  #next: number;

  /** `revision`: the last one. */
  constructor(revision: number) {
    this.#next = revision;
  }

  /**
   * Call for each transaction after the settled revision, newest first. Throws a `CodecError` if one is missing. Only
   * changes of keys not yet seen count.
   */
  change(revision: number, changes: readonly Change[]): void {
    if (revision !== this.#next) throw missing(this.#next);
    this.#next -= 1;
    for (let at = changes.length - 1; at >= 0; at--) {
      const { key, kv } = changes[at] as Change;
      const known = this.unsettled.size;
      if (this.unsettled.add(key).size > known && kv !== undefined) this.add(kv);
    }
  }

  /** A `CodecError` when the history does not reach back to what is settled. */
  endHistory(settledRevision: number): void {
    if (this.#next !== settledRevision) throw missing(this.#next);
  }

  /** Whether the unsettled history has no change of this key. */
  lacks(key: string): boolean {
    return !this.unsettled.has(key);
  }

  /** Adds the current-value record of a key that the unsettled history does not mention. */
  addPresent(kv: KeyValue): void {
    if (isReference(kv)) this.references.push(kv);
    else this.add(kv);
  }

  add({ key, createRevision, modRevision, version, value }: KeyValue): void {
    this.kvs.push({ key, createRevision, modRevision, version, value: this.#slab.copy(value) });
  }
}

function missing(revision: number): CodecError {
  return new CodecError(`revision ${revision} is missing from the history`);
}
