import type { Store } from '@berth/store';
import { fillKeys, keyNumber } from './load-plan.ts';
import { sampleValue } from './sample-value.ts';

/** Writes issued inside a member's process, without the cost of client requests and responses. */
export interface Drive {
  /** The number of concurrent writes. */
  readonly outstanding: number;
  readonly valueBytes: number;
  /** The run stops after a number of writes, or after a warm-up and a measured period. */
  readonly until: { readonly kind: 'writes'; readonly count: number } | Window;
}

interface Window {
  readonly kind: 'time';
  readonly warmUpMs: number;
  readonly runMs: number;
}

/** Counts what was done after the warm-up and before the end. */
export class RateWindow {
  readonly #runMs: number;
  readonly #beginMs: number;
  #counted = 0;

  constructor({ warmUpMs, runMs }: Window) {
    this.#runMs = runMs;
    this.#beginMs = performance.now() + warmUpMs;
  }

  /** Returns false, and counts nothing, once the period is over. */
  count(done: number): boolean {
    const sinceMs = performance.now() - this.#beginMs;
    if (sinceMs >= this.#runMs) return false;
    if (sinceMs >= 0) this.#counted += done;
    return true;
  }

  perSecond(): number {
    return (this.#counted * 1000) / this.#runMs;
  }
}

/** Acknowledged writes per second; undefined when a number of writes was asked for. */
export async function drive(store: Store, { outstanding, valueBytes, until }: Drive): Promise<number | undefined> {
  const window = until.kind === 'time' ? new RateWindow(until) : undefined;
  let left = until.kind === 'writes' ? until.count : Number.POSITIVE_INFINITY;
  const client = async (): Promise<void> => {
    while (left > 0) {
      left -= 1;
      const key = keyNumber(Math.floor(Math.random() * fillKeys));
      await store.txn({ compare: [], success: [{ kind: 'put', key, value: sampleValue(valueBytes) }] });
      if (window?.count(1) === false) return;
    }
  };
  await Promise.all(Array.from({ length: outstanding }, client));
  return window?.perSecond();
}
