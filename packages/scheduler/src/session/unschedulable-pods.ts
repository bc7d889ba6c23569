import { IdHeap } from '../node/id-heap.ts';
import type { PodId, PodTable } from '../pod/pod-table.ts';
import type { ParkedPods, PodClass } from '../ranking/pod-class.ts';

/**
 * The currently unschedulable (parked) pods, with the class in which each was rejected. A pod's class may have changed
 * since.
 */
export class UnschedulablePods {
  readonly classes: Set<PodClass> = new Set();
  readonly #pods: PodTable;
  readonly #classOf = new Map<PodId, PodClass>();

  constructor(pods: PodTable) {
    this.#pods = pods;
  }

  get size(): number {
    return this.#classOf.size;
  }

  classOf(pod: PodId): PodClass | undefined {
    return this.#classOf.get(pod);
  }

  add(pod: PodId, podClass: PodClass, among: keyof ParkedPods): void {
    const namespace = this.#pods.namespaceOf(pod);
    const parked = podClass.parked.get(namespace) ?? {
      rejected: new IdHeap(this.#pods),
      nominated: new IdHeap(this.#pods),
      pinned: new Set<PodId>(),
    };
    podClass.parked.set(namespace, parked);
    parked[among].add(pod);
    this.#classOf.set(pod, podClass);
    this.classes.add(podClass);
  }

  remove(pod: PodId): void {
    const podClass = this.#classOf.get(pod);
    if (podClass === undefined) return;
    this.#classOf.delete(pod);
    const namespace = this.#pods.namespaceOf(pod);
    const { nominated, pinned, rejected } = podClass.parked.get(namespace) as ParkedPods;
    rejected.delete(pod);
    nominated.delete(pod);
    pinned.delete(pod);
    if (rejected.size + nominated.size + pinned.size === 0) podClass.parked.delete(namespace);
    if (!podClass.hasParked) this.classes.delete(podClass);
  }
}
