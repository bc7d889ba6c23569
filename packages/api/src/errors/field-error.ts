import { ApiError } from './api-error.ts';
import { kubernetesPath } from './kubernetes-paths.ts';
import type { StatusCause } from './status.ts';

export type FieldErrorKind =
  | 'required'
  | 'invalid'
  | 'mistyped'
  | 'duplicate'
  | 'unsupported'
  | 'forbidden'
  | 'too-long'
  | 'too-many'
  | 'not-found';

/** A validation error of one field. */
export interface FieldError {
  readonly kind: FieldErrorKind;
  /** e.g. `spec.containers[0].name`. */
  readonly path: string;
  /** Without the path, e.g. `Required value: must name an image`. */
  readonly body: string;
}

const causeReasons: Readonly<Record<FieldErrorKind, string>> = {
  required: 'FieldValueRequired',
  invalid: 'FieldValueInvalid',
  mistyped: 'FieldValueTypeInvalid',
  duplicate: 'FieldValueDuplicate',
  unsupported: 'FieldValueNotSupported',
  forbidden: 'FieldValueForbidden',
  'too-long': 'FieldValueTooLong',
  'too-many': 'FieldValueTooMany',
  'not-found': 'FieldValueNotFound',
};

export function fieldErrorText(error: FieldError): string {
  return `${error.path}: ${error.body}`;
}

/** The maximum number of errors reported for one object. The rest are only counted. */
const reportedErrorsMax = 100;

/** 422 for an object that fails validation, e.g. `Pod "x" is invalid: spec.containers: Required value`. */
export function invalid(
  subject: { readonly group: string; readonly kind: string },
  name: string,
  errors: readonly FieldError[],
): ApiError {
  const displayed = errors.slice(0, reportedErrorsMax);
  const texts = displayed.map(fieldErrorText);
  if (errors.length > displayed.length) texts.push(`and ${errors.length - displayed.length} more`);
  const list = texts.length === 1 ? texts[0] : `[${texts.join(', ')}]`;
  const qualified = subject.group === '' ? subject.kind : `${subject.kind}.${subject.group}`;
  return new ApiError('Invalid', `${qualified} "${name}" is invalid: ${list}`, {
    name,
    ...(subject.group === '' ? {} : { group: subject.group }),
    kind: subject.kind,
    causes: displayed.map((error) => toCause(error, kubernetesPath(subject, error))),
  });
}

/** kubectl prints only the causes, so each of them includes the exact path. */
function toCause({ kind, path, body }: FieldError, field: string): StatusCause {
  return { reason: causeReasons[kind], message: field === path ? body : `${body} (at ${path})`, field };
}
