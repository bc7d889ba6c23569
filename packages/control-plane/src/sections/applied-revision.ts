interface Member {
  readonly appliedRevision: number;
}

interface Waiter {
  readonly revision: number;
  pass(): void;
}

/** Follows the lowest revision that the sessions of a server have applied, while a barrier waits for it. */
export class AppliedRevision {
  readonly #members: () => readonly Member[];
  readonly #waiters = new Set<Waiter>();
  /** The lowest revision that is awaited, and the members that lack it. Only the last of them causes any work. */
  #next = Number.POSITIVE_INFINITY;
  #behind = new Set<Member>();

  constructor(members: () => readonly Member[]) {
    this.#members = members;
  }

  /** Calls `pass` when all members have applied the revision, unless the result was disposed of before. */
  whenReached(revision: number, pass: () => void): Disposable {
    const waiter = { revision, pass };
    this.#waiters.add(waiter);
    if (revision < this.#next || this.#waiters.size === 1) this.review();
    return { [Symbol.dispose]: () => void this.#waiters.delete(waiter) };
  }

  progressed(member: Member): void {
    if (this.#behind.has(member) && member.appliedRevision >= this.#next) this.removed(member);
  }

  removed(member: Member): void {
    if (this.#behind.delete(member) && this.#behind.size === 0) this.review();
  }

  /** Call when any member may have progressed. */
  review(): void {
    const members = this.#waiters.size === 0 ? [] : this.#members();
    const lowest = Math.min(...members.map(({ appliedRevision }) => appliedRevision));
    this.#next = Number.POSITIVE_INFINITY;
    for (const waiter of this.#waiters) {
      if (waiter.revision > lowest) this.#next = Math.min(this.#next, waiter.revision);
      else if (this.#waiters.delete(waiter)) waiter.pass();
    }
    this.#behind = new Set(members.filter(({ appliedRevision }) => appliedRevision < this.#next));
  }
}
