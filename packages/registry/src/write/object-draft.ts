import {
  type ApiObject,
  type Draft,
  encodeObject,
  encodeOrdered,
  type Fault,
  invalid,
  type Kind,
  objectWarnings,
  orderedObject,
} from '@berth/api';
import type { StoredObject, WriteContext } from '../registry.ts';
import type { Decision } from './guarded-write.ts';
import { refuseOversized } from './object-size.ts';
import type { WriteParts } from './write-parts.ts';

/** An object on its way into the store: decoded and ours to change. */
export interface ObjectDraft extends Draft<ApiObject> {
  [field: string]: unknown;
}

/** The stored object to be changed: its fields and those of its metadata may be replaced, what lies below them is shared. */
export function draftFrom(stored: StoredObject): ObjectDraft {
  return { ...stored, metadata: { ...(stored.metadata as ObjectDraft['metadata']) } };
}

/** The decision to store a draft. */
export function storing(kind: Kind, draft: ApiObject): Decision {
  return { kind: 'put', value: encodeObject(kind, draft) };
}

/** The same for what a client sent, which may be large: a turn for each half of the work. */
export async function storingInSteps(
  { steps }: Pick<WriteParts, 'steps'>,
  kind: Kind,
  draft: ApiObject,
  { sentBytes }: WriteContext,
): Promise<Decision> {
  await steps.next(sentBytes);
  refuseOversized(draft, sentBytes);
  const ordered = orderedObject(kind, draft);
  await steps.next(sentBytes);
  return { kind: 'put', value: encodeOrdered(ordered) };
}

/** Tells the client, if it is one that can be told, what it should know about an object that was accepted. */
export function tellWarnings(kind: Kind, object: ApiObject, { warn }: WriteContext): void {
  if (warn !== undefined) for (const text of objectWarnings(kind, object)) warn(text);
}

/** Refuses an object that breaks rules, naming all of them. */
export function refuse(kind: Kind, draft: ApiObject, faults: readonly Fault[]): void {
  if (faults.length > 0) throw invalid(kind, draft.metadata.name ?? '', faults);
}

/** Only the requests of clients have a mode of field validation. */
export function writerOf({ fieldValidation }: WriteContext): 'client' | 'server' {
  return fieldValidation === undefined ? 'server' : 'client';
}
