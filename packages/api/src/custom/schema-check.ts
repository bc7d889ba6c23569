import { checkRuleDefinitions } from '../cel/schema/rule-definition.ts';
import { rulesCostMax } from '../cel/schema/schema-rules.ts';
import type { FieldErrorList } from '../errors/field-error-list.ts';
import { deepEqual } from '../schema/deep-equal.ts';
import { linearPattern } from '../text/linear-pattern.ts';
import { type CustomSchema, conditionsOf, valuesOf } from './custom-schema.ts';
import { checkDefault, checkDefaultRules } from './default-check.ts';
import { checkListType, checkMapType } from './list-type-check.ts';
import { isKnownFormat } from './named-format.ts';
import { checkRoot, type RootUse } from './root-check.ts';

const types: readonly string[] = ['array', 'boolean', 'integer', 'number', 'object', 'string'];

/** The JSON Schema keywords that are not supported. */
const unsupported = ['$ref', '$schema', 'additionalItems', 'definitions', 'dependencies', 'id', 'patternProperties'];

/** The fields that every object has, regardless of its schema. */
const objectFieldTypes: ReadonlyMap<string, string> = new Map([
  ['apiVersion', 'string'],
  ['kind', 'string'],
  ['metadata', 'object'],
]);

/**
 * Validates the schema of a new custom resource, relative to the current path of `faults`. The schema must be
 * structural: each value has one type, declared in one place, so that pruning is well defined.
 */
export function checkSchema(schema: CustomSchema, use: RootUse, errors: FieldErrorList): void {
  const before = errors.errors.length;
  if ((schema.type ?? '') === '') errors.required('type', 'must not be empty at the root');
  else if (schema.type !== 'object') {
    errors.invalid('type', schema.type, 'must be object at the root');
    return;
  }
  checkRoot(schema, use, errors);
  new SchemaCheck(errors).root(schema);
  if (errors.errors.length === before) checkRuleDefinitions(schema, errors);
  if (errors.errors.length === before) checkDefaultRules(schema, errors, rulesCostMax);
}

interface Place {
  readonly isRoot?: true;
  /** Anywhere below `additionalProperties`. */
  readonly isInMap?: true;
  /** Set below `apiVersion`, `kind` or `metadata` of the root or an embedded resource, to the name of that field. */
  readonly objectField?: string;
  /** That field belongs to the root object, or this schema is in a map inside it. */
  readonly forbidsDefaults?: true;
}

class SchemaCheck {
  readonly #errors: FieldErrorList;

  constructor(errors: FieldErrorList) {
    this.#errors = errors;
  }

  root(schema: CustomSchema): void {
    this.#parts(schema, { isRoot: true });
    this.#facts(schema, { isRoot: true });
  }

