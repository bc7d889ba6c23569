import { isSameRepository, parseImage } from './image-reference.ts';

/**
 * `registry`: the engine has pulled or pushed the image. `local`: it was built or loaded. `unknown`: it may be either,
 * because the containerd image store lists the ID of every image as its digest.
 */
export type ImageOrigin = 'registry' | 'local' | 'unknown';

interface EngineImage {
  readonly id: string;
  /** Its tags and digests, as the engine lists them. */
  readonly names: readonly string[];
}

/**
 * Where an image came from, with either of Docker's image stores. With a `reference`, only the digests of its repository
 * count, because another registry's image may have been given that name.
 */
export function imageOrigin({ id, names }: EngineImage, reference?: string): ImageOrigin {
  const own = names.filter((name) => reference === undefined || isSameRepository(name, reference));
  const digests = digestsOf(own);
  if (digests.length === 0) return 'local';
  return digests.includes(id) ? 'unknown' : 'registry';
}

/** The distinct digests among an image's names. They identify the image, but prove nothing about its origin. */
export function digestsOf(names: readonly string[]): readonly string[] {
  return [...new Set(names.flatMap((name) => parseImage(name).digest ?? []))];
}
