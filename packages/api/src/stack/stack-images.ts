import { isPinnedImage, parseImage, withDigest } from '../core/v1/image-reference.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';

/**
 * On the pod template of a stack: the images that the deploy found, separated by commas. An image from a registry is
 * listed as `NAME@DIGEST`. Any other entry is an image ID, which only makes the template change.
 */
export const imageIdAnnotation = 'berth.dev/image-id';

/**
 * The digests that a deploy found for a container's image. One image can have several. A pinned image has none, although
 * 0.5.0 recorded them.
 */
export function deployedDigests(metadata: ObjectMeta | undefined, image: string): readonly string[] {
  if (isPinnedImage(image)) return [];
  return (metadata?.annotations?.[imageIdAnnotation] ?? '')
    .split(',')
    .flatMap((entry) => (withDigest(entry, undefined) === image ? (parseImage(entry).digest ?? []) : []))
    .filter((digest) => /^sha256:[0-9a-f]{64}$/.test(digest));
}