  #value(schema: CustomSchema, place: Place): void {
    const errors = this.#errors;
    if ((schema.$ref ?? '') !== '') {
      errors.forbidden('$ref', '$ref is not supported');
      return;
    }
    const isEmbedded = schema['x-kubernetes-embedded-resource'] === true;
    const isOpen =
      schema['x-kubernetes-int-or-string'] === true || schema['x-kubernetes-preserve-unknown-fields'] === true;
    if ((schema.type ?? '') === '') {
      if (!isOpen) errors.required('type', 'must not be empty for specified object fields');
    } else if (!types.includes(schema.type ?? '')) errors.unsupported('type', schema.type, types);
    if (isEmbedded) this.#embedded(schema, place);
    if (schema['x-kubernetes-int-or-string'] === true)
      for (const fact of ['x-kubernetes-preserve-unknown-fields', 'x-kubernetes-embedded-resource'] as const)
        if (schema[fact] === true) errors.invalid(fact, true, 'must be false if x-kubernetes-int-or-string is true');
    this.#parts(schema, place);
    this.#facts(schema, place);
  }

  #embedded(schema: CustomSchema, { objectField }: Place): void {
    const errors = this.#errors;
    if (schema.type !== 'object')
      errors.invalid('type', schema.type, 'must be object if x-kubernetes-embedded-resource is true');
    if (schema['x-kubernetes-preserve-unknown-fields'] !== true && Object.keys(schema.properties ?? {}).length === 0)
      errors.required(
        'properties',
        'must not be empty if x-kubernetes-embedded-resource is true without x-kubernetes-preserve-unknown-fields',
      );
    if (schema.additionalProperties !== undefined)
      errors.forbidden('additionalProperties', 'must not be used if x-kubernetes-embedded-resource is set');
    if (objectField !== undefined)
      errors.forbidden('x-kubernetes-embedded-resource', 'must not be used inside of resource meta');
  }

  #parts(schema: CustomSchema, { isRoot, ...below }: Place): void {
    const errors = this.#errors;
    const { additionalProperties, items, properties } = schema;
    const isObject = isRoot === true || schema['x-kubernetes-embedded-resource'] === true;
    if (Array.isArray(items)) errors.forbidden('items', 'items must be a schema object and not an array');
    else if (items !== undefined) errors.within('items', () => this.#value(items, below));
    else if (schema.type === 'array') errors.required('items', 'must be specified');
    for (const [name, property] of Object.entries(properties ?? {}))
      errors.within('properties', () =>
        errors.within(`[${name}]`, () => {
          const type = isObject ? objectFieldTypes.get(name) : undefined;
          if (type !== undefined && property.type !== type) errors.invalid('type', property.type, `must be ${type}`);
          const own = isRoot === true ? ({ forbidsDefaults: true } as const) : {};
          this.#value(property, type === undefined ? below : { ...below, ...own, objectField: name });
        }),
      );
    const values = valuesOf(schema);
    const isMap = values !== undefined || additionalProperties === false;
    if (isMap && Object.keys(properties ?? {}).length > 0)
      errors.forbidden('additionalProperties', 'additionalProperties and properties are mutual exclusive');
    else if (values !== undefined) {
      const own = below.objectField === undefined ? {} : ({ forbidsDefaults: true } as const);
      errors.within('additionalProperties', () => this.#value(values, { ...below, ...own, isInMap: true }));
    }
  }

  /** The checks that also apply inside conditions. */
  #limits(schema: CustomSchema): void {
    const errors = this.#errors;
    for (const [fact, value] of Object.entries(schema))
      if (unsupported.includes(fact) && !deepEqual(value, {})) errors.forbidden(fact, `${fact} is not supported`);
    if (schema.uniqueItems === true)
      errors.forbidden(
        'uniqueItems',
        'uniqueItems cannot be set to true since the runtime complexity becomes quadratic',
      );
    if (schema.pattern !== undefined) {
      const pattern = linearPattern(schema.pattern);
      if ('error' in pattern)
        errors.invalid('pattern', schema.pattern, `must be a valid regular expression, but isn't: ${pattern.error}`);
    }
  }

  #facts(schema: CustomSchema, place: Place): void {
    const errors = this.#errors;
    this.#limits(schema);
    if (schema['x-kubernetes-preserve-unknown-fields'] === false)
      errors.invalid('x-kubernetes-preserve-unknown-fields', false, 'must be true or undefined');
    checkListType(schema, errors);
    checkMapType(schema, errors);
    this.#default(schema, place);
    this.#conditions(schema, typedConditions(schema));
  }

  #default(schema: CustomSchema, { isInMap, forbidsDefaults, objectField }: Place): void {
    if (schema.default === undefined || schema.default === null) return;
    const errors = this.#errors;
    if (objectField !== undefined && forbidsDefaults === true)
      errors.forbidden('default', `must not be set in ${objectField}`);
    // Kubernetes does not validate defaults inside maps, so definitions with invalid ones exist.
    else if (isInMap !== true) errors.within('default', () => checkDefault(schema, errors));
  }

  /** Inside `allOf`, `anyOf`, `oneOf` and `not`, a schema may only constrain a value that is declared outside. */
  #condition(schema: CustomSchema, typed: readonly CustomSchema[]): void {
    if (typed.includes(schema)) return;
    const errors = this.#errors;
    const structural = Object.keys(schema).filter(
      (fact) =>
        ['additionalProperties', 'default', 'description', 'nullable', 'title', 'type'].includes(fact) ||
        fact.startsWith('x-kubernetes-'),
    );
    for (const fact of structural) errors.forbidden(fact, `must be empty to be structural`);
    this.#limits(schema);
    const { items, properties = {} } = schema;
    if (items !== undefined && !Array.isArray(items)) errors.within('items', () => this.#condition(items, []));
    errors.within('properties', () => {
      if (Object.hasOwn(properties, 'metadata'))
        errors.forbidden('[metadata]', 'must not be specified in a nested context');
      for (const [name, property] of Object.entries(properties))
        errors.within(`[${name}]`, () => this.#condition(property, []));
    });
    this.#conditions(schema, typed);
  }

  #conditions(schema: CustomSchema, typed: readonly CustomSchema[]): void {
    for (const [step, part] of conditionsOf(schema)) this.#errors.within(step, () => this.#condition(part, typed));
  }
}

/**
 * The only case in which a condition may have a type: `anyOf: [{type: integer}, {type: string}]`, also as the first
 * item of `allOf`.
 */
function typedConditions({ allOf, anyOf }: CustomSchema): readonly CustomSchema[] {
  return [anyOf, allOf?.[0]?.anyOf].flatMap((either = []) =>
    deepEqual(either, [{ type: 'integer' }, { type: 'string' }]) ? either : [],
  );
}

/** A misspelled format is accepted, and then validates nothing. */
export function* schemaWarnings(schema: CustomSchema): Generator<string> {
  const { format = '', items, properties = {}, type = 'string' } = schema;
  const isKnown =
    type === 'string'
      ? isKnownFormat(format)
      : /^(?:integer int(?:32|64)|number (?:float|double))$/.test(`${type} ${format}`);
  if (format !== '' && !isKnown) yield `unrecognized format ${JSON.stringify(format)}`;
  for (const part of [
    items,
    valuesOf(schema),
    ...Object.values(properties),
    ...conditionsOf(schema).map(([, each]) => each),
  ])
    if (part) yield* schemaWarnings(part);
}
