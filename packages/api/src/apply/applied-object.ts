import { annotationsFit } from '../meta/v1/object-meta-validation.ts';
import { isJsonObject, type JsonObject } from '../patch/patch-error.ts';
import { deepEqual } from '../schema/deep-equal.ts';
import { parseExactJson } from '../schema/int64.ts';
import { sortedJson } from '../schema/sorted-json.ts';
import { changesBetween } from './field-changes.ts';
import { difference, type FieldSet, hasField, intersection, isEmpty, noFields, union, without } from './field-set.ts';
import {
  decodeOwners,
  encodeOwners,
  isOwnEntry,
  type Manager,
  managerKey,
  type Owners,
  type Ownership,
  unknownManager,
  withoutEmptyOwners,
} from './managers.ts';
import type { MergeType } from './merge-type.ts';
import { mergedValue } from './merged-value.ts';
import { fieldsOf } from './owned-fields.ts';
import { type Conflict, changesOf, conflictsOf, ownable, withoutChangedFields } from './ownership.ts';
import { remainingValue, withNamedFields } from './remaining-value.ts';
import { entriesOf, ownersAfterUpdate, type WriteInfo } from './tracked-update.ts';

export type Applied =
  /** The resulting object with its managedFields, before defaulting. */
  | { readonly kind: 'applied'; readonly object: JsonObject }
  | { readonly kind: 'conflicts'; readonly conflicts: readonly Conflict[] };

export interface ApplyRequest extends WriteInfo {
  /** Takes ownership of conflicting fields. */
  readonly force: boolean;
}

/** The only manager that may take over fields from client-side `kubectl apply` without a conflict. */
const kubectl = 'kubectl';
const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';

/**
 * Server-side apply. `applied` is the manager's complete intent, and is merged into the current object. Fields that the
 * manager applied before and now omits are removed, unless another manager owns them. `present` is absent if the object
 * does not exist yet. Throws an `UnmergeableError`.
 */
export function applyObject(application: ApplyRequest, present: JsonObject | undefined, applied: JsonObject): Applied {
  const before = present ?? {};
  const owners = ownersOf(application, present);
  let outcome = merge(application, owners, before, applied);
  if (outcome.kind === 'conflicts' && application.manager === kubectl) {
    const own = lastAppliedFields(application, before);
    const conflicts = outcome.conflicts.filter(({ path }) => !hasField(own, path));
    outcome =
      conflicts.length > 0
        ? { kind: 'conflicts', conflicts }
        : merge({ ...application, force: true }, owners, before, applied);
  }
  return outcome.kind === 'applied' && application.manager === kubectl
    ? { kind: 'applied', object: withLastApplied(outcome.object, applied) }
    : outcome;
}

function ownersOf(application: ApplyRequest, present: JsonObject | undefined): Owners {
  const owners = decodeOwners(entriesOf(present) ?? []) ?? new Map<string, Ownership>();
  if (owners.size > 0 || present === undefined) return owners;
  return ownersAfterUpdate({ ...application, manager: unknownManager }, owners, {}, present);
}

function merge(application: ApplyRequest, owners: Owners, before: JsonObject, applied: JsonObject): Applied {
  const { type, ignored, apiVersion, subresource, time } = application;
  const manager: Manager = { name: application.manager, operation: 'Apply', apiVersion, subresource };
  const key = managerKey(manager);
  const last = owners.get(key);
  const next = new Map(owners);
  const fields = without(fieldsOf(type, applied), ignored);
  next.set(key, { ...manager, fields, time: last?.time });
  const merged = mergedValue(type, before, applied);
  const after = (last === undefined ? merged : pruned(type, merged, last.fields, next)) as JsonObject;
  const changes = changesOf({ type, ignored, before, after });
  if (!application.force) {
    const others = [...owners].flatMap(([other, owner]) =>
      other === key || isOwnEntry({ manager: owner.name, operation: owner.operation }) ? [] : [owner],
    );
    const conflicts = conflictsOf(others, changes);
    if (conflicts.length > 0) return { kind: 'conflicts', conflicts };
  }
  const left = new Map(withoutChangedFields(next, key, changes));
  const isSame = deepEqual(before, after);
  left.set(key, { ...manager, fields: ownable(fields), time: isSame ? last?.time : time });
  return { kind: 'applied', object: withOwners(after, withoutEmptyOwners(left)) };
}

/** Removes the fields that the manager applied before, now omits, and no other manager owns. */
function pruned(type: MergeType, merged: unknown, last: FieldSet, owners: Owners): unknown {
  const gone = withNamedFields(type, last);
  if (isEmpty(gone)) return merged;
  const all = fieldsOf(type, merged);
  const named = withNamedFields(type, all);
  const owned = [...owners.values()].map(({ fields }) => fields).reduce(union, noFields);
  const left = fieldsOf(type, remainingValue(type, merged, gone));
  const kept = union(withNamedFields(type, left), withNamedFields(type, owned));
  const keptValue = remainingValue(type, merged, difference(named, kept));
  const lost = difference(named, withNamedFields(type, fieldsOf(type, keptValue)));
  return remainingValue(type, merged, intersection(lost, gone));
}

function withOwners(object: JsonObject, owners: Owners): JsonObject {
  const { managedFields: _, ...metadata } = metadataOf(object);
  const managedFields = encodeOwners(owners);
  return { ...object, metadata: managedFields.length === 0 ? metadata : { ...metadata, managedFields } };
}

/** The fields that client-side `kubectl apply` set and that have not changed since. */
function lastAppliedFields({ type, apiVersion }: ApplyRequest, present: JsonObject): FieldSet {
  const text = annotationsOf(present)[lastApplied];
  const sent = typeof text === 'string' ? parsed(text) : undefined;
  if (!isJsonObject(sent) || sent['apiVersion'] !== apiVersion) return noFields;
  const { added, modified, removed } = changesBetween(type, sent, present);
  return difference(fieldsOf(type, sent), union(union(added, modified), removed));
}

function parsed(text: string): unknown {
  try {
    return parseExactJson(text);
  } catch {
    return undefined;
  }
}

/** Keeps the last-applied annotation up to date, so that client-side `kubectl apply` still works on the object. */
function withLastApplied(object: JsonObject, applied: JsonObject): JsonObject {
  const annotations = annotationsOf(object);
  if (typeof annotations[lastApplied] !== 'string' || annotations[lastApplied] === '') return object;
  const { [lastApplied]: _, ...sent } = annotationsOf(applied);
  const metadata = metadataOf(applied);
  const own = 'annotations' in metadata ? { ...metadata, annotations: sent } : metadata;
  const text = `${sortedJson({ ...applied, metadata: own })}\n`;
  const { [lastApplied]: _outdated, ...others } = annotations;
  const updated = { ...annotations, [lastApplied]: text };
  // As in Kubernetes, a record that is too large is removed.
  return { ...object, metadata: { ...metadataOf(object), annotations: annotationsFit(updated) ? updated : others } };
}

function metadataOf(object: JsonObject): JsonObject {
  const metadata = object['metadata'];
  return isJsonObject(metadata) ? metadata : {};
}

function annotationsOf(object: JsonObject): JsonObject {
  const annotations = metadataOf(object)['annotations'];
  return isJsonObject(annotations) ? annotations : {};
}
