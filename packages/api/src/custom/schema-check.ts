import { checkRuleDefinitions } from '../cel/schema/rule-definition.ts';
import { rulesCostMax } from '../cel/schema/schema-rules.ts';
import type { FaultList } from '../errors/fault-list.ts';
import { deepEqual } from '../schema/deep-equal.ts';
import { linearPattern } from '../text/linear-pattern.ts';
import { type CustomSchema, valuesOf } from './custom-schema.ts';
import { checkDefault, checkDefaultRules } from './default-check.ts';
import { checkListType, checkMapType } from './list-type-check.ts';

const types: readonly string[] = ['array', 'boolean', 'integer', 'number', 'object', 'string'];

/** What a schema may say of an object's metadata. */
const describedMetadata: ReadonlySet<string> = new Set(['name', 'generateName']);

/**
 * Says what is wrong with the schema of a new custom resource, at the place where `faults` stands. It has to be structural: each value has one
 * type, said in one place, so that it is known what to keep of an object.
 */
export function checkSchema(schema: CustomSchema, faults: FaultList): void {
  const before = faults.faults.length;
  if ((schema.type ?? '') === '') faults.required('type', 'must not be empty at the root');
  else if (schema.type !== 'object') {
    faults.invalid('type', schema.type, 'must be object at the root');
    return;
  }
  new SchemaCheck(faults).root(schema);
  if (faults.faults.length === before) checkRuleDefinitions(schema, faults);
  if (faults.faults.length === before) checkDefaultRules(schema, faults, rulesCostMax);
}

/** Where a schema lies. `metadata` is that of the whole object; `map`: anywhere below `additionalProperties`. */
type Place = 'root' | 'metadata' | 'map' | 'field';

class SchemaCheck {
  readonly #faults: FaultList;

  constructor(faults: FaultList) {
    this.#faults = faults;
  }

