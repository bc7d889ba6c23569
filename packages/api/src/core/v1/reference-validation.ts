import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkDataKey, checkDnsSubdomain } from '../../text/name-format.ts';
import type { LocalObjectReference } from './object-reference.ts';

/** A reference must name its object. */
export function checkReference(field: string, reference: LocalObjectReference, errors: FieldErrorList): void {
  if (reference.name === undefined || reference.name === '') errors.required(`${field}.name`);
}

/** A source of environment variables must also have a valid object name. */
export function checkNamedSource(field: string, reference: LocalObjectReference, errors: FieldErrorList): void {
  checkReference(field, reference, errors);
  if (reference.name !== undefined)
    errors.invalidIf(`${field}.name`, reference.name, checkDnsSubdomain(reference.name));
}

/** A reference to one key of a ConfigMap or Secret. */
export function checkKeyReference(
  field: string,
  reference: LocalObjectReference & { readonly key: string },
  errors: FieldErrorList,
): void {
  checkNamedSource(field, reference, errors);
  const error = reference.key === undefined || reference.key === '' ? undefined : checkDataKey(reference.key);
  if (error !== undefined) errors.invalid(`${field}.key`, reference.key, error);
}
