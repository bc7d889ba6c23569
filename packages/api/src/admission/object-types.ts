import type { CustomResourceDefinition } from '../apiextensions/v1/custom-resource-definition.ts';
import {
  boolType,
  type CelType,
  doubleType,
  dynType,
  intType,
  listType,
  mapType,
  stringType,
} from '../cel/check/cel-type.ts';
import { expressionName } from '../cel/schema/schema-type.ts';
import { type CustomSchema, valuesOf } from '../custom/custom-schema.ts';
import { apiObjectFields } from '../kind/api-object.ts';
import { kinds } from '../kinds.ts';
import type { Message } from '../schema/message.ts';
import type { ValueType } from '../schema/value-type.ts';

/** A kind and its CEL type, for type-checking expressions. */
export interface ExpressionObject {
  /** `apps/v1, Kind=Deployment` */
  readonly name: string;
  readonly type: CelType;
}

/** Looks up the kind for a group, version and plural resource name. Returns undefined if it is unknown. */
export function expressionObject(
  { group, resource, version }: { readonly group: string; readonly version: string; readonly resource: string },
  definitions: readonly CustomResourceDefinition[],
): ExpressionObject | undefined {
  const own = kinds.find((kind) => kind.group === group && kind.version === version && kind.plural === resource);
  if (own !== undefined)
    return { name: `${group}/${version}, Kind=${own.kind}`, type: messageType(own.message as Message<object>, []) };
  const definition = definitions.find(({ spec }) => spec.group === group && spec.names.plural === resource);
  const schema = definition?.spec.versions.find(({ name }) => name === version)?.schema?.openAPIV3Schema;
  if (definition === undefined || schema === undefined) return undefined;
  const { kind } = definition.spec.names;
  return { name: `${group}/${version}, Kind=${kind}`, type: customType(schema, kind, true) };
}

/** Recursive fields get the type `dyn`. */
function messageType(message: Message<object>, ancestors: readonly Message<object>[]): CelType {
  if (ancestors.includes(message)) return dynType;
  const within = [...ancestors, message];
  return objectType(
    message.name,
    message.fieldList.map(({ name, type }) => [name, valueType(type, within)]),
  );
}

/** Timestamps and bytes get the type `dyn`: they are strings during admission but have richer types elsewhere. */
function valueType(type: ValueType, ancestors: readonly Message<object>[]): CelType {
  switch (type.kind) {
    case 'text':
    case 'quantity':
      return stringType;
    case 'integer':
      return intType;
    case 'boolean':
      return boolType;
    case 'list':
      return listType(valueType(type.of, ancestors));
    case 'map':
      return mapType(stringType, valueType(type.of, ancestors));
    case 'message':
      return messageType(type.message, ancestors);
    default:
      return dynType;
  }
}

const rootFields = ['apiVersion', 'kind', 'metadata'] as const;

function customType(schema: CustomSchema, name: string, isRoot = false): CelType {
  const isOpen =
    schema['x-kubernetes-preserve-unknown-fields'] === true ||
    schema['x-kubernetes-int-or-string'] === true ||
    schema['x-kubernetes-embedded-resource'] === true;
  if (isOpen) return dynType;
  switch (schema.type) {
    case 'object': {
      const values = valuesOf(schema);
      if (values !== undefined) return mapType(stringType, customType(values, `${name}.@elem`));
      const fields = Object.entries(schema.properties ?? {}).map(
        ([field, part]) => [field, customType(part, `${name}.${field}`)] as const,
      );
      const root = rootFields.map((field) => [field, valueType(apiObjectFields[field].type, [])] as const);
      return objectType(name, isRoot ? [...fields, ...root] : fields);
    }
    case 'array':
      return schema.items === undefined ? dynType : listType(customType(schema.items, `${name}.@idx`));
    case 'string':
      return schema.format === undefined ? stringType : dynType;
    case 'integer':
      return intType;
    case 'number':
      return doubleType;
    case 'boolean':
      return boolType;
    default:
      return dynType;
  }
}

/** Each field is available under its own name and, if that is a CEL keyword, under its escaped name. */
function objectType(name: string, fields: readonly (readonly [string, CelType])[]): CelType {
  const named = fields.flatMap(([field, type]) => [
    [field, type] as const,
    [expressionName(field) ?? field, type] as const,
  ]);
  return { kind: 'object', name, fields: new Map(named) };
}
