import {
  type ApiError,
  applyDefaults,
  badRequest,
  FieldErrorList,
  invalid,
  type Message,
  structuralDecode,
  validateFields,
} from '@berth/api';
import type { WriteContext } from '../contract/registry.ts';
import { checkFieldProblems } from './request-object.ts';

/** A kind that is sent in request bodies but never stored: Scale, Binding, Eviction, DeleteOptions. */
export interface BodyKind<T extends object> {
  readonly group: string;
  readonly version: string;
  readonly kind: string;
  readonly message: Message<T>;
  /** Whether omitted fields get their defaults. */
  readonly defaulted?: true;
}

export type Strictness = Pick<WriteContext, 'fieldValidation' | 'repeatedKeys' | 'warn'>;

/** Decodes and validates a parsed body as this kind. */
export function readValue<T extends object>(kind: BodyKind<T>, body: unknown, context: Strictness): T {
  const sentKind = (body as { readonly kind?: unknown } | null)?.kind ?? '';
  if (sentKind !== '' && sentKind !== kind.kind) throw unreadable(kind, `the object sent is a ${String(sentKind)}`);
  const { value, unknownFields, decodeErrors } = structuralDecode(kind.message, body);
  const [decodeError] = decodeErrors;
  if (decodeError !== undefined) throw unreadable(kind, decodeError.message);
  const unknown = unknownFields.map((path) => `unknown field ${JSON.stringify(path)}`);
  checkFieldProblems(unknown, context, (all) => unreadable(kind, `strict decoding error: ${all.join(', ')}`));
  if (kind.defaulted === true) applyDefaults(kind.message, value);
  const errors = new FieldErrorList();
  validateFields(kind.message, value, errors);
  if (errors.errors.length > 0) throw invalid(kind, nameOf(value), errors.errors);
  return value;
}

function unreadable({ kind, version }: Pick<BodyKind<object>, 'kind' | 'version'>, why: string): ApiError {
  return badRequest(`${kind} in version "${version}" cannot be handled as a ${kind}: ${why}`);
}

function nameOf(value: object): string {
  return (value as { readonly metadata?: { readonly name?: string } }).metadata?.name ?? '';
}
