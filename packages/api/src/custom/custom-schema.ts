import type { RuleSchema } from '../cel/schema/rule-schema.ts';
import { isJsonObject, type JsonObject } from '../patch/patch-error.ts';
import { type Int64, isInteger, isNumeric } from '../schema/int64.ts';
import type { JsonErrors } from '../schema/value-type.ts';

/** The schema of a custom resource, or of a value within it: what Kubernetes calls JSONSchemaProps. */
export interface CustomSchema extends RuleSchema {
  readonly $ref?: string;
  readonly title?: string;
  readonly description?: string;
  readonly pattern?: string;
  readonly minLength?: Int64;
  readonly minItems?: Int64;
  readonly minProperties?: Int64;
  readonly uniqueItems?: boolean;
  readonly minimum?: Int64;
  readonly exclusiveMinimum?: boolean;
  readonly maximum?: Int64;
  readonly exclusiveMaximum?: boolean;
  readonly multipleOf?: Int64;
  readonly properties?: Readonly<Record<string, CustomSchema>>;
  readonly additionalProperties?: boolean | CustomSchema;
  readonly items?: CustomSchema;
  readonly allOf?: readonly CustomSchema[];
  readonly anyOf?: readonly CustomSchema[];
  readonly oneOf?: readonly CustomSchema[];
  readonly not?: CustomSchema;
  readonly 'x-kubernetes-preserve-unknown-fields'?: boolean;
  readonly 'x-kubernetes-map-type'?: string;
}

/** The schema of the values of a map; undefined if it is not specified. */
export function valuesOf({ additionalProperties }: CustomSchema): CustomSchema | undefined {
  return typeof additionalProperties === 'object' ? additionalProperties : undefined;
}

/**
 * Whether all fields are forbidden. Next to `properties`, which only a stored definition can have,
 * `additionalProperties: false` is ignored.
 */
export function isClosed({ additionalProperties, properties = {} }: CustomSchema): boolean {
  return additionalProperties === false && Object.keys(properties).length === 0;
}

/** The schema of a field of an object, or of an entry of a map. */
export function fieldOf(schema: CustomSchema, name: string): CustomSchema | undefined {
  const { properties } = schema;
  return properties !== undefined && Object.hasOwn(properties, name) ? properties[name] : valuesOf(schema);
}

/** The schemas in `allOf`, `anyOf`, `oneOf` and `not`, each with its path segment. */
export function conditionsOf(schema: CustomSchema): readonly (readonly [step: string, condition: CustomSchema])[] {
  const listed = (['allOf', 'anyOf', 'oneOf'] as const).flatMap((name) =>
    (schema[name] ?? []).map((part, index) => [`${name}[${index}]`, part] as const),
  );
  return schema.not === undefined ? listed : [...listed, ['not', schema.not]];
}

/** The type of a schema keyword. `schema`: one schema, `schemas`: a list of schemas, `named`: a map of schemas. */
type Content =
  'text' | 'number' | 'integer' | 'flag' | 'texts' | 'any' | 'anys' | 'schema' | 'schemas' | 'named' | 'rules';

const contents: Readonly<Record<string, Content>> = {
  id: 'text',
  $schema: 'text',
  $ref: 'text',
  description: 'text',
  type: 'text',
  format: 'text',
  title: 'text',
  default: 'any',
  maximum: 'number',
  exclusiveMaximum: 'flag',
  minimum: 'number',
  exclusiveMinimum: 'flag',
  maxLength: 'integer',
  minLength: 'integer',
  pattern: 'text',
  maxItems: 'integer',
  minItems: 'integer',
  uniqueItems: 'flag',
  multipleOf: 'number',
  enum: 'anys',
  maxProperties: 'integer',
  minProperties: 'integer',
  required: 'texts',
  items: 'schema',
  allOf: 'schemas',
  oneOf: 'schemas',
  anyOf: 'schemas',
  not: 'schema',
  properties: 'named',
  additionalProperties: 'schema',
  patternProperties: 'named',
  dependencies: 'any',
  additionalItems: 'any',
  definitions: 'named',
  externalDocs: 'any',
  example: 'any',
  nullable: 'flag',
  'x-kubernetes-preserve-unknown-fields': 'flag',
  'x-kubernetes-embedded-resource': 'flag',
  'x-kubernetes-int-or-string': 'flag',
  'x-kubernetes-list-map-keys': 'texts',
  'x-kubernetes-list-type': 'text',
  'x-kubernetes-map-type': 'text',
  'x-kubernetes-validations': 'rules',
};

