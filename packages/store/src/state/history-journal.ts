import { ByteWriter } from '../codec/byte-writer.ts';
import type { Transaction } from '../store.ts';
import { writeTransaction } from './state-records.ts';

/** Memory kept for the next round. */
const keptBytes = 4 * 1024 * 1024;

/** Sealed history records that wait to be written, in a reusable buffer. */
export class HistoryJournal {
  #writer = new ByteWriter(64 * 1024);
  /** Revision, and where its record ends. */
  #records: (readonly [at: number, end: number])[] = [];

  get bytes(): number {
    return this.#writer.length;
  }

  /** See `writeTransaction`. */
  append(transaction: Transaction, referFrom: number): void {
    writeTransaction(this.#writer, transaction, referFrom);
    this.#records.push([transaction.revision, this.#writer.length]);
  }

  /** Passes all records to `take`, as views that are valid only during the call, and empties the buffer. */
  drain(take: (at: number, record: Uint8Array) => void): void {
    const all = this.#writer.finish();
    let start = 0;
    for (const [at, end] of this.#records) {
      take(at, all.subarray(start, end));
      start = end;
    }
    this.#records = [];
    if (all.length > keptBytes) this.#writer = new ByteWriter(keptBytes);
    else this.#writer.reset();
  }
}
