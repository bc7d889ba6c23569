import { hashOfName } from '../node/node-order.ts';
import type { PodId } from './pod-table.ts';

const minBuckets = 256;

/**
 * Finds pods by uid, using an open-addressing hash table of pod numbers. It is a quarter of the size of a map of
 * strings, because the strings stay in the `uids` column.
 */
export class UidIndex {
  readonly #uids: readonly string[];
  /** Pod number + 1, 0 where nothing is; the length is a power of two and at most three quarters are in use. */
  #buckets: Int32Array = new Int32Array(minBuckets);
  #size = 0;

  constructor(uids: readonly string[]) {
    this.#uids = uids;
  }

  /** The pod with this uid, or -1. */
  find(uid: string): PodId {
    return (this.#buckets[this.#bucketOf(uid)] as number) - 1;
  }

  /** The pod's uid must be in the column, and must be unique in the index. */
  add(pod: PodId): void {
    if ((this.#size + 1) * 4 > this.#buckets.length * 3) this.#grow();
    this.#buckets[this.#bucketOf(this.#uids[pod] as string)] = pod + 1;
    this.#size += 1;
  }

  /** The pod's uid must still be in the column. Entries that it displaced are shifted back. */
  remove(pod: PodId): void {
    const mask = this.#buckets.length - 1;
    let hole = this.#bucketOf(this.#uids[pod] as string);
    if (this.#buckets[hole] === 0) return;
    for (let at = (hole + 1) & mask; this.#buckets[at] !== 0; at = (at + 1) & mask) {
      const home = this.#homeOf((this.#buckets[at] as number) - 1);
      if (((at - home) & mask) < ((at - hole) & mask)) continue;
      this.#buckets[hole] = this.#buckets[at] as number;
      hole = at;
    }
    this.#buckets[hole] = 0;
    this.#size -= 1;
  }

  /** Where the uid is, or where it belongs. */
  #bucketOf(uid: string): number {
    const mask = this.#buckets.length - 1;
    let at = hashOfName(uid) & mask;
    for (let entry = this.#buckets[at] as number; entry !== 0; entry = this.#buckets[at] as number) {
      if (this.#uids[entry - 1] === uid) return at;
      at = (at + 1) & mask;
    }
    return at;
  }

  #homeOf(pod: PodId): number {
    return hashOfName(this.#uids[pod] as string) & (this.#buckets.length - 1);
  }

  #grow(): void {
    const before = this.#buckets;
    this.#buckets = new Int32Array(before.length * 2);
    for (const entry of before) if (entry !== 0) this.#buckets[this.#bucketOf(this.#uids[entry - 1] as string)] = entry;
  }
}
