import { createHash } from 'node:crypto';
import { type Container, parseImage, withDigest } from '@berth/api';
import type { ObservedMember } from './observed-container.ts';

/**
 * Hash of what may change in a container of an existing pod. The image only: everything else of a pod's specification is
 * immutable, and a hash over more would restart containers whenever a newer server fills in a new default.
 */
export function configHash({ name, image }: Pick<Container, 'name' | 'image'>): string {
  return createHash('sha256')
    .update(JSON.stringify([name, image ?? '']))
    .digest('hex')
    .slice(0, 16);
}

/** Whether a container can stay. Adding the digest that it runs already to its image reference changes nothing. */
export function matchesSpec(
  { identity, image, imageDigest, imageId }: ObservedMember,
  spec: Pick<Container, 'name' | 'image'>,
): boolean {
  if (identity.hash === configHash(spec)) return true;
  // In the containerd image store, the ID is the digest, also if this node has no record of the pull.
  const { digest: running = imageId } = parseImage(imageDigest ?? '');
  const { image: wanted = '' } = spec;
  return withDigest(wanted, undefined) === image && parseImage(wanted).digest === running;
}
