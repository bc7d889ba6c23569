import type { FieldErrorList } from '../errors/field-error-list.ts';
import { type CustomSchema, conditionsOf } from './custom-schema.ts';

export interface RootUse {
  /** The status is a subresource, so it is validated against only its own part of the schema. */
  readonly hasStatus: boolean;
}

/** The metadata fields that a schema may constrain. */
const describedMetadata: ReadonlySet<string> = new Set(['name', 'generateName']);

/** Keywords that constrain several fields together. */
const crossFieldKeywords = ['allOf', 'anyOf', 'default', 'enum', 'maxProperties', 'minProperties', 'not', 'oneOf'];

/** The rules that apply only to the root schema. */
export function checkRoot(schema: CustomSchema, { hasStatus }: RootUse, errors: FieldErrorList): void {
  if (schema.nullable === true) errors.forbidden('nullable', 'nullable cannot be true at the root');
  if (schema.additionalProperties !== undefined)
    errors.forbidden('additionalProperties', 'must not be used at the root');
  const tie = hasStatus
    ? Object.keys(schema).find(
        (fact) => crossFieldKeywords.includes(fact) || /^x-kubernetes-(embedded-resource|map-type)$/.test(fact),
      )
    : undefined;
  if (tie !== undefined)
    errors.unfit('', `${tie} is not allowed at the root of the schema if the status subresource is enabled`);
  const metadata = schema.properties?.['metadata'] ?? {};
  const isMore = Object.keys(metadata).some((fact) => !['type', 'properties', 'default'].includes(fact));
  if (isMore || Object.keys(metadata.properties ?? {}).some((name) => !describedMetadata.has(name)))
    errors.forbidden('properties[metadata]', 'must not specify anything other than name and generateName');
  for (const [step, condition] of conditionsOf(schema)) checkDescribed(schema, condition, step, errors);
}

/**
 * A field that a condition names must also be declared outside it; otherwise it is pruned before the condition sees it.
 */
function checkDescribed(
  schema: CustomSchema | undefined,
  condition: CustomSchema,
  path: string,
  errors: FieldErrorList,
): void {
  if (schema === undefined) {
    errors.required('', `because it is defined in ${path}`);
    return;
  }
  for (const [step, inner] of conditionsOf(condition)) checkDescribed(schema, inner, `${path}.${step}`, errors);
  const below = (step: string, part: CustomSchema | undefined, inner: CustomSchema): void =>
    errors.within(step, () => checkDescribed(part, inner, `${path}.${step}`, errors));
  if (condition.items !== undefined) below('items', schema.items, condition.items);
  const described = new Map(Object.entries(schema.properties ?? {}));
  for (const [name, inner] of Object.entries(condition.properties ?? {}))
    below(`properties[${name}]`, described.get(name), inner);
}
