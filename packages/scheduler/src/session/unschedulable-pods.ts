import type { PodId } from '../pod/pod-table.ts';
import type { PodClass } from '../ranking/pod-class.ts';

/**
 * The currently unschedulable (parked) pods, with the class in which each was rejected. A pod's class may have changed
 * since.
 */
export class UnschedulablePods {
  readonly classes: Set<PodClass> = new Set();
  readonly #classOf = new Map<PodId, PodClass>();

  get size(): number {
    return this.#classOf.size;
  }

  classOf(pod: PodId): PodClass | undefined {
    return this.#classOf.get(pod);
  }

  add(pod: PodId, podClass: PodClass, among: 'parked' | 'nominated' | 'parkedPinned'): void {
    this.#classOf.set(pod, podClass);
    podClass[among].add(pod);
    this.classes.add(podClass);
  }

  remove(pod: PodId): void {
    const podClass = this.#classOf.get(pod);
    if (podClass === undefined) return;
    this.#classOf.delete(pod);
    podClass.parked.delete(pod);
    podClass.nominated.delete(pod);
    podClass.parkedPinned.delete(pod);
    if (!podClass.hasParked) this.classes.delete(podClass);
  }
}
