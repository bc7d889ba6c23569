import { appliedSizes, type Pod, type PodSizes, podSizes, sameSizes, withSizes } from '@berth/api';
import type { ResizeRejection } from '../pod-model/resize-admission.ts';

/** Checks whether a resize fits on the node. Returns undefined if it does. */
export type AdmitResize = (wanted: Pod, granted: PodSizes) => ResizeRejection | undefined;

/** The resources allocated to a pod. They change only when the node admits a resize. */
export class PodSizing {
  readonly #admit: AdmitResize;
  #granted: PodSizes | undefined;
  #rejection: ResizeRejection | undefined;

  constructor(admit: AdmitResize) {
    this.#admit = admit;
  }

  /** Why the requested resize was not admitted. */
  get rejection(): ResizeRejection | undefined {
    return this.#rejection;
  }

  /** Returns the pod with the resources that are allocated to it now. */
  fit(requested: Pod): Pod {
    const wanted = podSizes(requested.spec);
    // After an agent restart, the allocated resources come from the pod status.
    this.#granted ??= appliedSizes(requested);
    this.#rejection = sameSizes(wanted, this.#granted) ? undefined : this.#admit(requested, this.#granted);
    if (this.#rejection !== undefined) return { ...requested, spec: withSizes(requested.spec, this.#granted) };
    this.#granted = wanted;
    return requested;
  }
}
