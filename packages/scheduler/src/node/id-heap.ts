/** The order of the ids in heaps. Heaps with one order share `heapPlaces`, so an id can be in only one of them. */
export interface HeapOrder {
  readonly heapPlaces: Int32Array;
  precedes(left: number, right: number): boolean;
}

/** A binary heap of small integers, any of which can be removed. The order of its ids must not change. */
export class IdHeap {
  readonly #order: HeapOrder;
  readonly #ids: number[] = [];

  constructor(order: HeapOrder) {
    this.#order = order;
  }

  get size(): number {
    return this.#ids.length;
  }

  /** -1 if the heap is empty. */
  get first(): number {
    return this.#ids.length === 0 ? -1 : (this.#ids[0] as number);
  }

  /** In no particular order. */
  get ids(): readonly number[] {
    return this.#ids;
  }

  has(id: number): boolean {
    const place = this.#order.heapPlaces[id] as number;
    return place < this.#ids.length && this.#ids[place] === id;
  }

  add(id: number): void {
    this.#siftUp(id, this.#ids.push(id) - 1);
  }

  /** Returns whether the heap had the id. */
  delete(id: number): boolean {
    if (!this.has(id)) return false;
    const place = this.#order.heapPlaces[id] as number;
    const last = this.#ids.pop() as number;
    if (last === id) return true;
    // The last id nearly always belongs at the bottom, so this takes half the comparisons of sifting it down.
    this.#siftUp(last, this.#sinkHole(place));
    return true;
  }

  #siftUp(id: number, from: number): void {
    const ids = this.#ids;
    const order = this.#order;
    let place = from;
    while (place > 0) {
      const parent = (place - 1) >> 1;
      const above = ids[parent] as number;
      if (!order.precedes(id, above)) break;
      ids[place] = above;
      order.heapPlaces[above] = place;
      place = parent;
    }
    ids[place] = id;
    order.heapPlaces[id] = place;
  }

  /** Fills a place with its first child, and so on. Returns the place at the bottom that is left. */
  #sinkHole(from: number): number {
    const ids = this.#ids;
    const order = this.#order;
    let place = from;
    for (let child = place * 2 + 1; child < ids.length; child = place * 2 + 1) {
      if (child + 1 < ids.length && order.precedes(ids[child + 1] as number, ids[child] as number)) child += 1;
      const below = ids[child] as number;
      ids[place] = below;
      order.heapPlaces[below] = place;
      place = child;
    }
    return place;
  }
}

/** A set of small integers that is cheaper to add to than a `Set`. */
export class IdSet {
  /** In the order in which they were added. */
  readonly ids: number[] = [];
  readonly #isMember: boolean[] = [];

  add(id: number): void {
    while (this.#isMember.length <= id) this.#isMember.push(false);
    if (this.#isMember[id] === true) return;
    this.#isMember[id] = true;
    this.ids.push(id);
  }

  clear(): void {
    for (let id = this.ids.pop(); id !== undefined; id = this.ids.pop()) this.#isMember[id] = false;
  }
}
