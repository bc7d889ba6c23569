import { schemaRules } from '../cel/schema/schema-rules.ts';
import type { FaultList } from '../errors/fault-list.ts';
import { type CustomSchema, valuesOf } from './custom-schema.ts';
import { checkEmbeddedObjects } from './embedded-object.ts';
import { isKnownFormat } from './named-format.ts';
import { prunedDefault } from './pruned-value.ts';
import { checkValue } from './value-validation.ts';

/** A default must be valid as written, without the defaults of its children. `faults` must be at the default's path. */
export function checkDefault(schema: CustomSchema, faults: FaultList): void {
  const { typeFaults, unknownFields, value } = prunedDefault(schema);
  for (const { message } of typeFaults) faults.invalid('', schema.default, message);
  if (unknownFields.length > 0)
    faults.invalid('', schema.default, `must not have unknown fields: ${unknownFields.join(', ')}`);
  else {
    checkEmbeddedObjects(schema, value, faults);
    checkValue(forDefaults(schema), value, undefined, faults);
  }
}

/**
 * Evaluates the CEL rules of a valid schema on its defaults, both as new and as unchanged values. Returns the remaining
 * budget.
 */
export function checkDefaultRules(schema: CustomSchema, faults: FaultList, budget: number): number {
  let left = budget;
  const { default: given = null, items, properties = {} } = schema;
  if (left < 0) return left;
  const rules = given === null ? undefined : schemaRules(schema, schema['x-kubernetes-embedded-resource'] === true);
  if (rules !== undefined)
    faults.within('default', () => {
      const count = faults.faults.length;
      const { cost } = rules.check(given, undefined, faults);
      left -= Math.max(cost, faults.faults.length === count ? rules.check(given, given, faults).cost : 0);
      if (left < 0) faults.forbidden('', 'the rules over all defaults together exceed the cost budget');
    });
  const below = (step: string, part: CustomSchema): void =>
    faults.within(step, () => {
      left = checkDefaultRules(part, faults, left);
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
