import { grownCapacity, grownInts } from '../node/growth.ts';
import { type HeapOrder, IdHeap, IdSet } from '../node/id-heap.ts';
import type { PodId, PodTable } from '../pod/pod-table.ts';
import type { NamespaceId, ShareTable } from '../pod/share-table.ts';

/**
 * Pods waiting for a decision: higher priority first, then the namespace with the lowest weighted share, then the older
 * pod, then the one known first. Each namespace has a heap of pods, and one more heap orders the namespaces.
 */
export class PendingQueue implements HeapOrder {
  length = 0;
  /** Of the namespaces. */
  heapPlaces: Int32Array = new Int32Array(0);
  readonly #pods: PodTable;
  readonly #shares: ShareTable;
  readonly #heaps: IdHeap[] = [];
  readonly #sorted = new IdHeap(this);
  /** The weighted share with which each namespace was sorted. */
  readonly #sortedShares: number[] = [];
  /** A namespace leaves `#sorted` before its pods change, and returns at the next `pop`. */
  readonly #unsorted = new IdSet();
  #epoch = -1;

  constructor(pods: PodTable, shares: ShareTable) {
    this.#pods = pods;
    this.#shares = shares;
  }

  has(pod: PodId): boolean {
    return this.#heaps[this.#pods.namespaceOf(pod)]?.has(pod) === true;
  }

  push(pod: PodId): void {
    const namespace = this.#pods.namespaceOf(pod);
    while (this.#heaps.length <= namespace) this.#addHeap();
    const heap = this.#heaps[namespace] as IdHeap;
    if (heap.has(pod)) return;
    this.#unsort(namespace);
    heap.add(pod);
    this.length += 1;
  }

  /** The next pod to decide on, or -1. */
  pop(): PodId {
    if (this.length === 0) return -1;
    const namespace = this.#nextNamespace();
    const pod = (this.#heaps[namespace] as IdHeap).first;
    this.#take(pod, namespace);
    return pod;
  }

  remove(pod: PodId): void {
    if (this.has(pod)) this.#take(pod, this.#pods.namespaceOf(pod));
  }

  /** Whether the first pod of the left namespace is served before that of the right one. */
  precedes(left: NamespaceId, right: NamespaceId): boolean {
    const { priorities } = this.#pods;
    const one = (this.#heaps[left] as IdHeap).first;
    const other = (this.#heaps[right] as IdHeap).first;
    const share = (this.#sortedShares[left] as number) - (this.#sortedShares[right] as number);
    const isSamePriority = priorities[one] === priorities[other];
    return isSamePriority && share !== 0 ? share < 0 : this.#pods.precedes(one, other);
  }

  #nextNamespace(): NamespaceId {
    const shares = this.#shares;
    // A namespace that waits alone needs no share.
    if (this.#sorted.size === 0 && this.#unsorted.ids.length === 1) return this.#unsorted.ids[0] as number;
    for (const namespace of this.#epoch === shares.epoch ? shares.changed.ids : [...this.#sorted.ids])
      if (namespace < this.#heaps.length) this.#unsort(namespace);
    this.#epoch = shares.epoch;
    shares.changed.clear();
    for (const namespace of this.#unsorted.ids) {
      if ((this.#heaps[namespace] as IdHeap).size === 0) continue;
      this.#sortedShares[namespace] = shares.weightedShareOf(namespace);
      this.#sorted.add(namespace);
    }
    this.#unsorted.clear();
    return this.#sorted.first;
  }

  #take(pod: PodId, namespace: NamespaceId): void {
    this.#unsort(namespace);
    (this.#heaps[namespace] as IdHeap).delete(pod);
    this.length -= 1;
  }

  #unsort(namespace: NamespaceId): void {
    this.#sorted.delete(namespace);
    this.#unsorted.add(namespace);
  }

  #addHeap(): void {
    const count = this.#heaps.push(new IdHeap(this.#pods));
    this.#sortedShares.push(0);
    if (count > this.heapPlaces.length)
      this.heapPlaces = grownInts(this.heapPlaces, grownCapacity(this.heapPlaces.length, count), 0);
  }
}
