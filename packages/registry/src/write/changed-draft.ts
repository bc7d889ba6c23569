import { decodeObject, isStored, type Kind, resources } from '@berth/api';
import type { ChangedPart, WriteContext } from '../contract/registry.ts';
import type { StoredObject } from '../contract/stored-object.ts';
import { type ObjectDraft, writerOf } from '../transaction/object-draft.ts';
import { draftOf } from '../versions/request-object.ts';

interface Change {
  readonly kind: Kind;
  readonly part: ChangedPart;
  readonly context: WriteContext;
}

/**
 * Decodes the object that replaces `before`. Parts that the request has left untouched, as a patch does, are shared
 * with `before`, so they are not decoded, defaulted, compared or copied again.
 */
export async function changedDraft(
  { context, kind, part }: Change,
  value: unknown,
  before: StoredObject,
): Promise<ObjectDraft> {
  const sent = value as StoredObject;
  if (kind.isCustom === true || !isStored(kind) || sent?.metadata?.name !== before.metadata.name)
    return await draftOf(kind, value, context, before);
  const isStatus = part === 'status' || part === 'status-and-labels';
  // Only a client is told of unknown fields in a spec that its write ignores.
  const isOwnStatus = isStatus && writerOf(context) === 'server';
  // Other kinds change their spec in place, or take the defaults of their labels or status from it.
  const mayShareSpec = kind === resources.pods ? isStatus || part === 'object' : isStatus && kind.group === 'apps';
  const keepsSpec = isOwnStatus || (mayShareSpec && sent['spec'] === before['spec']);
  const keepsStatus = !isStatus && kind.hasStatus && sent['status'] === before['status'];
  const shared = isOwnStatus || (kind === resources.pods && isStatus) ? sharedByStatus : sharedMetadata;
  const kept = shared.filter(
    (name) => sent.metadata[name] !== undefined && sent.metadata[name] === before.metadata[name],
  );
  const metadata: Record<string, unknown> = { ...sent.metadata };
  for (const name of kept) metadata[name] = undefined;
  const rest: Record<string, unknown> = { ...sent, metadata };
  if (keepsSpec) rest['spec'] = undefined;
  if (keepsStatus) rest['status'] = undefined;
  const draft = isOwnStatus ? (decodeObject(kind, rest).object as ObjectDraft) : await draftOf(kind, rest, context);
  for (const name of kept) (draft.metadata as Record<string, unknown>)[name] = before.metadata[name];
  if (keepsSpec) draft['spec'] = before['spec'];
  if (keepsStatus) draft['status'] = before['status'];
  return draft;
}

const sharedMetadata = ['managedFields', 'ownerReferences'] as const;
const sharedByStatus = [...sharedMetadata, 'labels', 'annotations'] as const;
