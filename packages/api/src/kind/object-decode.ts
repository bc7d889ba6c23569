import { ApiError } from '../errors/api-error.ts';
import { invalid } from '../errors/field-error.ts';
import { FieldErrorList } from '../errors/field-error-list.ts';
import { badRequest } from '../errors/request-error.ts';
import type { Draft } from '../schema/message.ts';
import type { DecodeError } from '../schema/structural-decode.ts';
import type { ApiObject } from './api-object.ts';
import type { Kind } from './kind.ts';

export interface DecodedObject<T> {
  /** A new object with `kind` and `apiVersion` set, before defaulting. */
  readonly object: Draft<T>;
  /**
   * Messages about dropped fields, e.g. `unknown field "spec.contaners"`. Strict rejects them, and Warn reports them.
   */
  readonly problems: readonly string[];
  readonly warnings?: readonly string[] | undefined;
}

/**
 * Parses a body (already JSON, from whatever encoding) as one kind. Throws `BadRequest` when the body is of another kind or a
 * value has the wrong type.
 */
export function decodeObject<T extends ApiObject>(kind: Kind<T>, body: unknown): DecodedObject<T> {
  checkKind(kind, body);
  const { value, unknownFields, gates, decodeErrors, warnings } = kind.form.decode(body);
  if (decodeErrors.length > 0) throw mistyped(kind, decodeErrors);
  const object = { ...value, kind: kind.kind, apiVersion: kind.apiVersion };
  const reason = (gate?: string) => (gate === undefined ? '' : ` (Berth lacks the Kubernetes feature ${gate})`);
  const problems = unknownFields.map((path) => `unknown field ${JSON.stringify(path)}${reason(gates?.get(path))}`);
  return { object: object as Draft<T>, problems, warnings };
}

/** The 400 error of strict field validation. `problems` are `unknown field "x"` and `duplicate field "x"`. */
export function strictDecodingError(kind: Kind, problems: readonly string[]): ApiError {
  return badRequest(
    `${cannotBeHandled(kind, kind.kind, kind.apiVersion)}: strict decoding error: ${problems.join(', ')}`,
  );
}

function checkKind(wanted: Kind, body: unknown): void {
  if (typeof body !== 'object' || body === null) return;
  const { kind, apiVersion } = body as { readonly kind?: unknown; readonly apiVersion?: unknown };
  const wantedVersion = wanted.apiVersion;
  if (typeof apiVersion === 'string' && apiVersion !== '' && apiVersion !== wantedVersion) {
    throw badRequest(
      `the API version in the data (${apiVersion}) does not match the expected API version (${wantedVersion})`,
    );
  }
  if (typeof kind === 'string' && kind !== '' && kind !== wanted.kind) {
    if (wanted.isCustom === true) throw otherKind(wanted, kind, body);
    const handled = cannotBeHandled(wanted, kind, wantedVersion);
    throw badRequest(`${handled}: the kind in the data (${kind}) does not match the expected kind (${wanted.kind})`);
  }
}

/** Kubernetes counts the kind of a custom resource among its fields. */
function otherKind(wanted: Kind, kind: string, body: object): ApiError {
  const { metadata } = body as { readonly metadata?: { readonly name?: unknown } | null };
  const errors = new FieldErrorList();
  errors.invalid('kind', kind, `must be ${wanted.kind}`);
  return invalid(wanted, String(metadata?.name ?? ''), errors.errors);
}

function mistyped(kind: Kind, errors: readonly DecodeError[]): ApiError {
  const list = errors.map((error) => error.message).join(', ');
  // An error with an empty path means that the body is not an object, so it has no field to name.
  const causes = errors
    .filter(({ path }) => path !== '')
    .map(({ path, message }) => ({ reason: 'FieldValueTypeInvalid', message, field: path }));
  const details = causes.length === 0 ? undefined : { causes };
  return new ApiError('BadRequest', `${cannotBeHandled(kind, kind.kind, kind.apiVersion)}: ${list}`, details);
}

function cannotBeHandled(wanted: Kind, kind: string, apiVersion: string): string {
  return `${kind} in version ${JSON.stringify(versionPart(apiVersion))} cannot be handled as a ${wanted.kind}`;
}

function versionPart(apiVersion: string): string {
  return apiVersion.slice(apiVersion.lastIndexOf('/') + 1);
}
