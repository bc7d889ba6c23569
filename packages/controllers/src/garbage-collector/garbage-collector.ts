import type { Pod, Stored } from '@berth/api';
import {
  type AnyObject,
  type Controller,
  type Dependent,
  everyKind,
  type NoBlockingDependents,
  type OwnerKind,
  type Plan,
  type ReconcileKey,
  type View,
  type Write,
} from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { postponeDeletion, terminationPollMs } from '../order/termination-order.ts';
import { isDeleting, withFinalizers, withOwners, withoutOwners } from '../ownership.ts';
import { blocksOwnerDeletion, ownersAreGone } from './assumptions.ts';
import {
  foregroundFinalizer,
  type OwnerClasses,
  type OwnerResolver,
  orphanFinalizer,
  ownerResolver,
  waitsForDependents,
  waitsForOrphaning,
} from './owner-resolver.ts';

/** Dependents changed in one plan. */
const batch = 500;

/**
 * Deletes objects whose owners no longer exist. Implements the `Background`, `Foreground` and `Orphan` propagation
 * policies.
 */
export const garbageCollector: Controller = {
  name: 'garbage-collector',
  seesExtensions: true,
  watches: [
    {
      resource: everyKind,
      keys: (object, view, resource, other) =>
        other !== undefined && hasSameOwnership(object, other)
          ? []
          : affectedKeys({ resource, object }, view, ownersIn(view)),
    },
  ],
  reconcile(view, key, now): Plan {
    const item = itemOf(key, view);
    if (item === undefined) return { writes: [] };
    const plan = collect(item, view, ownersIn(view));
    const deletesPod = item.resource === 'pods' && plan.writes.at(-1)?.kind === 'delete';
    const instead = deletesPod ? postponeDeletion(item.object as Stored<Pod>, view, now) : undefined;
    return instead === undefined ? plan : { ...plan, writes: instead, requeueAfterMs: terminationPollMs };
  },
};

const resolvers = new WeakMap<readonly OwnerKind[], OwnerResolver>();

/** Cached until the set of kinds changes. */
function ownersIn(view: View): OwnerResolver {
  const kinds = view.ownerKinds?.() ?? view.kinds();
  const owners = resolvers.get(kinds) ?? ownerResolver(kinds, view.kinds());
  resolvers.set(kinds, owners);
  return owners;
}

/** Keys of this loop name the kind too. */
function keyOfItem({ resource, object }: Dependent): ReconcileKey {
  return `${resource} ${objectKey(object)}`;
}

function itemOf(key: ReconcileKey, view: View): Dependent | undefined {
  const space = key.indexOf(' ');
  const resource = key.slice(0, space);
  const object = view.of(resource).get(key.slice(space + 1));
  return object === undefined ? undefined : { resource, object };
}

/**
 * The keys that a change affects. Usually none: an object has no keys if all its owners exist and it is not being
 * deleted.
 */
function affectedKeys(item: Dependent, view: View, owners: OwnerResolver): readonly ReconcileKey[] {
  const { resource, object } = item;
  const isPresent = view.of(resource).get(objectKey(object))?.metadata.uid === object.metadata.uid;
  if (isPresent && object.metadata.ownerReferences === undefined && !hasGcFinalizer(object)) return [];
  const { absent, waiting } = owners.classify(object, view);
  const self =
    isPresent && (absent.length > 0 || waiting.length > 0 || hasGcFinalizer(object)) ? [keyOfItem(item)] : [];
  const below = !isPresent || hasGcFinalizer(object) ? view.dependents(object.metadata.uid).map(keyOfItem) : [];
  const above = (object.metadata.ownerReferences ?? [])
    .map((owner) => owners.find(owner, object, view))
    .filter((owner) => owner !== undefined && hasGcFinalizer(owner.object))
    .map((owner) => keyOfItem(owner as Dependent));
  return [...self, ...below, ...above];
}

/** The object is being deleted and has a finalizer of the garbage collector. */
function hasGcFinalizer(object: AnyObject): boolean {
  return waitsForDependents(object) || waitsForOrphaning(object);
}

