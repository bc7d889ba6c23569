import { BoundedMap } from '@berth/api';
import type { Clock } from '@berth/world';
import type { ImageRecord } from '../engine/engine.ts';
import type { ImageOwner } from './image-ownership.ts';

/** Longer than a build and its upload. After this time, the registry has to be asked again. */
const proofMs = 3_600_000;
/** Beyond these, the oldest are forgotten, and the command asks again or sends their layers. */
const limits = { namespaces: 1_024, imagesEach: 64 };

interface Proof {
  /** Undefined if the registry has refused. */
  readonly image: Promise<ImageRecord | undefined>;
  readonly endMs: number;
}

/** The images that a registry has lately let each namespace read. Its uploads may leave out their layers. */
export class ProvenBases {
  readonly #clock: Clock;
  readonly #proofs = new BoundedMap<string, readonly Proof[]>(limits.namespaces);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `pull` must succeed only if the registry has served the image to this namespace. */
  add(owner: ImageOwner, pull: Promise<ImageRecord | undefined>): void {
    const proof = { image: pull.catch(() => undefined), endMs: this.#clock.monotonicMs() + proofMs };
    this.#proofs.set(keyOf(owner), [...this.#current(owner), proof].slice(-limits.imagesEach));
  }

  /** It waits for the running pulls of the namespace, so that an upload need not. */
  async of(owner: ImageOwner): Promise<readonly ImageRecord[]> {
    const images = await Promise.all(this.#current(owner).map(({ image }) => image));
    return images.filter((image) => image !== undefined);
  }

  #current(owner: ImageOwner): readonly Proof[] {
    return (this.#proofs.get(keyOf(owner)) ?? []).filter(({ endMs }) => endMs > this.#clock.monotonicMs());
  }
}

function keyOf({ namespace, uid }: ImageOwner): string {
  return `${namespace} ${uid}`;
}
