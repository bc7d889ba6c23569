import { tooManyRequests } from '@berth/api';
import type { Timers } from '@berth/world';
import { FairQueue } from '../../fairness/fair-queue.ts';

export interface NamespacePlanLimits {
  readonly cpuMs: number;
  readonly memoryMib: number;
}

/** A plan that exceeds one of these is stopped. */
const namespacePlanCpuMs = 20_000;
const namespacePlanMemoryMib = 512;
export const namespacePlanLimits: NamespacePlanLimits = {
  cpuMs: namespacePlanCpuMs,
  memoryMib: namespacePlanMemoryMib,
};

/** Further plans of the namespace get a 429 response. */
const waitingPerNamespaceMax = 4;
/** Longer than the real time after which a running plan is killed, so that the next plan in line always gets its turn. */
const waitMs = 240_000;

/**
 * Runs the plans of namespaces one at a time. Namespaces take turns, and a user has at most one plan, so a tenant can
 * delay another tenant by only one plan for each namespace that it has.
 */
export class NamespacePlanQueue {
  readonly #queue: FairQueue;
  readonly #holders = new Set<string>();
  #isRunning = false;

  constructor(timers: Pick<Timers, 'after'>) {
    this.#queue = new FairQueue({ timers, waitMs, heldBy: () => 0 });
  }

  /** Waits for the plan's turn. Dispose of the result when the plan has finished. */
  async enter(
    { holder, namespace }: { readonly holder: string; readonly namespace: string },
    signal: AbortSignal,
  ): Promise<Disposable> {
    if (this.#holders.has(holder)) throw tooManyRequests('another plan of yours is still running: try again later', 2);
    if (this.#queue.lengthOf(namespace) >= waitingPerNamespaceMax)
      throw tooManyRequests(
        `${waitingPerNamespaceMax} plans of the namespace ${namespace} are waiting: try again later`,
        2,
      );
    this.#holders.add(holder);
    const waiting = this.#queue.wait(namespace, () => this.#take(holder), signal);
    this.#queue.dispatch();
    const outcome = await waiting;
    if (typeof outcome !== 'string') return outcome;
    this.#holders.delete(holder);
    throw tooManyRequests('this server is busy with other plans: try again later', 2);
  }

  #take(holder: string): Disposable | undefined {
    if (this.#isRunning) return undefined;
    this.#isRunning = true;
    return {
      [Symbol.dispose]: () => {
        this.#isRunning = false;
        this.#holders.delete(holder);
        this.#queue.dispatch();
      },
    };
  }
}
