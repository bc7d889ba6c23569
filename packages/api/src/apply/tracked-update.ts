import type { ManagedFieldsEntry } from '../meta/v1/object-meta.ts';
import type { JsonObject } from '../patch/patch-error.ts';
import { deepEqual } from '../schema/deep-equal.ts';
import { changedEntries, entryOf } from './changed-entries.ts';
import { TooManyChangesError } from './field-changes.ts';
import { type FieldSet, isEmpty, union, without } from './field-set.ts';
import { encodeFields } from './fields-v1.ts';
import { UnmergeableError } from './item-identity.ts';
import {
  decodeOwners,
  encodeOwners,
  limitUpdaters,
  type Manager,
  managerKey,
  type Owners,
  withoutEmptyOwners,
} from './managers.ts';
import type { MergeType } from './merge-type.ts';
import { changesOf, ownable, withoutChangedFields } from './ownership.ts';
import { encodedOnce } from './shape-cache.ts';

/** The manager and scope of a write. */
export interface WriteInfo {
  readonly type: MergeType;
  readonly apiVersion: string;
  /** Name of the field manager. */
  readonly manager: string;
  /** Empty for the object itself. */
  readonly subresource: string;
  /** Fields that this request cannot change, e.g. the status. */
  readonly ignored: FieldSet;
  /** RFC 3339. */
  readonly time: string;
}

/**
 * The maximum number of fields that one update may change and still be tracked. Beyond it, managedFields would outgrow
 * the object.
 */
export const trackedFieldsMax = 10_000;

/**
 * The managedFields after a creation or update: the writer takes the changed fields from all other managers. `before`
 * is absent for a creation. An object whose managedFields were cleared, or that changed in too many fields, has none
 * until it is applied again.
 */
export function managedFieldsAfterUpdate(
  writing: WriteInfo,
  before: JsonObject | undefined,
  after: JsonObject,
): readonly ManagedFieldsEntry[] {
  try {
    const quick = before === undefined ? entriesOfNew(writing, after) : entriesOfChanged(writing, before, after);
    if (quick !== undefined) return quick;
  } catch (error) {
    if (error instanceof TooManyChangesError) return [];
    if (!(error instanceof UnmergeableError)) throw error;
  }
  const present = ownersAfter(before, after, writing.subresource);
  if (present.size === 0 && before !== undefined) return [];
  try {
    return encodeOwners(ownersAfterUpdate(writing, present, before ?? {}, after, trackedFieldsMax));
  } catch (error) {
    if (error instanceof TooManyChangesError) return [];
    // A list item lost its key: keep the ownership unchanged.
    if (!(error instanceof UnmergeableError)) throw error;
    return encodeOwners(present);
  }
}

/** The single entry of a new object that was sent without managedFields. Throws a `TooManyChangesError`. */
function entriesOfNew(writing: WriteInfo, object: JsonObject): readonly ManagedFieldsEntry[] | undefined {
  if (entriesOf(object) !== undefined) return undefined;
  const { ignored, type } = writing;
  const fieldsV1 = encodedOnce(type, ignored, object, () => {
    const { added } = changesOf({ type, ignored, before: {}, after: object }, trackedFieldsMax);
    return encodeFields(ownable(without(added, ignored)));
  });
  return Object.keys(fieldsV1).length === 0 ? [] : [entryOf(writing, fieldsV1)];
}

/** Undefined if the client changed managedFields or the object has none. Throws a `TooManyChangesError`. */
function entriesOfChanged(
  writing: WriteInfo,
  before: JsonObject,
  after: JsonObject,
): readonly ManagedFieldsEntry[] | undefined {
  const [present, sent] = [entriesOf(before), entriesOf(after)];
  if (present === undefined || present.length === 0) return undefined;
  if (writing.subresource === '' && sent !== undefined && !deepEqual(sent, present)) return undefined;
  const { added, modified, removed } = changesOf({ ...writing, before, after }, trackedFieldsMax);
  const written = union(added, modified);
  return changedEntries(present, writing, union(written, removed), ownable(without(written, writing.ignored)));
}

/** Throws a `TooManyChangesError`. */
export function ownersAfterUpdate(
  writing: WriteInfo,
  owners: Owners,
  before: JsonObject,
  after: JsonObject,
  fieldsMax?: number,
): Owners {
  const { type, ignored, apiVersion, subresource, time } = writing;
  const changes = changesOf({ type, ignored, before, after }, fieldsMax);
  const left = new Map(withoutEmptyOwners(withoutChangedFields(owners, '', changes)));
  const taken = ownable(without(union(changes.added, changes.modified), ignored));
  if (!isEmpty(taken)) {
    const manager: Manager = { name: writing.manager, operation: 'Update', apiVersion, subresource };
    const key = managerKey(manager);
    const owned = left.get(key)?.fields;
    const fields = owned === undefined ? taken : union(owned, taken);
    left.set(key, { ...manager, fields, time });
  }
  return limitUpdaters(left);
}

/** A client may set or clear managedFields. Malformed entries are ignored. */
function ownersAfter(before: JsonObject | undefined, after: JsonObject, subresource: string): Owners {
  const present = entriesOf(before) ?? [];
  const sent = subresource === '' ? entriesOf(after) : undefined;
  if (sent !== undefined && isReset(sent)) return new Map();
  const owners = decodeOwners(sent ?? []);
  return owners === undefined || owners.size === 0 ? (decodeOwners(present) ?? new Map()) : owners;
}

function isReset(entries: readonly ManagedFieldsEntry[]): boolean {
  return entries.length === 0 || (entries.length === 1 && Object.keys(entries[0] ?? {}).length === 0);
}

export function entriesOf(object: JsonObject | undefined): readonly ManagedFieldsEntry[] | undefined {
  const metadata = object?.['metadata'] as { readonly managedFields?: readonly ManagedFieldsEntry[] } | undefined;
  return metadata?.managedFields;
}
