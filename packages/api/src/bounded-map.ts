/** An LRU map whose entries weigh at most `sizeMax` together. By default, each weighs 1. */
export class BoundedMap<K, V> {
  readonly #entries = new Map<K, V>();
  readonly #sizeMax: number;
  readonly #weightOf: (key: K, value: V) => number;
  #weight = 0;

  constructor(sizeMax: number, weightOf: (key: K, value: V) => number = () => 1) {
    this.#weightOf = weightOf;
    this.#sizeMax = sizeMax;
  }

  get size(): number {
    return this.#entries.size;
  }

  has(key: K): boolean {
    return this.#entries.has(key);
  }

  get(key: K): V | undefined {
    const value = this.#entries.get(key);
    if (value === undefined) return undefined;
    this.#entries.delete(key);
    this.#entries.set(key, value);
    return value;
  }

  set(key: K, value: V): void {
    this.delete(key);
    this.#entries.set(key, value);
    this.#weight += this.#weightOf(key, value);
    while (this.#weight > this.#sizeMax && this.size > 0) this.delete(this.#entries.keys().next().value as K);
  }

  delete(key: K): void {
    if (this.has(key)) this.#weight -= this.#weightOf(key, this.#entries.get(key) as V);
    this.#entries.delete(key);
  }
}
