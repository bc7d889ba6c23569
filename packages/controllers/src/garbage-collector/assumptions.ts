import type { OwnerReference } from '@berth/api';
import type { AnyObject, Dependent, NoBlockingDependents, OwnerIsGone } from '../controller.ts';
import { type OwnerResolver, waitsForDependents } from './owner-resolver.ts';

export function ownersAreGone(
  over: readonly OwnerReference[],
  { resource: dependent, object }: Dependent,
  owners: OwnerResolver,
): readonly OwnerIsGone[] {
  const { namespace } = object.metadata;
  return over.flatMap((owner): readonly OwnerIsGone[] => {
    const kind = owners.kindOf(owner, object);
    if (kind === undefined) return [];
    const { name, uid } = owner;
    const place = kind.namespaced && namespace !== undefined ? { namespace, name } : { name };
    return [{ kind: 'ownerIsOver', dependent, resource: kind.resource, place, uid }];
  });
}

/** `found` is the object that currently has the owner's name. */
export function isOwnerGone({ uid }: OwnerIsGone, found: AnyObject | undefined): boolean {
  return found?.metadata.uid !== uid || waitsForDependents(found);
}

/** Whether the owner has to wait for this object. */
export function blocksOwnerDeletion({ owner, propagation }: NoBlockingDependents, { metadata }: AnyObject): boolean {
  return (metadata.ownerReferences ?? []).some(
    ({ blockOwnerDeletion, uid }) =>
      uid === owner.object.metadata.uid && (propagation === 'Orphan' || blockOwnerDeletion === true),
  );
}
