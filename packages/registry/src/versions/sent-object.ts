import {
  type ApiError,
  type ApiObject,
  applyObjectDefaults,
  decodeObject,
  FaultList,
  invalid,
  isStored,
  type Kind,
  storedKind,
  strictDecodingError,
  validateVersion,
} from '@berth/api';
import type { WriteContext } from '../registry.ts';
import { type ObjectDraft, refuse } from '../write/object-draft.ts';

/**
 * Turns what was sent, parsed but of no known type yet, into a draft of the kind that is stored: unknown fields dropped, told or refused as the
 * context asks, every default filled in. Rejects what is not of the kind at all with 400. What was sent in another version has to keep that
 * version's rules too; `before` is the object that it is to replace, in that version.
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
  refuse(kind, sent, validateVersion(kind, sent, before));
  const { stored } = conversion;
  const [answer = sent] = (await conversion.ask?.([sent], stored.apiVersion)) ?? [];
  return ownDraft(stored, conversion.store(answer), { ...context, fieldValidation: 'Ignore' });
}

/**
 * Of a status that a part of this server has made: the rest of the object stays as it is stored, so it is not gone through. Undefined for what clients have
 * sent, who are told of every unknown field.
 */
export function ownStatus(kind: Kind, value: unknown, { fieldValidation }: WriteContext): ObjectDraft | undefined {
  if (fieldValidation !== undefined || kind.isCustom === true || !isStored(kind)) return undefined;
  const { spec: _spec, ...rest } = value as { readonly spec?: unknown };
  return decodeObject(kind, rest).object as ObjectDraft;
}

function ownDraft(kind: Kind, value: unknown, context: WriteContext): ObjectDraft {
  const { object, problems } = decodeObject(kind, value);
  checkFieldProblems(problems, context, (all) =>
    context.isPatched === true ? unfitPatch(kind, all) : strictDecodingError(kind, all),
  );
  applyObjectDefaults(kind, object);
  return object as ObjectDraft;
}

/**
 * Tells of fields that a body has too many or twice, or refuses it for them, as the context asks; `refusal` is made of all sentences.
 */
export function checkFieldProblems(
  unknown: readonly string[],
  { fieldValidation, repeatedKeys, warn }: Pick<WriteContext, 'fieldValidation' | 'repeatedKeys' | 'warn'>,
  refusal: (problems: readonly string[]) => ApiError,
): void {
  if (unknown.length === 0 && repeatedKeys === undefined) return;
  if (fieldValidation === 'Strict')
    throw refusal(repeatedKeys === undefined ? unknown : [repeatedKeys.together, ...unknown]);
  if (fieldValidation === 'Warn') for (const problem of [...(repeatedKeys?.each ?? []), ...unknown]) warn?.(problem);
}

/** 422 for a patch that makes fields which the kind does not have. */
function unfitPatch({ kind }: Kind, problems: readonly string[]): ApiError {
  const faults = new FaultList();
  faults.unfit('patch', `strict decoding error: ${problems.join(', ')}`);
  return invalid({ group: '', kind }, '', faults.faults);
}

/** Errors name the kind by the group and plural that the client used; keys and rules are those of the stored one. */
export function storage<T extends ApiObject>(kind: Kind<T>): Kind<T> {
  // All versions of a kind show the same objects; what they look like in this one is the caller's to say.
  return storedKind(kind) as Kind<ApiObject> as Kind<T>;
}
