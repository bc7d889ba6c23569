import { deepEqual, formatTime, ignoredFields, type Kind, managedFieldsAfterUpdate } from '@berth/api';
import type { WriteContext } from '../contract/registry.ts';
import type { StoredObject } from '../contract/stored-object.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';
import type { WriteDependencies } from './write-dependencies.ts';

/**
 * Updates the managedFields of a draft. The context's field manager takes ownership of the fields it changes; writers
 * without one, such as controllers, take none. Called before admission, so fields that the server or a webhook adds
 * have no owner.
 */
export function updateManagedFields(
  { world }: WriteDependencies,
  kind: Kind,
  draft: ObjectDraft,
  before: StoredObject | undefined,
  { fieldManager, restore }: WriteContext,
): void {
  let managedFields = draft.metadata.managedFields ?? before?.metadata.managedFields;
  if (fieldManager === undefined && managedFields === undefined) return;
  const { managedFields: _, ...metadata } = draft.metadata;
  if (fieldManager !== undefined) {
    const { name: manager, subresource } = fieldManager;
    const ignored = ignoredFields(kind, subresource === 'status' ? 'status' : 'object');
    const time = formatTime(world.clock.wallMs());
    const writing = {
      type: kind.form.mergeType,
      apiVersion: kind.apiVersion,
      manager,
      subresource,
      ignored,
      time,
    };
    // A restore counts as a write that changes only the managers.
    managedFields = managedFieldsAfterUpdate(writing, restore ? { ...draft, metadata } : before, draft);
  }
  if (managedFields !== undefined && managedFields.length > 0) Object.assign(metadata, { managedFields });
  draft.metadata = metadata;
}

/** Compares two objects, ignoring the timestamps in managedFields. */
export function isUnchanged(draft: ObjectDraft, before: StoredObject): boolean {
  // Most writes change the status, which comes last in an object.
  return deepEqual(draft['status'], before['status']) && deepEqual(timeless(draft), timeless(before));
}

function timeless(object: ObjectDraft | StoredObject): object {
  const { managedFields } = object.metadata;
  if (managedFields === undefined) return object;
  const entries = managedFields.map((entry) => ({ ...entry, time: undefined }));
  return { ...object, metadata: { ...object.metadata, managedFields: entries } };
}
