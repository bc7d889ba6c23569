import { completed, PersistentMap, type Resumable } from '@berth/api';

type Entries<V> = Iterable<readonly [string, V]>;

/** The immutable union of several maps that agree on the value of each key. A key stays while one of them has it. */
export class CountedMap<V> {
  readonly values: PersistentMap<V>;
  readonly #counts: PersistentMap<number>;

  constructor(values: PersistentMap<V> = new PersistentMap(), counts: PersistentMap<number> = new PersistentMap()) {
    this.values = values;
    this.#counts = counts;
  }

  replacing(removed: readonly Entries<V>[], added: readonly Entries<V>[]): CountedMap<V> {
    return completed(this.replacingResumably(removed, added));
  }

  *replacingResumably(removed: readonly Entries<V>[], added: readonly Entries<V>[]): Resumable<CountedMap<V>> {
    const [values, counts] = [new Map<string, V | undefined>(), new Map<string, number | undefined>()];
    const count = (key: string, change: number): number => {
      const sum = ((counts.has(key) ? counts : this.#counts).get(key) ?? 0) + change;
      counts.set(key, sum || undefined);
      return sum;
    };
    for (const entries of removed) {
      for (const [key] of entries) if (count(key, -1) === 0) values.set(key, undefined);
      yield;
    }
    for (const entries of added) {
      for (const [key, value] of entries) {
        count(key, 1);
        values.set(key, value);
      }
      yield;
    }
    return new CountedMap(yield* this.values.withResumably(values), yield* this.#counts.withResumably(counts));
  }
}
