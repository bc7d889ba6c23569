import type { StoredObject } from '../contract/stored-object.ts';

/** Inserting a key moves all later ones. With more keys than this, changes are collected until the order is needed. */
const directKeysMax = 256;
/** More collected changes are merged in one pass. */
const splicesMax = 8;

/** What the sorted keys lack, and what they must no longer contain. */
interface KeyChanges {
  readonly added: Set<string>;
  readonly removed: Set<string>;
}

/** A map of objects that lists them sorted by key. The list is built on demand and cached until the next change. */
export class OrderedObjects {
  readonly #objects = new Map<string, StoredObject>();
  #keys: string[] = [];
  #pending: KeyChanges | undefined;
  #list: readonly StoredObject[] | undefined;

  get size(): number {
    return this.#objects.size;
  }

  get(key: string): StoredObject | undefined {
    return this.#objects.get(key);
  }

  keys(): readonly string[] {
    if (this.#pending === undefined) return this.#keys;
    const { added, removed } = this.#pending;
    // A reader can be terminated at its timeout, so the changes are made in a copy.
    const isFew = added.size + removed.size <= splicesMax;
    const keys = isFew ? [...this.#keys] : [...this.#keys.filter((key) => !removed.has(key)), ...added].sort();
    if (isFew) {
      for (const key of removed) keys.splice(this.#position(key, keys), 1);
      for (const key of added) keys.splice(this.#position(key, keys), 0, key);
    }
    this.#keys = keys;
    this.#pending = undefined;
    return this.#keys;
  }

  set(key: string, object: StoredObject): void {
    const { size } = this.#objects;
    this.#objects.set(key, object);
    this.#list = undefined;
    if (this.#objects.size === size) return;
    const pending = this.#collected();
    if (pending === undefined) this.#keys.splice(this.#position(key), 0, key);
    else if (!pending.removed.delete(key)) pending.added.add(key);
  }

  delete(key: string): void {
    if (!this.#objects.delete(key)) return;
    this.#list = undefined;
    const pending = this.#collected();
    if (pending === undefined) this.#keys.splice(this.#position(key), 1);
    else if (!pending.added.delete(key)) pending.removed.add(key);
  }

  list(): readonly StoredObject[] {
    this.#list ??= Object.freeze(this.keys().map((key) => this.#objects.get(key) as StoredObject));
    return this.#list;
  }

  #collected(): KeyChanges | undefined {
    if (this.#keys.length > directKeysMax) this.#pending ??= { added: new Set(), removed: new Set() };
    return this.#pending;
  }

  /** Where `key` is, or would be. */
  #position(key: string, keys: readonly string[] = this.#keys): number {
    const last = keys.at(-1);
    if (last === undefined || last < key) return keys.length;
    let low = 0;
    let high = keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((keys[middle] as string) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
