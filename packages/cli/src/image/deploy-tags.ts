// The tags with which a deploy names images in this machine's engine. A label would change the ID of every built image.

import { formatImage, imageNamespace, imageTag, namespaceImage, parseImage } from '@berth/api';
import type { BuildPlan } from '@berth/compose';
import { type LocalImage, shortId } from './local-images.ts';

/**
 * `built`: a deploy has built the image. `sent`: a deploy has sent the user's image to the nodes. `replaced`: a deploy
 * has run its own build in place of the user's image.
 */
export type Role = 'built' | 'sent' | 'replaced';

function tagOf({ id }: LocalImage, role: Role): string {
  return role === 'built' ? shortId(id) : `${role}-${shortId(id)}`;
}

/** Content-addressed, so that pods are replaced only when the image changes. */
export function deployTag(namespace: string, plan: BuildPlan, image: LocalImage, role: Role): string {
  return namespaceImage(
    namespace,
    formatImage({ ...parseImage(plan.storedAs ?? plan.image), tag: tagOf(image, role) }),
  );
}

/** Whether a deploy to any namespace has given the image this role. */
export function hasDeployTag(image: LocalImage, role: Role): boolean {
  return (image.tags ?? []).some((tag) => imageNamespace(tag) !== undefined && imageTag(tag) === tagOf(image, role));
}
