import {
  type ApiError,
  type ApiObject,
  applyObjectDefaults,
  decodeObject,
  FieldErrorList,
  fieldProblemsInOrder,
  invalid,
  isStored,
  type Kind,
  storedKind,
  strictDecodingError,
  validateVersion,
} from '@berth/api';
import type { WriteContext } from '../contract/registry.ts';
import { type ObjectDraft, rejectIfInvalid } from '../transaction/object-draft.ts';

/**
 * Decodes a parsed body into a draft in the storage version, with defaults applied. Unknown fields are dropped,
 * reported or rejected according to the context. A body of another kind is rejected with 400. A body in another version
 * is also validated against that version; `before` is the object it replaces, in that version.
 */
export async function draftOf(
  kind: Kind,
  value: unknown,
  context: WriteContext,
  before?: ApiObject,
): Promise<ObjectDraft> {
  const sent = ownDraft(kind, value, context);
  const { conversion } = kind;
  if (conversion === undefined || isStored(kind)) return sent;
  rejectIfInvalid(kind, sent, validateVersion(kind, sent, before));
  const { stored } = conversion;
  const [answer = sent] = (await conversion.callWebhook?.([sent], stored.apiVersion)) ?? [];
  return ownDraft(stored, conversion.store(answer), { ...context, fieldValidation: 'Ignore' });
}

function ownDraft(kind: Kind, value: unknown, context: WriteContext): ObjectDraft {
  const { object, problems, warnings = [] } = decodeObject(kind, value);
  for (const text of warnings) context.warn?.(text);
  const rejection = (all: readonly string[]): ApiError =>
    context.isPatched === true ? invalidPatch(kind, all) : strictDecodingError(kind, all);
  // Kubernetes parses a patch or a custom resource before it looks for unknown fields.
  const order = context.isPatched === true || kind.isCustom === true ? 'duplicates-first' : 'document';
  const isStrict = kind.rejectsUnknownFields === true && context.fieldValidation !== undefined;
  checkFieldProblems(problems, isStrict ? { ...context, fieldValidation: 'Strict' } : context, rejection, order);
  applyObjectDefaults(kind, object);
  return object as ObjectDraft;
}

/**
 * Warns about unknown and duplicate fields, or rejects the body, according to `fieldValidation`. `rejection` builds the
 * error from all messages.
 */
export function checkFieldProblems(
  unknown: readonly string[],
  { fieldValidation, repeatedKeys, warn }: Pick<WriteContext, 'fieldValidation' | 'repeatedKeys' | 'warn'>,
  rejection: (problems: readonly string[]) => ApiError,
  order: 'document' | 'duplicates-first' = 'document',
): void {
  if (unknown.length === 0 && repeatedKeys === undefined) return;
  const withUnknown = (duplicates: readonly string[]): readonly string[] =>
    order === 'document' && repeatedKeys?.json !== undefined && unknown.length > 0
      ? fieldProblemsInOrder(repeatedKeys.json, unknown)
      : [...duplicates, ...unknown];
  if (fieldValidation === 'Strict')
    throw rejection(withUnknown(repeatedKeys === undefined ? [] : [repeatedKeys.together]));
  if (fieldValidation === 'Warn') for (const problem of withUnknown(repeatedKeys?.each ?? [])) warn?.(problem);
}

/** The 422 error for a patch that adds unknown fields. */
function invalidPatch({ kind }: Kind, problems: readonly string[]): ApiError {
  const errors = new FieldErrorList();
  errors.unfit('patch', `strict decoding error: ${problems.join(', ')}`);
  return invalid({ group: '', kind }, '', errors.errors);
}

/** The storage version of a kind, which determines keys and rules. Errors still use the client's group and plural. */
export function storage<T extends ApiObject>(kind: Kind<T>): Kind<T> {
  // All versions hold the same objects; the caller chooses the type.
  return storedKind(kind) as Kind<ApiObject> as Kind<T>;
}
