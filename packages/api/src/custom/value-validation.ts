import { earlierItems, isUnchanged } from '../cel/schema/ratcheting.ts';
import type { FieldErrorList } from '../errors/field-error-list.ts';
import { isJsonObject, type JsonObject } from '../patch/patch-error.ts';
import { deepEqual } from '../schema/deep-equal.ts';
import { isInteger, isNumeric } from '../schema/int64.ts';
import { linearPattern } from '../text/linear-pattern.ts';
import { type CustomSchema, fieldOf, isClosed } from './custom-schema.ts';
import { hasFormat, isKnownFormat } from './named-format.ts';
import { checkNumber } from './number-validation.ts';

/**
 * Validates a value against its schema, except for CEL rules, embedded resources and duplicate items. Values that are
 * unchanged from `before` are not validated, because a schema may become stricter than existing objects.
 */
export function checkValue(schema: CustomSchema, value: unknown, before: unknown, errors: FieldErrorList): void {
  if (isUnchanged(schema, value, before)) return;
  // Kubernetes accepts a list in place of a string with a format.
  if (!(Array.isArray(value) && schema.type === 'string' && isKnownFormat(schema.format ?? '')))
    checkType(schema, value, errors);
  // For null, only the type and `enum` are checked.
  if (value !== null) checkCombinations(schema, value, errors);
  if (typeof value === 'string') checkText(schema, value, errors);
  if (isNumeric(value)) checkNumber(schema, value, errors);
  if (schema.enum !== undefined && schema.enum.length > 0 && !schema.enum.some((allowed) => countsAs(allowed, value)))
    errors.unsupported(
      '',
      value,
      schema.enum
        .filter((allowed) => allowed !== null)
        .map((allowed) => (typeof allowed === 'string' ? allowed : JSON.stringify(allowed))),
    );
  if (Array.isArray(value)) checkItems(schema, value, Array.isArray(before) ? before : [], errors);
  else if (isJsonObject(value)) checkFields(schema, value, isJsonObject(before) ? before : {}, errors);
}

/** As in Kubernetes, null never matches `enum`, and a number is truncated when it is compared with an integer. */
function countsAs(allowed: unknown, value: unknown): boolean {
  if (typeof value === 'number' && Number.isInteger(allowed)) return Math.trunc(value) === allowed;
  return value !== null && deepEqual(allowed, value);
}

function typeNames(schema: CustomSchema): readonly string[] {
  if (schema['x-kubernetes-int-or-string'] === true) return ['integer', 'string'];
  return schema.type === undefined ? [] : [schema.type];
}

function typeOf(value: unknown): string {
  if (value === null || value === undefined) return 'null';
  if (Array.isArray(value)) return 'array';
  if (isNumeric(value)) return isInteger(value) ? 'integer' : 'number';
  return typeof value;
}

/** Whether a value has a type that its schema allows. */
export function checkType(schema: CustomSchema, value: unknown, errors: FieldErrorList): void {
  const wanted = typeNames(schema);
  const found = typeOf(value);
  if (wanted.length === 0 || (found === 'null' && schema.nullable === true)) return;
  const fits = wanted.includes(found) || (found === 'integer' && wanted.includes('number'));
  if (!fits) errors.mistyped('', found, `must be of type ${wanted.join(',')}`);
}

/** The result of validating against one alternative. If none matches, the errors of the closest one are reported. */
interface Attempt {
  readonly errors: FieldErrorList;
  readonly matches: number;
}

function attempt(schema: CustomSchema, value: unknown, errors: FieldErrorList): Attempt {
  const own = errors.sibling();
  checkValue(schema, value, undefined, own);
  return { errors: own, matches: constraintCount(schema) - own.errors.length };
}

/** The number of constraints in a schema, including its direct properties. */
function constraintCount({ properties = {}, required = [], ...facts }: CustomSchema): number {
  return Object.keys(facts).length + Object.keys(properties).length + required.length;
}

function isValid({ errors }: Attempt): boolean {
  return errors.errors.length === 0;
}

