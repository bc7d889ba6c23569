/** What instrumented code calls. It applies one mutant, and counts how often each mutant would change a value. */
export class MutantSwitch {
  #active: string | undefined;
  #hitsLeft = 0;
  #hits = new Map<string, number>();

  /** Returns the hits since the last call. After `hitsMax`, the mutant throws, which ends an endless loop. */
  activate(id: string | undefined, hitsMax: number = 1_000_000): ReadonlyMap<string, number> {
    const hits = this.#hits;
    [this.#active, this.#hitsLeft, this.#hits] = [id, hitsMax, new Map()];
    return hits;
  }

  isActive(id: string): boolean {
    if (this.#active === undefined) this.#hits.set(id, (this.#hits.get(id) ?? 0) + 1);
    if (id !== this.#active) return false;
    if (--this.#hitsLeft < 0) throw new Error('the mutant causes an endless loop');
    return true;
  }

  condition(id: string, value: unknown, constant: boolean): unknown {
    return value !== constant && this.isActive(id) ? constant : value;
  }

  boundary<T>(id: string, left: T, right: T, compare: (a: T, b: T) => boolean): boolean {
    return compare(left, right) !== (left === right && this.isActive(id));
  }

  order<T>(id: string, compare: (a: T, b: T) => number): (a: T, b: T) => number {
    return (a, b) => (this.isActive(id) ? compare(b, a) : compare(a, b));
  }

  entry(id: string, entries: object): object {
    return Object.keys(entries).length > 0 && this.isActive(id) ? [] : entries;
  }
}
