import { type Pod, type PodSizes, podSizes, sameSizes, sizesInForce, withSizes } from '@berth/api';
import type { ResizeRefusal } from './resize-room.ts';

/** Checks whether a resize fits on the node. Returns undefined if it does. */
export type AskRoom = (wanted: Pod, granted: PodSizes) => ResizeRefusal | undefined;

/** The resources allocated to a pod. They change only when the node admits a resize. */
export class PodSizing {
  readonly #ask: AskRoom;
  #granted: PodSizes | undefined;
  #refusal: ResizeRefusal | undefined;

  constructor(ask: AskRoom) {
    this.#ask = ask;
  }

  /** Why the requested resize was not admitted. */
  get refusal(): ResizeRefusal | undefined {
    return this.#refusal;
  }

  /** Returns the pod with the resources that are allocated to it now. */
  fit(asked: Pod): Pod {
    const wanted = podSizes(asked.spec);
    // After an agent restart, the allocated resources come from the pod status.
    this.#granted ??= sizesInForce(asked);
    this.#refusal = sameSizes(wanted, this.#granted) ? undefined : this.#ask(asked, this.#granted);
    if (this.#refusal !== undefined) return { ...asked, spec: withSizes(asked.spec, this.#granted) };
    this.#granted = wanted;
    return asked;
  }
}
