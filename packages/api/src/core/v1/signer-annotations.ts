import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkQualifiedName } from '../../text/name-format.ts';

const annotationBytesMax = 256 * 1024;

/**
 * Validates the annotations that a pod passes to a signer. Keys need a domain prefix to avoid conflicts between
 * signers.
 */
export function checkSignerAnnotations(
  field: string,
  annotations: Readonly<Record<string, string>>,
  errors: FieldErrorList,
): void {
  let length = 0;
  for (const [key, value] of Object.entries(annotations)) {
    length += key.length + value.length;
    const error = checkQualifiedName(key.toLowerCase());
    if (error !== undefined) errors.invalid(field, key, error);
    else if (!key.includes('/')) errors.invalid(field, key, 'must be a domain-prefixed key (such as "acme.io/foo")');
  }
  if (length > annotationBytesMax) errors.tooLong(field, annotationBytesMax);
}
