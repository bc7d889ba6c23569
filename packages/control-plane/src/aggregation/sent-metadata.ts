import type { ObjectMeta, OwnerReference } from '@berth/api';
import type { OwnerKind } from '@berth/controllers';
import type { StoredObject } from '@berth/registry';
import { documentBytesMax } from './extension-server.ts';

interface SentEvent {
  readonly type: string;
  readonly object?: { readonly message?: string; readonly metadata?: ObjectMeta } | null;
}

/**
 * Extracts the metadata that the garbage collector needs. Returns undefined if a field that conditional writes require
 * is missing.
 */
export function metadataOf({ apiVersion, kind, namespaced }: OwnerKind, sent: unknown): StoredObject | undefined {
  const {
    creationTimestamp = '',
    deletionTimestamp,
    finalizers,
    name,
    namespace,
    ownerReferences,
    resourceVersion,
    uid,
  } = (sent as SentEvent['object'])?.metadata ?? {};
  if (![name, uid, resourceVersion, ...(namespaced ? [namespace] : [])].every(isNonEmptyString)) return undefined;
  const owners = ownerReferences ?? [];
  if (!Array.isArray(owners) || !owners.every(isReference) || !Array.isArray(finalizers ?? [])) return undefined;
  const metadata = {
    name,
    uid,
    resourceVersion,
    creationTimestamp,
    ...(namespaced ? { namespace } : {}),
    ...(isNonEmptyString(deletionTimestamp) ? { deletionTimestamp } : {}),
    ...(finalizers ? { finalizers } : {}),
    ...(owners.length > 0 ? { ownerReferences: owners } : {}),
  };
  return { apiVersion, kind, metadata } as StoredObject;
}

/** Parses one JSON event per line. */
export async function* watchEvents(body: AsyncIterable<Uint8Array>): AsyncGenerator<SentEvent> {
  const decoder = new TextDecoder();
  let begun = '';
  for await (const part of body) {
    const lines = decoder.decode(part, { stream: true }).split('\n');
    lines[0] = begun + lines[0];
    begun = lines.pop() ?? '';
    for (const line of lines) if (line.trim() !== '') yield JSON.parse(line) as SentEvent;
    if (begun.length > documentBytesMax) throw new Error(`an event is longer than ${documentBytesMax} bytes`);
  }
}

function isNonEmptyString(value: unknown): boolean {
  return typeof value === 'string' && value !== '';
}

function isReference(owner: OwnerReference | null): boolean {
  return [owner?.apiVersion, owner?.kind, owner?.name, owner?.uid].every(isNonEmptyString);
}
