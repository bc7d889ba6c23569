import { schemaRules } from '../cel/schema/schema-rules.ts';
import type { FieldErrorList } from '../errors/field-error-list.ts';
import { type CustomSchema, valuesOf } from './custom-schema.ts';
import { checkEmbeddedObjects } from './embedded-object.ts';
import { isKnownFormat } from './named-format.ts';
import { prunedDefault } from './pruned-value.ts';
import { checkValue } from './value-validation.ts';

/** A default must be valid as written, without the defaults of its children. `faults` must be at the default's path. */
export function checkDefault(schema: CustomSchema, errors: FieldErrorList): void {
  const { decodeErrors, unknownFields, value } = prunedDefault(schema);
  for (const { message } of decodeErrors) errors.invalid('', schema.default, message);
  if (unknownFields.length > 0)
    errors.invalid('', schema.default, `must not have unknown fields: ${unknownFields.join(', ')}`);
  else {
    checkEmbeddedObjects(schema, value, errors);
    checkValue(forDefaults(schema), value, undefined, errors);
  }
}

/**
 * Evaluates the CEL rules of a valid schema on its defaults, both as new and as unchanged values. Returns the remaining
 * budget.
 */
export function checkDefaultRules(schema: CustomSchema, errors: FieldErrorList, budget: number): number {
  let left = budget;
  const { default: given = null, items, properties = {} } = schema;
  if (left < 0) return left;
  const rules = given === null ? undefined : schemaRules(schema, schema['x-kubernetes-embedded-resource'] === true);
  if (rules !== undefined)
    errors.within('default', () => {
      const count = errors.errors.length;
      const { cost } = rules.check(given, undefined, errors);
      left -= Math.max(cost, errors.errors.length === count ? rules.check(given, given, errors).cost : 0);
      if (left < 0) errors.forbidden('', 'the rules over all defaults together exceed the cost budget');
    });
  const below = (step: string, part: CustomSchema): void =>
    errors.within(step, () => {
      left = checkDefaultRules(part, errors, left);
    });
  if (items !== undefined) below('items', items);
  for (const [name, part] of Object.entries(properties)) below(`properties[${name}]`, part);
  return left;
}

/**
 * Inside a default, Kubernetes does not check the type of an int-or-string, accepts any string for an unknown format,
 * and requires a string wherever a format has no type.
 */
function forDefaults(schema: CustomSchema): CustomSchema {
  const { allOf = [], anyOf = [], format, items, not, oneOf = [], properties = {} } = schema;
  const type = schema.type ?? (format === undefined ? undefined : 'string');
  const values = valuesOf(schema);
  return {
    ...schema,
    ...(type === undefined ? {} : { type }),
    'x-kubernetes-int-or-string': false,
    allOf: allOf.map(forDefaults),
    anyOf: anyOf.map(forDefaults),
    oneOf: oneOf.map(forDefaults),
    ...(not === undefined ? {} : { not: forDefaults(not) }),
    properties: Object.fromEntries(Object.entries(properties).map(([name, part]) => [name, forDefaults(part)])),
    ...(type === 'string' && format !== undefined && !isKnownFormat(format) ? { format: 'password' } : {}),
    ...(items === undefined ? {} : { items: forDefaults(items) }),
    ...(values === undefined ? {} : { additionalProperties: forDefaults(values) }),
  };
}
