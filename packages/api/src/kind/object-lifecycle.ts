import type { ObjectMeta, OwnerReference } from '../meta/v1/object-meta.ts';
import type { Draft } from '../schema/message.ts';
import type { ApiObject } from './api-object.ts';
import type { Kind } from './kind.ts';

/** Applies defaults in place: first those of the schema, then those of the kind. */
export function applyObjectDefaults<T extends ApiObject>(kind: Kind<T>, object: Draft<T>): void {
  kind.form.applyDefaults(object);
  kind.fill?.(object);
}

/**
 * Prepares a defaulted object for creation by clearing server-owned fields. The caller sets the name, uid and
 * creationTimestamp.
 */
export function prepareForCreate<T extends ApiObject>(kind: Kind<T>, object: Draft<T>): void {
  const metadata = metadataOf(object);
  delete metadata.deletionTimestamp;
  delete metadata.deletionGracePeriodSeconds;
  delete metadata.selfLink;
  dropRepeatedOwners(metadata);

  if (kind.specChanged !== undefined) metadata.generation = 1;
  // Velero restores objects without their status, which would repeat the operation.
  if (kind.runsOnce) metadata.labels = { 'velero.io/exclude-from-backup': 'true', ...metadata.labels };
  kind.prepareForCreate?.(object);
}

/**
 * Prepares a defaulted object to replace `old`: keeps server-owned fields and the status, and updates the generation.
 */
export function prepareForUpdate<T extends ApiObject>(kind: Kind<T>, object: Draft<T>, old: T): void {
  const metadata = metadataOf(object);
  const before = old.metadata;
  for (const name of ['uid', 'deletionTimestamp', 'deletionGracePeriodSeconds'] as const)
    setField(metadata, name, metadata[name] ?? before[name]);
  // The client's value is ignored.
  setField(metadata, 'creationTimestamp', before.creationTimestamp);
  setField(metadata, 'generation', before.generation);
  dropUndefined(metadata);
  dropRepeatedOwners(metadata);
  if (kind.hasStatus) takeStatus(object, old);
  kind.prepareForUpdate?.(object, old);
  const differsFrom = (other: T): boolean => kind.specChanged?.(object as T, other) === true;
  if (differsFrom(old) && differsFrom(withCurrentDefaults(kind, old)))
    metadata.generation = (before.generation ?? 0) + 1;
}

/**
 * A stored object as this version would have stored it. An earlier version may have known fewer defaults, and an update
 * that only gains those changes nothing. Custom resources get their defaults when they are read.
 */
export function withCurrentDefaults<T extends ApiObject>(kind: Kind<T>, stored: T): T {
  if (kind.isCustom === true) return stored;
  const copy = kind.form.decode(stored).value as Draft<T>;
  applyObjectDefaults(kind, copy);
  return copy as T;
}

/**
 * What a write to `/status` stores: `old` with the status of `next`. With `labelsAndAnnotations: 'taken'`, labels and
 * annotations also come from `next`, as in Kubernetes' HTTP API.
 */
export function withStatus<T extends ApiObject>(
  old: T,
  next: T,
  { labelsAndAnnotations }: { readonly labelsAndAnnotations: 'taken' | 'kept' },
): Draft<T> {
  const object = { ...old, metadata: { ...old.metadata } } as Draft<T>;
  if (labelsAndAnnotations === 'taken') {
    const metadata = metadataOf(object);
    setField(metadata, 'labels', next.metadata.labels);
    setField(metadata, 'annotations', next.metadata.annotations);
    dropUndefined(metadata);
  }
  takeStatus(object, next);
  return object;
}

type LooseMeta = { -readonly [K in keyof ObjectMeta]: ObjectMeta[K] | undefined };

function metadataOf(object: object): LooseMeta {
  return (object as { metadata: LooseMeta }).metadata;
}

function dropRepeatedOwners(metadata: LooseMeta): void {
  const { ownerReferences: owners = [] } = metadata;
  if (owners.length < 2) return;
  const keyOf = ({ uid, apiVersion, kind, name, controller, blockOwnerDeletion }: OwnerReference): string =>
    JSON.stringify([uid, apiVersion, kind, name, controller, blockOwnerDeletion]);
  metadata.ownerReferences = [...new Map(owners.map((owner) => [keyOf(owner), owner])).values()];
}

function takeStatus(object: object, source: object): void {
  const target = object as { status?: unknown };
  const status = (source as { readonly status?: unknown }).status;
  if (status === undefined) delete target.status;
  else target.status = status;
}

/** Adds no undefined field, because deleting it again turns the object into a slow hash table. */
function setField<Name extends keyof LooseMeta>(metadata: LooseMeta, name: Name, value: LooseMeta[Name]): void {
  if (metadata[name] !== value) metadata[name] = value;
}

function dropUndefined(fields: object): void {
  const record = fields as Record<string, unknown>;
  for (const name in record) if (record[name] === undefined) delete record[name];
}
