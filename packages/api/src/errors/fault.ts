import type { StatusCause } from '../meta/v1/status.ts';
import { ApiError } from './api-error.ts';
import { kubernetesPath } from './kubernetes-paths.ts';

export type FaultKind =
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
export interface Fault {
  readonly kind: FaultKind;
  /** e.g. `spec.containers[0].name`. */
  readonly path: string;
  /** Without the path, e.g. `Required value: must name an image`. */
  readonly body: string;
}

const causeReasons: Readonly<Record<FaultKind, string>> = {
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

export function faultText(fault: Fault): string {
  return `${fault.path}: ${fault.body}`;
}

/** The maximum number of errors reported for one object. The rest are only counted. */
const reportedFaultsMax = 100;

/** 422 for an object that fails validation, e.g. `Pod "x" is invalid: spec.containers: Required value`. */
export function invalid(
  subject: { readonly group: string; readonly kind: string },
  name: string,
  faults: readonly Fault[],
): ApiError {
  const displayed = faults.slice(0, reportedFaultsMax);
  const texts = displayed.map(faultText);
  if (faults.length > displayed.length) texts.push(`and ${faults.length - displayed.length} more`);
  const list = texts.length === 1 ? texts[0] : `[${texts.join(', ')}]`;
  const qualified = subject.group === '' ? subject.kind : `${subject.kind}.${subject.group}`;
  return new ApiError('Invalid', `${qualified} "${name}" is invalid: ${list}`, {
    name,
    ...(subject.group === '' ? {} : { group: subject.group }),
    kind: subject.kind,
    causes: displayed.map((fault) => toCause(fault, kubernetesPath(subject, fault))),
  });
}

/** kubectl prints only the causes, so each of them includes the exact path. */
function toCause({ kind, path, body }: Fault, field: string): StatusCause {
  return { reason: causeReasons[kind], message: field === path ? body : `${body} (at ${path})`, field };
}
