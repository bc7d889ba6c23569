import type { FaultList } from '../../errors/fault-list.ts';
import { checkQualifiedName } from '../../text/name-format.ts';

const annotationBytesMax = 256 * 1024;

/**
 * Validates the annotations that a pod passes to a signer. Keys need a domain prefix to avoid conflicts between
 * signers.
 */
export function checkSignerAnnotations(
  field: string,
  annotations: Readonly<Record<string, string>>,
  faults: FaultList,
): void {
  let length = 0;
  for (const [key, value] of Object.entries(annotations)) {
    length += key.length + value.length;
    const fault = checkQualifiedName(key.toLowerCase());
    if (fault !== undefined) faults.invalid(field, key, fault);
    else if (!key.includes('/')) faults.invalid(field, key, 'must be a domain-prefixed key (such as "acme.io/foo")');
  }
  if (length > annotationBytesMax) faults.tooLong(field, annotationBytesMax);
}
