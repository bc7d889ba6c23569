import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import { shortImageName } from './namespace-images.ts';

/**
 * On the pod template of a stack: the images that the deploy found, separated by commas. An image from a registry is
 * listed as `NAME@DIGEST`. Any other entry is an image ID, which only makes the template change.
 */
export const imageIdAnnotation = 'berth.dev/image-id';

/** The digests that a deploy found for a container's image. One image can have several. */
export function deployedDigests(metadata: ObjectMeta | undefined, image: string): readonly string[] {
  return (metadata?.annotations?.[imageIdAnnotation] ?? '')
    .split(',')
    .flatMap((entry) => (entry.startsWith(`${image}@`) ? entry.slice(image.length + 1) : []))
    .filter((digest) => /^sha256:[0-9a-f]{64}$/.test(digest));
}

/** Whether Docker takes two names for the same, as it does `app` and `docker.io/library/app:latest`. */
export function isSameImage(one: string, other: string): boolean {
  const normalized = (name: string): string => shortImageName(name).replace(/^library\/(?=[^/]+$)/, '');
  return normalized(one) === normalized(other);
}
