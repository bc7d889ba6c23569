import type { ManagedFieldsEntry } from '../meta/v1/object-meta.ts';
import type { JsonObject } from '../patch/patch-error.ts';
import { TooManyChangesError } from './field-changes.ts';
import { difference, noFields, union } from './field-set.ts';
import { UnmergeableError } from './item-identity.ts';
import { decodeOwners, encodeOwners, type Manager, managerKey, ownManager, withoutEmptyOwners } from './managers.ts';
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
