import type { Requester } from '@berth/registry';

/**
 * The key under which a user's limits are counted. All service accounts of a namespace share one key, because a team
 * can create any number of them.
 */
export function holderOf({ user }: Pick<Requester, 'user'>): string {
  return /^system:serviceaccount:[^:]+:/.exec(user)?.[0].concat('*') ?? user;
}

/**
 * A capacity that holders share without fixed quotas: a holder may take more only while it has less than remains free. So one holder gets
 * at most half, the next half of the rest, and a newcomer finds capacity while others are saturated.
 */
export class SharedCapacity {
  /** May be changed at any time; what is held stays held. */
  capacity: number;
  readonly #held = new Map<string, number>();
  #used = 0;

  constructor(capacity: number) {
    this.capacity = capacity;
  }

  get used(): number {
    return this.#used;
  }

  heldBy(holder: string): number {
    return this.#held.get(holder) ?? 0;
  }

  /** Undefined when the holder has its share. An amount may exceed what is free. Dispose of the result once. */
  take(holder: string, amount = 1): Disposable | undefined {
    return this.heldBy(holder) < this.capacity - this.#used ? this.#grant(holder, amount) : undefined;
  }

  /** For a holder that may use the whole capacity. */
  takeUnshared(holder: string): Disposable | undefined {
    return this.#used < this.capacity ? this.#grant(holder, 1) : undefined;
  }

  #grant(holder: string, amount: number): Disposable {
    this.#add(holder, amount);
    return { [Symbol.dispose]: () => this.#add(holder, -amount) };
  }

  #add(holder: string, amount: number): void {
    const held = this.heldBy(holder) + amount;
    if (held === 0) this.#held.delete(holder);
    else this.#held.set(holder, held);
    this.#used += amount;
  }
}
