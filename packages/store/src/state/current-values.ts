import { CodecError } from '../codec/byte-reader.ts';
import type { KeyValue, Transaction } from '../store.ts';
import { isReference } from './state-records.ts';

/**
 * Assembles the current values from the records of a state, in key order: the current-value records, which are complete
 * up to the settled revision and may refer to the history; the history; and the retained previous values. A
 * current-value record may be newer than the settled revision, in which case the history repeats it.
 */
export class CurrentValues {
  readonly #kvs = new Map<string, KeyValue>();
  /** Revisions whose values are referred to. */
  readonly #referred = new Set<number>();
  readonly #settledRevision: number;
  #revision: number;

  constructor(settledRevision: number) {
    this.#settledRevision = settledRevision;
    this.#revision = settledRevision;
  }

  add(kv: KeyValue): void {
    this.#kvs.set(kv.key, kv);
    if (isReference(kv)) this.#referred.add(kv.modRevision);
  }

  /** Whether the history record of this revision affects the current values. */
  needs(revision: number): boolean {
    return revision > this.#settledRevision || this.#referred.has(revision);
  }

  /** Call for each needed transaction, in order. Throws a `CodecError` if one after the settled revision is missing. */
  change(transaction: Transaction): void {
    const { revision, events } = transaction;
    if (revision <= this.#settledRevision) {
      for (const event of events) if (event.kind === 'put') this.find(event.kv);
      return;
    }
    if (revision !== this.#revision + 1)
      throw new CodecError(`revision ${this.#revision + 1} is missing from the history`);
    this.#revision = revision;
    for (const event of events) {
      if (event.kind === 'put') this.#kvs.set(event.kv.key, event.kv);
      else this.#kvs.delete(event.key);
    }
  }

  /** Resolves a reference to this value, if there is one. */
  find(kv: KeyValue): void {
    const present = this.#kvs.get(kv.key);
    if (present !== undefined && isReference(present) && present.modRevision === kv.modRevision)
      this.#kvs.set(kv.key, kv);
  }

  /** The values at the last revision. Throws a `CodecError` if the history does not reach it or a value is missing. */
  at(revision: number): ReadonlyMap<string, KeyValue> {
    if (this.#revision !== revision)
      throw new CodecError(`the history ends at revision ${this.#revision}, but the state is at revision ${revision}`);
    for (const kv of this.#kvs.values())
      if (isReference(kv)) throw new CodecError(`the value of ${kv.key} at revision ${kv.modRevision} is missing`);
    return this.#kvs;
  }
}