function collect(item: Dependent, view: View, owners: OwnerResolver): Plan {
  if (waitsForOrphaning(item.object)) return orphan(item, view);
  if (waitsForDependents(item.object)) return awaitDependents(item, view);
  if (isDeleting(item.object)) return { writes: [] };
  const classes = owners.classify(item.object, view);
  const gone = [...classes.absent, ...classes.waiting];
  if (gone.length === 0) return { writes: [] };
  return { writes: collectionWrites(item, view, classes), assumptions: ownersAreGone(gone, item, owners) };
}

/** An object with at least one existing owner is kept, and its references to the other owners are removed. */
function collectionWrites(item: Dependent, view: View, { solid, absent, waiting }: OwnerClasses): readonly Write[] {
  if (solid.length > 0) {
    const gone = new Set([...absent, ...waiting].map(({ uid }) => uid));
    return [update(item, withoutOwners(item.object, gone))];
  }
  const below = view.dependents(item.object.metadata.uid);
  if (waiting.length === 0 || below.length === 0) return [deletion(item, policyOf(item.object))];
  // An ownership cycle: a dependent is waiting for its own dependents. The first one reconciled stops blocking its
  // owners.
  const isCycle = below.some(({ object }) => waitsForDependents(object));
  return [
    ...(isCycle && blocks(item.object) ? [update(item, unblocking(item.object))] : []),
    deletion(item, 'Foreground'),
  ];
}

/** The dependents are deleted under their own keys. The finalizer is removed when the last blocking one is gone. */
function awaitDependents(item: Dependent, view: View): Plan {
  const assumption: NoBlockingDependents = { kind: 'noBlockingDependents', owner: item, propagation: 'Foreground' };
  if (view.dependents(item.object.metadata.uid).some(({ object }) => blocksOwnerDeletion(assumption, object)))
    return { writes: [] };
  return { writes: [update(item, withoutFinalizer(item.object, foregroundFinalizer))], assumptions: [assumption] };
}

/**
 * The finalizer is removed in a separate plan. Otherwise a dependent whose update conflicts would be deleted with the
 * owner.
 */
function orphan(item: Dependent, view: View): Plan {
  const { uid } = item.object.metadata;
  const freed = view
    .dependents(uid)
    .slice(0, batch)
    .map((dependent) => update(dependent, withoutOwners(dependent.object, new Set([uid]))));
  if (freed.length > 0) return { writes: freed, orphaning: item.object };
  return {
    writes: [update(item, withoutFinalizer(item.object, orphanFinalizer))],
    assumptions: [{ kind: 'noBlockingDependents', owner: item, propagation: 'Orphan' }],
  };
}

/** Uses the propagation policy that an existing finalizer requests. */
function policyOf({ metadata }: AnyObject): 'Orphan' | 'Foreground' | 'Background' {
  if (metadata.finalizers?.includes(orphanFinalizer)) return 'Orphan';
  return metadata.finalizers?.includes(foregroundFinalizer) ? 'Foreground' : 'Background';
}

function blocks({ metadata }: AnyObject): boolean {
  return metadata.ownerReferences?.some(({ blockOwnerDeletion }) => blockOwnerDeletion === true) === true;
}

function unblocking(object: AnyObject): AnyObject {
  const owners = object.metadata.ownerReferences ?? [];
  return withOwners(
    object,
    owners.map((owner) => ({ ...owner, blockOwnerDeletion: false })),
  );
}

function withoutFinalizer(object: AnyObject, finalizer: string): AnyObject {
  return withFinalizers(
    object,
    (object.metadata.finalizers ?? []).filter((other) => other !== finalizer),
  );
}

/** Most updates change only a status, and share these fields with the previous state. */
function hasSameOwnership({ metadata: one }: AnyObject, { metadata: other }: AnyObject): boolean {
  if (one.uid !== other.uid || one.finalizers !== undefined || other.finalizers !== undefined) return false;
  return one.ownerReferences === other.ownerReferences && one.annotations === other.annotations;
}

function update({ resource }: Dependent, object: AnyObject): Write {
  return { kind: 'update', resource, object };
}

function deletion({ resource, object }: Dependent, propagation: 'Orphan' | 'Foreground' | 'Background'): Write {
  const { uid, resourceVersion } = object.metadata;
  return { kind: 'delete', resource, key: objectKey(object), uid, resourceVersion, propagation };
}
