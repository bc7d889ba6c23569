import { type ApiObject, type Draft, type FieldError, invalid, type Kind, objectWarnings } from '@berth/api';
import type { WriteContext } from '../contract/registry.ts';
import type { StoredObject } from '../contract/stored-object.ts';

/** A decoded, mutable object that has not been stored yet. */
export interface ObjectDraft extends Draft<ApiObject> {
  [field: string]: unknown;
}

/** A shallow copy of a stored object. Its top-level and metadata fields may be replaced; nested values are shared. */
export function draftFrom(stored: StoredObject): ObjectDraft {
  return { ...stored, metadata: { ...(stored.metadata as ObjectDraft['metadata']) } };
}

/** Reports the warnings about an accepted object, if the client accepts warnings. */
export function reportWarnings(kind: Kind, object: ApiObject, { warn }: WriteContext): void {
  if (warn !== undefined) for (const text of objectWarnings(kind, object)) warn(text);
}

/** Throws an Invalid error that lists all field errors, if there are any. */
export function rejectIfInvalid(kind: Kind, draft: ApiObject, errors: readonly FieldError[]): void {
  if (errors.length > 0) throw invalid(kind, draft.metadata.name ?? '', errors);
}

/** Only the requests of clients have a mode of field validation. */
export function writerOf({ fieldValidation }: WriteContext): 'client' | 'server' {
  return fieldValidation === undefined ? 'server' : 'client';
}

/**
 * Returns a function that gives a prepared draft the status of `sent` again, if the write restores it. The generation
 * is raised too, or a later spec could reach the `observedGeneration` of that status.
 */
export function statusRestorer({ status }: ObjectDraft, { restore }: WriteContext): (prepared: ObjectDraft) => void {
  return (prepared) => {
    if (restore?.statusGeneration === undefined || status === undefined) return;
    prepared['status'] = status;
    prepared.metadata.generation = Math.max(prepared.metadata.generation ?? 1, restore.statusGeneration);
  };
}
