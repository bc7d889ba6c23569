import type { JsonObject } from '../patch/patch-error.ts';
import { changesBetween, type FieldChanges } from './field-changes.ts';
import {
  difference,
  type FieldPath,
  type FieldSet,
  intersection,
  noFields,
  pathsOf,
  union,
  without,
} from './field-set.ts';
import { decodeFields } from './fields-v1.ts';
import type { Manager, Owners, Ownership } from './managers.ts';
import type { MergeType } from './merge-type.ts';

/** Fields that identify the object or that only the server sets. They have no owner. */
const ownerless: FieldSet =
  decodeFields({
    'f:apiVersion': {},
    'f:kind': {},
    'f:metadata': {
      '.': {},
      'f:name': {},
      'f:namespace': {},
      'f:creationTimestamp': {},
      'f:selfLink': {},
      'f:uid': {},
      'f:generation': {},
      'f:managedFields': {},
      'f:resourceVersion': {},
    },
  }) ?? noFields;

export function ownable(fields: FieldSet): FieldSet {
  return difference(fields, ownerless);
}

/** A field that would change and that another manager owns. */
export interface Conflict {
  readonly owner: Manager & { readonly time?: string | undefined };
  readonly path: FieldPath;
}

export interface Change {
  readonly type: MergeType;
  /** Fields that this request cannot change, e.g. the status. */
  readonly ignored: FieldSet;
  readonly before: JsonObject;
  readonly after: JsonObject;
}

/** The changes of a request, without the ignored fields. Throws a `TooManyChangesError`. */
export function changesOf({ type, ignored, before, after }: Change, fieldsMax?: number): FieldChanges {
  const { added, modified, removed } = changesBetween(type, before, after, fieldsMax);
  return { added: without(added, ignored), modified: without(modified, ignored), removed: without(removed, ignored) };
}

/** The changed fields that other managers own. */
export function conflictsOf(others: Iterable<Ownership>, changes: FieldChanges): readonly Conflict[] {
  const changed = union(changes.added, changes.modified);
  const conflicts: Conflict[] = [];
  for (const owner of others)
    for (const path of pathsOf(intersection(owner.fields, changed))) conflicts.push({ owner, path });
  return conflicts;
}

/** Removes the changed fields from every manager except `self`. */
export function withoutChangedFields(owners: Owners, self: string, { added, modified, removed }: FieldChanges): Owners {
  const lost = union(union(added, modified), removed);
  return new Map(
    [...owners].map(([key, owner]) => [
      key,
      key === self ? owner : { ...owner, fields: difference(owner.fields, lost) },
    ]),
  );
}
