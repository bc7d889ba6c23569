export interface SlotLimits {
  /** Slots that any owner can take. */
  readonly shared: number;
  /** Once those are taken, an owner that holds fewer than this still gets one, up to twice `shared` in total. */
  readonly guaranteed: number;
}

/** A limit on concurrent work that one owner, such as a namespace or a pod, cannot use up for the others. */
export class SharedSlots {
  readonly #limits: SlotLimits;
  readonly #held = new Map<string, number>();
  #total = 0;

  constructor(limits: SlotLimits) {
    this.#limits = limits;
  }

  /** Undefined when the owner gets no slot. */
  take(owner: string): Disposable | undefined {
    const { guaranteed, shared } = this.#limits;
    const limit = (this.#held.get(owner) ?? 0) < guaranteed ? 2 * shared : shared;
    if (this.#total >= limit) return undefined;
    this.#count(owner, 1);
    return { [Symbol.dispose]: () => this.#count(owner, -1) };
  }

  #count(owner: string, change: 1 | -1): void {
    const held = (this.#held.get(owner) ?? 0) + change;
    if (held === 0) this.#held.delete(owner);
    else this.#held.set(owner, held);
    this.#total += change;
  }
}
