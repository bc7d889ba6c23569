import {
  deepEqual,
  formatTime,
  ignoredFields,
  type Kind,
  type ManagedFieldsEntry,
  managedFieldsAfterUpdate,
  ownManager,
  withControllerManager,
} from '@berth/api';
import type { WriteContext } from '../contract/registry.ts';
import type { StoredObject } from '../contract/stored-object.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';
import { replicasOf, withDerivedManagers } from './derived-managers.ts';
import type { WriteDependencies } from './write-dependencies.ts';

type Entries = readonly ManagedFieldsEntry[] | undefined;

/**
 * Updates the managedFields of a draft: the writer takes ownership of the fields it changes. Every write that no user
 * caused belongs to Berth's manager. Called before admission, so fields that the server or a webhook adds have no owner.
 */
export function updateManagedFields(
  { world }: WriteDependencies,
  kind: Kind,
  draft: ObjectDraft,
  before: StoredObject | undefined,
  { cause, fieldManager, restore }: WriteContext,
  part: 'object' | 'status' = 'object',
): void {
  const sent = draft.metadata.managedFields;
  const stored = before?.metadata.managedFields;
  const isOwn = fieldManager === undefined && !cause.startsWith('user:');
  const entriesAfter = (old: Readonly<Record<string, unknown>> | undefined): Entries => {
    const writing = {
      type: kind.form.mergeType,
      apiVersion: kind.apiVersion,
      manager: fieldManager?.name ?? ownManager,
      subresource: fieldManager?.subresource ?? (part === 'status' ? part : isScaling(draft, before) ? 'scale' : ''),
      ignored: ignoredFields(kind, part),
      time: formatTime(world.clock.wallMs()),
    };
    const entries = managedFieldsAfterUpdate(writing, old, draft);
    return isOwn && part === 'object' && changesSpec(kind, draft, old) ? withControllerManager(entries) : entries;
  };
  // An apply has recorded its owners already.
  if (fieldManager === undefined && !isOwn) setEntries(draft, sent ?? stored);
  // A restore counts as a write that changes only the managers.
  else if (restore || (isOwn && before === undefined && sent !== undefined))
    setEntries(draft, entriesAfter({ ...draft, metadata: withoutEntries(draft) }));
  else if (stored === undefined && (isOwn || part === 'status') && isStoredWithoutManagers(kind, draft))
    setEntries(draft, undefined);
  else if (before === undefined) setEntries(draft, entriesAfter(undefined));
  else {
    const derived = withDerivedManagers(kind, before);
    const present = derived.metadata.managedFields;
    // The object of a controller may have the managers from before an earlier write of its plan.
    if (isOwn || deepEqual(sent, stored)) setEntries(draft, present);
    const entries = entriesAfter(derived);
    // Only clients clear managers, and deriving them is no reason for a write.
    const keepsStored = isOwn && entries?.length === 0;
    setEntries(draft, keepsStored ? stored : entries);
    if (derived !== before && isUnchanged(draft, derived)) setEntries(draft, stored);
  }
}

/**
 * Berth writes these objects so often, or with so many keys, that their managers are derived only when a client changes
 * more than the status.
 */
function isStoredWithoutManagers({ kind }: Kind, { metadata }: ObjectDraft): boolean {
  if (kind === 'ConfigMap') return metadata.namespace === 'kube-system';
  return kind === 'Pod' || kind === 'Event' || kind === 'Lease';
}

/** The binding of a pod does not count, because Kubernetes' controller manager does not make it. */
function changesSpec({ kind }: Kind, draft: ObjectDraft, old: Readonly<Record<string, unknown>> | undefined): boolean {
  return old !== undefined && kind !== 'Pod' && !deepEqual(draft['spec'], old['spec']);
}

/** In Kubernetes, only a Deployment changes a replica count without the scale subresource. */
function isScaling(draft: ObjectDraft, before: StoredObject | undefined): boolean {
  if (before === undefined || replicasOf(draft) === replicasOf(before)) return false;
  return before.metadata.ownerReferences?.some(({ kind }) => kind === 'Deployment') !== true;
}

function setEntries(draft: ObjectDraft, entries: Entries): void {
  const managedFields = entries?.length === 0 ? undefined : entries;
  if (managedFields === draft.metadata.managedFields) return;
  draft.metadata =
    managedFields === undefined ? withoutEntries(draft) : { ...draft.metadata, managedFields: [...managedFields] };
}

function withoutEntries({ metadata: { managedFields: _, ...metadata } }: ObjectDraft): ObjectDraft['metadata'] {
  return metadata;
}

/** Compares two objects, ignoring the timestamps in managedFields. */
export function isUnchanged(draft: ObjectDraft, before: StoredObject): boolean {
  // Most writes change the status, which comes last in an object.
  if (!deepEqual(draft['status'], before['status'])) return false;
  return (
    deepEqual(draft.metadata.annotations, before.metadata.annotations) && deepEqual(timeless(draft), timeless(before))
  );
}

function timeless(object: ObjectDraft | StoredObject): object {
  const { managedFields } = object.metadata;
  if (managedFields === undefined) return object;
  const entries = managedFields.map((entry) => ({ ...entry, time: undefined }));
  return { ...object, metadata: { ...object.metadata, managedFields: entries } };
}
