import type { ManagedFieldsEntry } from '../meta/v1/object-meta.ts';
import type { JsonObject } from '../patch/patch-error.ts';
import { TooManyChangesError } from './field-changes.ts';
import { difference, noFields, union } from './field-set.ts';
import { UnmergeableError } from './item-identity.ts';
import {
  controllerManager,
  decodeOwners,
  encodeOwners,
  entryOrder,
  isOwnEntry,
  type Manager,
  managerKey,
  ownManager,
  withoutEmptyOwners,
} from './managers.ts';
import { changesOf, ownable } from './ownership.ts';
import { trackedFieldsMax, type WriteInfo } from './tracked-update.ts';

/**
 * Gives Berth's manager the fields of `part`, a partial object: `all` of them, or only the `unowned` ones. No other
 * manager loses a field.
 */
export function withOwnFields(
  { apiVersion, ignored, subresource, time, type }: Omit<WriteInfo, 'manager'>,
  entries: readonly ManagedFieldsEntry[],
  part: JsonObject,
  which: 'all' | 'unowned',
): readonly ManagedFieldsEntry[] {
  const owners = new Map(decodeOwners(entries));
  const manager: Manager = { name: ownManager, operation: 'Update', apiVersion, subresource };
  const key = managerKey(manager);
  try {
    let fields = ownable(changesOf({ type, ignored, before: {}, after: part }, trackedFieldsMax).added);
    if (which === 'unowned') for (const owner of owners.values()) fields = difference(fields, owner.fields);
    owners.set(key, { ...manager, time, fields: union(owners.get(key)?.fields ?? noFields, fields) });
    return encodeOwners(withoutEmptyOwners(owners));
  } catch (error) {
    if (error instanceof TooManyChangesError || error instanceof UnmergeableError) return entries;
    throw error;
  }
}

/** Makes `kube-controller-manager` a second owner of Berth's spec fields, if a client owns a part of the spec. */
export function withControllerManager(entries: readonly ManagedFieldsEntry[]): readonly ManagedFieldsEntry[] {
  if (entries.every((entry) => isOwnEntry(entry) || !('f:spec' in (entry.fieldsV1 ?? {})))) return entries;
  const owners = new Map(decodeOwners(entries.filter(isOwnEntry)));
  for (const owner of [...owners.values()]) {
    const spec = owner.fields.children.get('f:spec');
    if (owner.name !== ownManager || spec === undefined) continue;
    const second = { ...owner, name: controllerManager };
    const key = managerKey(second);
    const shared = { ...noFields, children: new Map([['f:spec', spec]]) };
    owners.set(key, { ...second, fields: union(owners.get(key)?.fields ?? noFields, shared) });
  }
  return [...entries.filter((entry) => !isOwnEntry(entry)), ...encodeOwners(owners)].sort(entryOrder);
}