/** Keywords for which absence differs from an empty or false value. */
const pointers: ReadonlySet<string> = new Set([
  'x-kubernetes-preserve-unknown-fields',
  'x-kubernetes-list-type',
  'x-kubernetes-map-type',
]);

const ruleFields: ReadonlySet<string> = new Set([
  'rule',
  'message',
  'messageExpression',
  'reason',
  'fieldPath',
  'optionalOldSelf',
]);

/** Deeper schemas are rejected. Real ones are less than a tenth as deep. */
const depthMax = 100;

/** Copies a submitted schema, keeping only known keywords with the right types. */
export function readSchema(sent: JsonObject, errors: JsonErrors, place: readonly string[] = []): JsonObject {
  const schema: Record<string, unknown> = {};
  if (place.length > depthMax) {
    errors.mistyped(place, `a schema less than ${depthMax} levels deep`, sent);
    return schema;
  }
  for (const [name, value] of Object.entries(sent)) {
    const content = contents[name];
    const path = [...place, name];
    if (content === undefined) errors.unknown(path);
    else if (value !== null || name === 'default') {
      const read = readContent(content, value, errors, path);
      const isZero = read === '' || (read === false && name !== 'additionalProperties');
      if (read !== undefined && (!isZero || pointers.has(name) || content === 'any')) schema[name] = read;
    }
  }
  return schema;
}

function readContent(content: Content, value: unknown, errors: JsonErrors, path: readonly string[]): unknown {
  const fail = (wanted: string): undefined => {
    errors.mistyped(path, wanted, value);
    return undefined;
  };
  switch (content) {
    case 'text':
      return typeof value === 'string' ? value : fail('string');
    case 'number':
      return isNumeric(value) ? Number(value) : fail('float64');
    case 'integer':
      return isInteger(value) ? value : fail('int64');
    case 'flag':
      return typeof value === 'boolean' ? value : fail('bool');
    case 'texts':
      return Array.isArray(value) && value.every((item) => typeof item === 'string') ? value : fail('[]string');
    case 'any':
      return value;
    case 'anys':
      return Array.isArray(value) ? value : fail('[]JSON');
    case 'schema':
      // Lists and booleans are kept, so that validation can report them.
      if (typeof value === 'boolean' || Array.isArray(value)) return value;
      return isJsonObject(value) ? readSchema(value, errors, path) : fail('JSONSchemaProps');
    case 'schemas':
      if (!Array.isArray(value)) return fail('[]JSONSchemaProps');
      return value.map((item, index) => readContent('schema', item, errors, [...path, `[${index}]`]));
    case 'named':
      if (!isJsonObject(value)) return fail('map[string]JSONSchemaProps');
      return Object.fromEntries(
        Object.entries(value).map(([name, item]) => [name, readContent('schema', item, errors, [...path, name]) ?? {}]),
      );
    case 'rules':
      if (!Array.isArray(value) || !value.every(isJsonObject)) return fail('[]ValidationRule');
      return value.map((rule, index) => {
        const known = Object.entries(rule).filter(([name]) => ruleFields.has(name));
        for (const name of Object.keys(rule)) if (!ruleFields.has(name)) errors.unknown([...path, `[${index}]`, name]);
        return Object.fromEntries(known);
      });
    default:
      return content satisfies never;
  }
}
