import { MapView } from './map-view.ts';

/**
 * An immutable view of named maps that have no key in common. Many views can share a large part, and two views are
 * compared part by part, so that neither costs time in proportion to its entries.
 */
export class MergedMap<V> extends MapView<V> implements ReadonlyMap<string, V> {
  /** A key must always be in the part of the same name. */
  readonly parts: ReadonlyMap<string, ReadonlyMap<string, V>>;

  constructor(parts: ReadonlyMap<string, ReadonlyMap<string, V>>) {
    super();
    this.parts = parts;
  }

  get size(): number {
    return this.parts.values().reduce((sum, { size }) => sum + size, 0);
  }

  get(key: string): V | undefined {
    return this.parts
      .values()
      .find((part) => part.has(key))
      ?.get(key);
  }

  has(key: string): boolean {
    return this.parts.values().some((part) => part.has(key));
  }

  *entries(): MapIterator<[string, V]> {
    for (const part of this.parts.values()) yield* part;
  }
}
