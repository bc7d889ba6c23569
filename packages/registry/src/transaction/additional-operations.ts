import type { Compare, Operation, Revision } from '@berth/store';
import type { AllocationPool } from './allocation-pool.ts';
import type { StateReader } from './state-reader.ts';

/**
 * The operations and conditions that a write adds to its transaction, e.g. allocations and a check of the namespace.
 */
export class AdditionalOperations {
  readonly reader: StateReader;
  /** Returns a random integer in [0, below). */
  readonly integer: (below: number) => number;
  readonly #owner: () => string;
  readonly #compare: Compare[] = [];
  readonly #success: Operation[] = [];
  readonly #sent: (() => void)[] = [];
  readonly #settled: ((at: Revision | undefined) => void)[] = [];

  /** `owner` is stored in each allocation, as an aid for debugging. */
  constructor(reader: StateReader, integer: (below: number) => number, owner: () => string) {
    this.reader = reader;
    this.integer = integer;
    this.#owner = owner;
  }

  get compare(): readonly Compare[] {
    return this.#compare;
  }

  get success(): readonly Operation[] {
    return this.#success;
  }

  take(pool: AllocationPool, item: string): void {
    const { compare, put } = pool.take(item, this.#owner());
    this.#compare.push(compare);
    this.#success.push(put);
  }

  free(pool: AllocationPool, item: string): void {
    this.#success.push(pool.free(item));
  }

  /** Adds conditions that must hold for the transaction to succeed. */
  addCondition(...compare: readonly Compare[]): void {
    this.#compare.push(...compare);
  }

  /** Adds operations to the transaction. */
  addOperations(...operations: readonly Operation[]): void {
    this.#success.push(...operations);
  }

  /**
   * Called once the transaction has been sent; later transactions are ordered after it. Not called if it is never sent.
   */
  whenSent(listener: () => void): void {
    this.#sent.push(listener);
  }

  /** Called once with the revision of the write, or with undefined if it failed or its outcome is unknown. */
  whenSettled(listener: (at: Revision | undefined) => void): void {
    this.#settled.push(listener);
  }

  /** Called by the writer after it has sent the transaction. */
  send(): void {
    for (const listener of this.#sent.splice(0)) listener();
  }

  /** Called by the writer when the attempt has finished. */
  settle(at: Revision | undefined): void {
    for (const listener of this.#settled.splice(0)) listener(at);
  }
}
