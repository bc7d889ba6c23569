import type { Timers } from '@berth/world';

/** The result of a wait. The failure values are the reasons in Kubernetes' metrics. */
export type WaitOutcome = Disposable | 'time-out' | 'cancelled';

interface Waiter {
  /** Undefined while it is not this request's turn. */
  take(): Disposable | undefined;
  settle(outcome: WaitOutcome): void;
}

export interface FairQueueOptions {
  readonly timers: Pick<Timers, 'after'>;
  readonly waitMs: number;
  /** How much of the capacity a flow holds now. */
  heldBy(flow: string): number;
}

/** Requests that wait for capacity, in one queue for each flow. The flow that holds the least is served first, and equal ones take turns. */
export class FairQueue {
  readonly #options: FairQueueOptions;
  readonly #flows = new Map<string, Set<Waiter>>();
  #length = 0;

  constructor(options: FairQueueOptions) {
    this.#options = options;
  }

  get length(): number {
    return this.#length;
  }

  lengthOf(flow: string): number {
    return this.#flows.get(flow)?.size ?? 0;
  }

  /** Resolves with what `take` has returned in a later `dispatch`. */
  wait(flow: string, take: Waiter['take'], signal: AbortSignal): Promise<WaitOutcome> {
    if (signal.aborted) return Promise.resolve('cancelled');
    const { promise, resolve } = Promise.withResolvers<WaitOutcome>();
    const waiters = this.#flows.get(flow) ?? new Set();
    const cancel = (): void => waiter.settle('cancelled');
    const timer = this.#options.timers.after(this.#options.waitMs, () => waiter.settle('time-out'));
    const waiter: Waiter = {
      take,
      settle: (outcome) => {
        timer[Symbol.dispose]();
        signal.removeEventListener('abort', cancel);
        waiters.delete(waiter);
        this.#length -= 1;
        if (waiters.size === 0) this.#flows.delete(flow);
        resolve(outcome);
      },
    };
    signal.addEventListener('abort', cancel);
    this.#flows.set(flow, waiters.add(waiter));
    this.#length += 1;
    return promise;
  }

  /** Call whenever capacity may have become free. */
  dispatch(): void {
    while (this.#length > 0 && this.#serveOne());
  }

  #serveOne(): boolean {
    const { heldBy } = this.#options;
    for (const [flow, waiters] of [...this.#flows].sort(([left], [right]) => heldBy(left) - heldBy(right))) {
      const [first] = waiters;
      const taken = first?.take();
      if (taken === undefined) continue;
      // The sort is stable, so a flow that was just served comes last among equal ones.
      this.#flows.delete(flow);
      this.#flows.set(flow, waiters);
      first?.settle(taken);
      return true;
    }
    return false;
  }
}
