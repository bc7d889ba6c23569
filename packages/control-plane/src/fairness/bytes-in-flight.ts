import type { Timers } from '@berth/world';
import { FairQueue, type WaitOutcome } from './fair-queue.ts';
import { SharedCapacity } from './shared-capacity.ts';

/** A request that has waited this long for memory is rejected. */
const bytesWaitMs = 30_000;

/** A shared memory budget for large request or response bodies. Users who have used up their share wait. */
export class BytesInFlight {
  readonly #bytes: SharedCapacity;
  readonly #queue: FairQueue;

  constructor(capacityBytes: number, timers: Pick<Timers, 'after'>) {
    this.#bytes = new SharedCapacity(capacityBytes);
    this.#queue = new FairQueue({ timers, waitMs: bytesWaitMs, heldBy: (holder) => this.#bytes.heldBy(holder) });
  }

  get used(): number {
    return this.#bytes.used;
  }

  /** One amount counts as a quarter of the capacity at most, so that a single huge list does not stop all other users. */
  async reserve(holder: string, bytes: number, signal: AbortSignal): Promise<WaitOutcome> {
    const take = (): Disposable | undefined => {
      const taken = this.#bytes.take(holder, Math.min(bytes, Math.ceil(this.#bytes.capacity / 4)));
      if (taken === undefined) return undefined;
      return {
        [Symbol.dispose]: () => {
          taken[Symbol.dispose]();
          this.#queue.dispatch();
        },
      };
    };
    return (this.#queue.lengthOf(holder) === 0 ? take() : undefined) ?? (await this.#queue.wait(holder, take, signal));
  }
}
