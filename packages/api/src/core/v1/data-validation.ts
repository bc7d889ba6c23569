import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { base64Length, canonicalBase64 } from '../../schema/base64.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { utf8Length } from '../../schema/field-validation.ts';
import { checkDataKey } from '../../text/name-format.ts';

/** The maximum total size of the data in a ConfigMap or Secret. */
const dataBytesMax = 1024 * 1024;

type Data = Readonly<Record<string, string>> | undefined;

export function checkDataKeys(field: string, data: Data, errors: FieldErrorList): void {
  for (const key of Object.keys(data ?? {})) {
    const error = checkDataKey(key);
    if (error !== undefined) errors.invalid(`${field}[${key}]`, key, error);
  }
}

export function checkDataSize(texts: Data, base64Texts: Data, errors: FieldErrorList, field: string): void {
  let bytes = 0;
  for (const text of Object.values(texts ?? {})) bytes += utf8Length(text);
  for (const text of Object.values(base64Texts ?? {})) bytes += base64Length(text);
  if (bytes > dataBytesMax) errors.tooLong(field, dataBytesMax);
}

/** Once `immutable` is true, neither it nor the given fields can change. */
export function checkImmutableData<T extends { readonly immutable?: boolean }>(
  next: T,
  old: T,
  fields: readonly (keyof T & string)[],
  errors: FieldErrorList,
): void {
  if (old.immutable !== true) return;
  if (next.immutable !== true) errors.forbidden('immutable', 'field is immutable when `immutable` is set');
  for (const field of fields) {
    if (!deepEqual(next[field], old[field])) errors.forbidden(field, 'field is immutable when `immutable` is set');
  }
}

/**
 * Earlier versions stored base64 as it was sent. Unchanged bytes keep their stored encoding; otherwise workloads that
 * watch the data would restart.
 */
export function keepStoredEncoding(data: Record<string, string> | undefined, old: Data): void {
  for (const [key, stored] of Object.entries(old ?? {}))
    if (data !== undefined && data[key] !== stored && data[key] === canonicalBase64(stored)) data[key] = stored;
}