  root(schema: CustomSchema): void {
    const metadata = schema.properties?.['metadata'];
    if (metadata !== undefined) {
      const isMore = Object.keys(metadata).some((fact) => !['type', 'properties', 'description'].includes(fact));
      const names = Object.keys(metadata.properties ?? {});
      if (isMore || names.some((name) => !describedMetadata.has(name)))
        this.#faults.within('properties', () =>
          this.#faults.forbidden('[metadata]', 'must not specify anything other than name and generateName'),
        );
    }
    this.#parts(schema, 'root');
    this.#facts(schema, 'root');
  }

  #value(schema: CustomSchema, place: Place): void {
    const faults = this.#faults;
    if ((schema.$ref ?? '') !== '') {
      faults.forbidden('$ref', '$ref is not supported');
      return;
    }
    const isEmbedded = schema['x-kubernetes-embedded-resource'] === true;
    const isOpen =
      schema['x-kubernetes-int-or-string'] === true || schema['x-kubernetes-preserve-unknown-fields'] === true;
    if ((schema.type ?? '') === '') {
      if (!isOpen) faults.required('type', 'must not be empty for specified object fields');
    } else if (!types.includes(schema.type ?? '')) faults.unsupported('type', schema.type, types);
    if (isEmbedded) {
      if (schema.type !== 'object')
        faults.invalid('type', schema.type, 'must be object if x-kubernetes-embedded-resource is true');
      const saysWhat = schema['x-kubernetes-preserve-unknown-fields'] === true || schema.properties !== undefined;
      if (!saysWhat)
        faults.required(
          'properties',
          'must not be empty if x-kubernetes-embedded-resource is true without x-kubernetes-preserve-unknown-fields',
        );
    }
    this.#parts(schema, place);
    this.#facts(schema, place);
  }

  #parts(schema: CustomSchema, place: Place): void {
    const faults = this.#faults;
    const { additionalProperties, items, properties } = schema;
    const below = place === 'root' ? 'field' : place;
    if (Array.isArray(items)) faults.forbidden('items', 'items must be a schema object and not an array');
    else if (items !== undefined) faults.within('items', () => this.#value(items, below));
    else if (schema.type === 'array') faults.required('items', 'must be specified');
    for (const [name, property] of Object.entries(properties ?? {}))
      faults.within('properties', () =>
        faults.within(`[${name}]`, () =>
          this.#value(property, place === 'root' && name === 'metadata' ? 'metadata' : below),
        ),
      );
    const values = valuesOf(schema);
    const isMap =
      values !== undefined || additionalProperties === false || (place === 'root' && additionalProperties === true);
    if (isMap && Object.keys(properties ?? {}).length > 0)
      faults.forbidden('additionalProperties', 'additionalProperties and properties are mutual exclusive');
    else if (values !== undefined) faults.within('additionalProperties', () => this.#value(values, 'map'));
  }

  #facts(schema: CustomSchema, place: Place): void {
    const faults = this.#faults;
    if (schema.uniqueItems === true)
      faults.forbidden(
        'uniqueItems',
        'uniqueItems cannot be set to true since the runtime complexity becomes quadratic',
      );
    if (schema.pattern !== undefined) {
      const pattern = linearPattern(schema.pattern);
      if ('fault' in pattern)
        faults.invalid('pattern', schema.pattern, `must be a valid regular expression, but isn't: ${pattern.fault}`);
    }
    if (schema['x-kubernetes-preserve-unknown-fields'] === false)
      faults.invalid('x-kubernetes-preserve-unknown-fields', false, 'must be true or undefined');
    checkListType(schema, faults);
    checkMapType(schema, faults);
    this.#default(schema, place);
    this.#conditions(schema, (within) => isIntOrString(schema, within));
  }

  #default(schema: CustomSchema, place: Place): void {
    const given = schema.default;
    // Kubernetes does not look at defaults within maps, so definitions with unfit ones are about.
    if (given === undefined || given === null || place === 'map') return;
    const faults = this.#faults;
    if (place === 'metadata') faults.forbidden('default', 'must not be set in metadata');
    else faults.within('default', () => checkDefault(schema, faults));
  }

  /** Within `anyOf` and its like a schema may only say more of a value that is described outside. */
  #condition(schema: CustomSchema, mayHaveType: boolean): void {
    const faults = this.#faults;
    const structural = Object.keys(schema).filter(
      (fact) =>
        ['additionalProperties', 'default', 'description', 'nullable', 'title', 'type'].includes(fact) ||
        fact.startsWith('x-kubernetes-'),
    );
    for (const fact of structural)
      if (fact !== 'type' || !mayHaveType) faults.forbidden(fact, `must be empty to be structural`);
    const { items, properties } = schema;
    if (items !== undefined && !Array.isArray(items)) faults.within('items', () => this.#condition(items, false));
    for (const [name, property] of Object.entries(properties ?? {}))
      faults.within('properties', () => faults.within(`[${name}]`, () => this.#condition(property, false)));
    this.#conditions(schema, () => mayHaveType);
  }

  #conditions(schema: CustomSchema, mayHaveType: (within: ConditionList) => boolean): void {
    const faults = this.#faults;
    for (const name of ['allOf', 'anyOf', 'oneOf'] as const)
      for (const [index, part] of (schema[name] ?? []).entries())
        faults.within(name, () => faults.within(index, () => this.#condition(part, mayHaveType(name))));
    const { not } = schema;
    if (not !== undefined) faults.within('not', () => this.#condition(not, false));
  }
}

type ConditionList = 'allOf' | 'anyOf' | 'oneOf';

/** The one place where a type may stand in a condition: `anyOf: [{type: integer}, {type: string}]`, also as the first of `allOf`. */
function isIntOrString(schema: CustomSchema, within: ConditionList): boolean {
  if (schema['x-kubernetes-int-or-string'] !== true || within === 'oneOf') return false;
  const either = within === 'anyOf' ? schema.anyOf : schema.allOf?.[0]?.anyOf;
  return deepEqual(either, [{ type: 'integer' }, { type: 'string' }]);
}
