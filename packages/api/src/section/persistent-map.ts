import { completed, type Resumable } from '../resumable-work.ts';
import { MapView } from './map-view.ts';

type Leaf<V> = ReadonlyMap<string, V>;
type Branch<V> = readonly (Leaf<V> | undefined)[];

/** The tree has two levels of this width. Keys with equal hashes only make their leaf slower to copy. */
const width = 64;
const changesPerYield = 8;

/** FNV-1a. */
export function bucketOf(key: string, count: number): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at += 1) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return ((hash ^ (hash >>> 16)) >>> 0) % count;
}

/**
 * An immutable map whose versions share their unchanged parts, so that making and comparing them costs time in
 * proportion to the differences. The order of iteration depends only on the keys.
 */
export class PersistentMap<V> extends MapView<V> implements ReadonlyMap<string, V> {
  readonly size: number;
  readonly #branches: readonly (Branch<V> | undefined)[];

  constructor(branches: readonly (Branch<V> | undefined)[] = [], size = 0) {
    super();
    this.#branches = branches;
    this.size = size;
  }

  static from<V>(source: PersistentMap<V> | Readonly<Record<string, V>>): PersistentMap<V> {
    return source instanceof PersistentMap ? source : new PersistentMap<V>().with(Object.entries(source));
  }

  get(key: string): V | undefined {
    return this.#leafAt(bucketOf(key, width * width))?.get(key);
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  /** The value undefined deletes a key. Returns this map if no value differs. */
  with(changes: Iterable<readonly [string, V | undefined]>): PersistentMap<V> {
    return completed(this.withResumably(changes));
  }

  *withResumably(changes: Iterable<readonly [string, V | undefined]>): Resumable<PersistentMap<V>> {
    const leaves = new Map<number, Map<string, V>>();
    let count = 0;
    for (const [key, value] of changes) {
      if (++count % changesPerYield === 0) yield;
      const at = bucketOf(key, width * width);
      if ((leaves.get(at) ?? this.#leafAt(at))?.get(key) === value) continue;
      const leaf = leaves.get(at) ?? new Map(this.#leafAt(at));
      leaves.set(at, leaf);
      if (value === undefined) leaf.delete(key);
      else leaf.set(key, value);
    }
    if (leaves.size === 0) return this;
    const branches = [...this.#branches];
    let { size } = this;
    for (const [at, leaf] of leaves) {
      if (++count % changesPerYield === 0) yield;
      const branch = [...(branches[Math.floor(at / width)] ?? [])];
      size += leaf.size - (branch[at % width]?.size ?? 0);
      branch[at % width] = leaf.size > 1 ? new Map([...leaf].sort((a, b) => (a[0] < b[0] ? -1 : 1))) : leaf;
      branches[Math.floor(at / width)] = branch;
    }
    return new PersistentMap(branches, size);
  }

  /** The keys that only one of the maps has, or whose values are not identical. */
  changedKeys(other: PersistentMap<V> = new PersistentMap()): string[] {
    const keys: string[] = [];
    for (let top = 0; top < width; top += 1) {
      if (this.#branches[top] === other.#branches[top]) continue;
      for (let at = top * width; at < (top + 1) * width; at += 1) {
        const own = this.#leafAt(at);
        const theirs = other.#leafAt(at);
        if (own === theirs) continue;
        for (const [key, value] of own ?? []) if (theirs?.get(key) !== value) keys.push(key);
        for (const key of theirs?.keys() ?? []) if (own?.has(key) !== true) keys.push(key);
      }
    }
    return keys;
  }

  *entries(): MapIterator<[string, V]> {
    for (const branch of this.#branches) for (const leaf of branch ?? []) if (leaf !== undefined) yield* leaf;
  }

  #leafAt(at: number): Leaf<V> | undefined {
    return this.#branches[Math.floor(at / width)]?.[at % width];
  }
}
