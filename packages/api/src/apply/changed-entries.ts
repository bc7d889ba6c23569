import type { ManagedFieldsEntry } from '../meta/v1/object-meta.ts';
import { isJsonObject } from '../patch/patch-error.ts';
import { difference, type FieldSet, isEmpty, noFields } from './field-set.ts';
import { encodeFields } from './fields-v1.ts';
import { entryOrder, updatersMax } from './managers.ts';

/** The manager of an update, as managedFields identify it. */
export type Updater = Required<Pick<ManagedFieldsEntry, 'manager' | 'apiVersion' | 'time'>> & {
  /** Empty for the object itself. */
  readonly subresource: string;
};

/**
 * Updates managedFields incrementally: all managers lose the fields in `lost`, and `updater` gets those in `taken`, a
 * subset of `lost`. No entry is decoded. Undefined if there may be too many updaters.
 */
export function changedEntries(
  entries: readonly ManagedFieldsEntry[],
  updater: Updater,
  lost: FieldSet,
  taken: FieldSet,
): readonly ManagedFieldsEntry[] | undefined {
  if (entries.length >= updatersMax) return undefined;
  const next: ManagedFieldsEntry[] = [];
  let isNew = !isEmpty(taken);
  for (const entry of entries) {
    const isOwn = isNew && isOf(entry, updater);
    if (isOwn) isNew = false;
    const changed = changedEntry(entry, lost, isOwn ? taken : undefined);
    const isSame = changed === entry.fieldsV1 && (!isOwn || entry.time === updater.time);
    if (Object.keys(changed).length > 0)
      next.push(isSame ? entry : { ...entry, fieldsV1: changed, ...(isOwn ? { time: updater.time } : {}) });
  }
  if (isNew) next.push(entryOf(updater, encodeFields(taken)));
  return next.sort(entryOrder);
}

/** The entry for a manager's first update. */
export function entryOf({ apiVersion, manager, subresource, time }: Updater, fieldsV1: Encoded): ManagedFieldsEntry {
  const through = subresource === '' ? {} : { subresource };
  return { manager, operation: 'Update', apiVersion, time, fieldsType: 'FieldsV1', fieldsV1, ...through };
}

function isOf({ apiVersion, manager, operation, subresource = '' }: ManagedFieldsEntry, updater: Updater): boolean {
  return (
    operation === 'Update' &&
    manager === updater.manager &&
    apiVersion === updater.apiVersion &&
    subresource === updater.subresource
  );
}

type Encoded = NonNullable<ManagedFieldsEntry['fieldsV1']>;

/** Copies only the paths that change. `isOwned` says whether the field that has these children is itself a member. */
function changedFields(encoded: object, lost: FieldSet, given: FieldSet, isOwned = false): Encoded {
  const next: Record<string, unknown> = {};
  for (const element of [...new Set([...Object.keys(encoded), ...given.members, ...given.children.keys()])].sort()) {
    if (element === '.') continue;
    const inner = below(encoded, element);
    const owns = given.members.has(element) || (isMember(inner) && !lost.members.has(element));
    const changed =
      owns === isMember(inner) && !lost.children.has(element)
        ? inner
        : changedFields(
            inner ?? {},
            lost.children.get(element) ?? noFields,
            given.children.get(element) ?? noFields,
            owns,
          );
    if (changed === undefined || (!owns && Object.keys(changed).length === 0)) continue;
    if (isOwned) next['.'] ??= {};
    next[element] = changed;
  }
  return next;
}

function changedEntry({ fieldsV1 = {} }: ManagedFieldsEntry, lost: FieldSet, given: FieldSet = noFields): Encoded {
  const isSame = hasAll(fieldsV1, given) && !hasAny(fieldsV1, difference(lost, given));
  return isSame ? fieldsV1 : changedFields(fieldsV1, lost, given);
}

function hasAny(encoded: object, { children, members }: FieldSet): boolean {
  for (const element of members) if (isMember(below(encoded, element))) return true;
  for (const [element, set] of children) {
    const inner = below(encoded, element);
    if (inner !== undefined && hasAny(inner, set)) return true;
  }
  return false;
}

function hasAll(encoded: object, { children, members }: FieldSet): boolean {
  for (const element of members) if (!isMember(below(encoded, element))) return false;
  for (const [element, set] of children) {
    const inner = below(encoded, element);
    if (inner === undefined || !hasAll(inner, set)) return false;
  }
  return true;
}

function below(encoded: object, element: string): object | undefined {
  const inner = Object.hasOwn(encoded, element) ? (encoded as Readonly<Record<string, unknown>>)[element] : undefined;
  return isJsonObject(inner) ? inner : undefined;
}

/** A field is a member of the set if it has no children, or has the child `.`. */
function isMember(inner: object | undefined): boolean {
  return inner !== undefined && (Object.hasOwn(inner, '.') || Object.keys(inner).length === 0);
}
