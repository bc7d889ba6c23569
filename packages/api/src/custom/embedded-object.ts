import type { FieldErrorList } from '../errors/field-error-list.ts';
import { customMeta, type ObjectMeta } from '../meta/v1/object-meta.ts';
import { isJsonObject, type JsonObject } from '../patch/patch-error.ts';
import { validateFields } from '../schema/field-validation.ts';
import { checkDns1035Label, checkDnsLabel, checkPathSegment } from '../text/name-format.ts';
import type { CustomSchema } from './custom-schema.ts';
import { checkNested } from './nested-values.ts';

/** Validates all embedded resources in a value, including those that an update does not change. */
export function checkEmbeddedObjects(schema: CustomSchema, value: unknown, errors: FieldErrorList): void {
  checkNested(schema, value, errors, (part, object) => {
    if (part['x-kubernetes-embedded-resource'] === true && isJsonObject(object)) checkEmbedded(object, errors);
  });
}

/** An embedded resource needs a valid `apiVersion`, `kind` and metadata. */
function checkEmbedded({ apiVersion, kind, metadata }: JsonObject, errors: FieldErrorList): void {
  if (apiVersion === undefined || apiVersion === '') errors.required('apiVersion', 'must not be empty');
  else if (typeof apiVersion !== 'string' || apiVersion.split('/').length > 2)
    errors.invalid('apiVersion', apiVersion, `unexpected GroupVersion string: ${String(apiVersion)}`);
  if (kind === undefined || kind === '') errors.required('kind', 'must not be empty');
  else {
    const error = typeof kind === 'string' ? checkDns1035Label(kind.toLowerCase()) : 'must be a string';
    if (error !== undefined) errors.invalid('kind', kind, `may have mixed case, but should otherwise match: ${error}`);
  }
  if (isJsonObject(metadata)) errors.within('metadata', () => checkMetadata(metadata, errors));
}

function checkMetadata(metadata: ObjectMeta, errors: FieldErrorList): void {
  const { generateName = '', name = '', namespace = '' } = metadata;
  const found = [
    ['name', checkPathSegment(name)],
    // A random suffix will be appended.
    ['generateName', checkPathSegment(`${generateName}a`)],
    ['namespace', namespace === '' ? undefined : checkDnsLabel(namespace)],
  ] as const;
  for (const [field, error] of found) if (error !== undefined) errors.invalid(field, metadata[field], error);
  validateFields(customMeta, metadata, errors);
}