function best(attempts: readonly Attempt[]): Attempt | undefined {
  return attempts
    .filter((each) => !isValid(each))
    .reduce<Attempt | undefined>(
      (known, each) => (known !== undefined && known.matches >= each.matches ? known : each),
      undefined,
    );
}

function checkCombinations(
  { allOf = [], anyOf = [], not, oneOf = [] }: CustomSchema,
  value: unknown,
  errors: FieldErrorList,
): void {
  if (allOf.length + anyOf.length + oneOf.length === 0 && not === undefined) return;
  const place = JSON.stringify(errors.place);
  if (anyOf.length > 0) {
    const attempts = anyOf.map((part) => attempt(part, value, errors));
    if (!attempts.some(isValid)) {
      errors.general(`${place} must validate at least one schema (anyOf)`);
      errors.take(best(attempts)?.errors);
    }
  }
  if (oneOf.length > 0) {
    const attempts = oneOf.map((part) => attempt(part, value, errors));
    const count = attempts.filter(isValid).length;
    if (count !== 1) {
      const found = count === 0 ? 'Found none valid' : `Found ${count} valid alternatives`;
      errors.general(`${place} must validate one and only one schema (oneOf). ${found}`);
      if (count === 0) errors.take(best(attempts)?.errors);
    }
  }
  if (allOf.length > 0) {
    const attempts = allOf.map((part) => attempt(part, value, errors));
    for (const each of attempts) errors.take(each.errors);
    if (!attempts.every(isValid)) errors.general(`${place} must validate all the schemas (allOf)`);
  }
  if (not !== undefined && isValid(attempt(not, value, errors)))
    errors.general(`${place} must not validate the schema (not)`);
}

/** As in Kubernetes, only the first error of length and pattern is reported. */
function checkText(
  { format, maxLength, minLength, pattern }: CustomSchema,
  value: string,
  errors: FieldErrorList,
): void {
  const length = maxLength === undefined && minLength === undefined ? 0 : [...value].length;
  if (maxLength !== undefined && length > maxLength) errors.tooLong('', Number(maxLength));
  else if (minLength !== undefined && length < minLength)
    errors.invalid('', value, `should be at least ${minLength} chars long`);
  else if (pattern !== undefined && !matches(pattern, value)) errors.invalid('', value, `should match '${pattern}'`);
  if (format !== undefined && !hasFormat(format, value)) errors.mistyped('', value, `must be of type ${format}`);
}

function matches(pattern: string, text: string): boolean {
  const compiled = linearPattern(pattern);
  return !('error' in compiled) && compiled.test(text);
}

function checkItems(
  schema: CustomSchema,
  items: readonly unknown[],
  before: readonly unknown[],
  errors: FieldErrorList,
): void {
  const { maxItems, minItems, uniqueItems } = schema;
  if (maxItems !== undefined && items.length > maxItems) errors.tooMany('', items.length, Number(maxItems));
  if (minItems !== undefined && items.length < minItems)
    errors.invalid('', items.length, `should have at least ${minItems} items`);
  if (uniqueItems === true && new Set(items.map((item) => JSON.stringify(item))).size < items.length)
    errors.invalid('', items.length, "shouldn't contain duplicates");
  const earlier = earlierItems(schema, before);
  const part = schema.items;
  if (part !== undefined)
    for (const [index, item] of items.entries())
      errors.within(index, () => checkValue(part, item, earlier(item), errors));
}

function checkFields(schema: CustomSchema, object: JsonObject, before: JsonObject, errors: FieldErrorList): void {
  const { maxProperties, minProperties, required = [] } = schema;
  const names = Object.keys(object);
  if (maxProperties !== undefined && names.length > maxProperties)
    errors.tooMany('', names.length, Number(maxProperties));
  if (minProperties !== undefined && names.length < minProperties)
    errors.invalid('', names.length, `should have at least ${minProperties} properties`);
  for (const name of required) if (!Object.hasOwn(object, name)) errors.required(name);
  if (isClosed(schema))
    for (const name of names) errors.invalid('', name, 'is a forbidden property: additionalProperties is false');
  for (const name of names) {
    const part = fieldOf(schema, name);
    if (part !== undefined) errors.within(name, () => checkValue(part, object[name], before[name], errors));
  }
}
