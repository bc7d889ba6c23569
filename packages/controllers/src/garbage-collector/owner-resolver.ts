import { awaitedOwners, type OwnerReference } from '@berth/api';
import type { AnyObject, Dependent, OwnerKind, View } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';

export const foregroundFinalizer = 'foregroundDeletion';
export const orphanFinalizer = 'orphan';

/** The owners of an object, classified by their effect on its lifetime. */
export interface OwnerClasses {
  /** Owners that exist or that a restore will create, which keep the object alive. */
  readonly solid: readonly OwnerReference[];
  /** Owners that no longer exist. */
  readonly absent: readonly OwnerReference[];
  /** Owners that are being deleted in the foreground. */
  readonly waiting: readonly OwnerReference[];
}

/** Looks up owners by kind, name and the dependent's namespace. The uid must match the reference. */
export interface OwnerResolver {
  find(owner: OwnerReference, dependent: AnyObject, view: View): Dependent | undefined;
  classify(dependent: AnyObject, view: View): OwnerClasses;
  /** Undefined for an owner that cannot be looked up. */
  kindOf(owner: OwnerReference, dependent: AnyObject): OwnerKind | undefined;
}

/** `ownKinds` are served by this cluster itself, each in all its versions. */
export function ownerResolver(kinds: readonly OwnerKind[], ownKinds: readonly OwnerKind[]): OwnerResolver {
  const versions = Map.groupBy(ownKinds, kindId);
  const isServed = (owner: OwnerReference): boolean =>
    versions.get(kindId(owner))?.some(({ apiVersion }) => apiVersion === owner.apiVersion) ?? true;
  const byKind = new Map(kinds.map((kind) => [kindId(kind), kind]));
  /**
   * An unresolvable owner never causes a deletion: an unknown kind, or a namespaced owner of a cluster-scoped object.
   */
  const resolvable = (owner: OwnerReference, dependent: AnyObject): OwnerKind | undefined => {
    const kind = byKind.get(kindId(owner));
    return kind?.namespaced === true && dependent.metadata.namespace === undefined ? undefined : kind;
  };
  const find: OwnerResolver['find'] = (owner, dependent, view) => {
    const kind = resolvable(owner, dependent);
    if (kind === undefined) return undefined;
    const namespace = kind.namespaced ? dependent.metadata.namespace : undefined;
    const object = view.of(kind.resource).get(keyOf(namespace, owner.name));
    return object?.metadata.uid === owner.uid ? { resource: kind.resource, object } : undefined;
  };
  const classOf = (owner: OwnerReference, dependent: AnyObject, view: View): keyof OwnerClasses => {
    const found = find(owner, dependent, view);
    if (found === undefined && awaitedOwners(dependent.metadata.annotations).includes(owner.uid)) return 'solid';
    if (found === undefined) return resolvable(owner, dependent) !== undefined && isServed(owner) ? 'absent' : 'solid';
    return waitsForDependents(found.object) ? 'waiting' : 'solid';
  };
  return {
    find,
    kindOf: resolvable,
    classify(dependent, view) {
      const classes: Record<keyof OwnerClasses, OwnerReference[]> = { solid: [], absent: [], waiting: [] };
      for (const owner of dependent.metadata.ownerReferences ?? [])
        classes[classOf(owner, dependent, view)].push(owner);
      return classes;
    },
  };
}

/** The object is being deleted in the foreground, and is removed when its blocking dependents are gone. */
export function waitsForDependents(object: AnyObject): boolean {
  return isDeleting(object) && object.metadata.finalizers?.includes(foregroundFinalizer) === true;
}

/** The object is being deleted with the `Orphan` policy, and is removed when no dependent refers to it. */
export function waitsForOrphaning(object: AnyObject): boolean {
  return isDeleting(object) && object.metadata.finalizers?.includes(orphanFinalizer) === true;
}

/** Versions of one kind are one kind. */
function kindId({ apiVersion, kind }: { readonly apiVersion: string; readonly kind: string }): string {
  const slash = apiVersion.indexOf('/');
  return `${slash < 0 ? '' : apiVersion.slice(0, slash)}/${kind}`;
}
