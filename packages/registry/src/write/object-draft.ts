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

/** A decoded, mutable object that has not been stored yet. */
export interface ObjectDraft extends Draft<ApiObject> {
  [field: string]: unknown;
}

/** A shallow copy of a stored object. Its top-level and metadata fields may be replaced; nested values are shared. */
export function draftFrom(stored: StoredObject): ObjectDraft {
  return { ...stored, metadata: { ...(stored.metadata as ObjectDraft['metadata']) } };
}

/** The decision to store a draft. */
export function storing(kind: Kind, draft: ApiObject): Decision {
  return { kind: 'put', value: encodeObject(kind, draft) };
}

/** Like `storing`, for a client's object that may be large: yields before each half of the work. */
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

/** Reports the warnings about an accepted object, if the client accepts warnings. */
export function tellWarnings(kind: Kind, object: ApiObject, { warn }: WriteContext): void {
  if (warn !== undefined) for (const text of objectWarnings(kind, object)) warn(text);
}

/** Throws an Invalid error that lists all field errors, if there are any. */
export function refuse(kind: Kind, draft: ApiObject, faults: readonly Fault[]): void {
  if (faults.length > 0) throw invalid(kind, draft.metadata.name ?? '', faults);
}

/** Only the requests of clients have a mode of field validation. */
export function writerOf({ fieldValidation }: WriteContext): 'client' | 'server' {
  return fieldValidation === undefined ? 'server' : 'client';
}
