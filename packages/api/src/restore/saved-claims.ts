import type { PersistentVolumeClaim } from '../core/v1/persistent-volume-claim.ts';
import type { ApiObject } from '../kind/api-object.ts';

/** The claims among the objects of a backup. */
export function savedClaims({ objects }: { readonly objects: readonly ApiObject[] }): readonly PersistentVolumeClaim[] {
  return objects.filter(
    (each): each is PersistentVolumeClaim => each.apiVersion === 'v1' && each.kind === 'PersistentVolumeClaim',
  );
}
