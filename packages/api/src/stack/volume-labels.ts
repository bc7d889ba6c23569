// A volume of a stack is shown with the name that its Compose file gives it.

import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import { anonymousVolumeAnnotation, volumeNameAnnotation } from './docker-containers.ts';
import { stackLabel } from './stack-names.ts';

/** On a stack's claim: its name in the Compose file, unless its other annotations give that name. */
export const composeVolumeAnnotation = 'berth.dev/compose-volume';

/**
 * `db_data`, `./data/chat` or `SERVICE:/path`, and otherwise the stored name. A copy of a claim has the annotations of
 * the original but belongs to no stack, so it has only its stored name.
 */
export function volumeLabelOf(claim: PersistentVolumeClaim): string {
  const { annotations = {}, labels, name = '' } = claim.metadata;
  const stack = labels?.[stackLabel];
  if (stack === undefined) return name;
  const dockerName = annotations[volumeNameAnnotation];
  const key = dockerName?.startsWith(`${stack}_`) ? dockerName.slice(stack.length + 1) : dockerName;
  return annotations[composeVolumeAnnotation] || annotations[anonymousVolumeAnnotation] || key || name;
}

/** `./data` for the path `data` within a project. Paths that begin with `/`, `..` or `~` stay as they are. */
export function pathLabel(path: string): string {
  return /^(?:\/|(?:\.\.?|~)(?:\/|$))/.test(path) ? path : `./${path}`;
}
