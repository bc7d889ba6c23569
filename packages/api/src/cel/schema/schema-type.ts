import {
  boolType,
  bytesType,
  type CelType,
  doubleType,
  durationType,
  dynType,
  intType,
  listType,
  mapType,
  stringType,
  timestampType,
} from '../check/cel-type.ts';
import type { DataType } from '../check/data-type.ts';
import { type RuleSchema, valueSchema } from './rule-schema.ts';

/** The maximum request size that Kubernetes assumes. It bounds the sizes that a schema leaves open. */
export const requestBytesMax: number = 3 * 1024 * 1024;

const keywords: ReadonlySet<string> = new Set(
  'true false null in as break const continue else for function if import let loop package namespace return var void while'.split(
    ' ',
  ),
);
const escapes: Readonly<Record<string, string>> = {
  __: '__underscores__',
  '.': '__dot__',
  '-': '__dash__',
  '/': '__slash__',
};

/** Escapes a field name for expressions: `a-b` becomes `a__dash__b`. Undefined if the name cannot be escaped. */
export function expressionName(field: string): string | undefined {
  if (keywords.has(field)) return `__${field}__`;
  return /^[a-zA-Z_./-][\w./-]*$/.test(field) ? field.replace(/__|[-./]/g, (part) => escapes[part] ?? part) : undefined;
}

const anyText: RuleSchema = { type: 'string' };
const metadata: RuleSchema = { type: 'object', properties: { name: anyText, generateName: anyText } };

function simple(type: CelType, bytesMin: number, sizeMax = 0): DataType {
  return { type, bytesMin, sizeMax };
}

/**
 * The CEL type of a schema; undefined if the schema is too unspecific. At the root of an object, `apiVersion`, `kind`,
 * `metadata.name` and `metadata.generateName` are always accessible, but no other metadata. `name` distinguishes the
 * types of different locations.
 */
export function schemaType(schema: RuleSchema, isRoot: boolean, name = 'self'): DataType | undefined {
  if (schema['x-kubernetes-int-or-string'] === true)
    return simple(dynType, 1, schema.maxLength === undefined ? requestBytesMax - 2 : Number(schema.maxLength) * 4);
  switch (schema.type) {
    case 'array':
      return schema.items === undefined ? undefined : listData(schema, schema.items, name);
    case 'object': {
      const values = valueSchema(schema);
      return values === undefined ? objectData(schema, isRoot, name) : mapData(schema, values, name);
    }
    case 'string':
      return textData(schema);
    case 'boolean':
      return simple(boolType, 4);
    case 'number':
      return simple(doubleType, 1);
    case 'integer':
      return simple(intType, 1);
    default:
      return undefined;
  }
}

function partType(schema: RuleSchema, name: string): DataType | undefined {
  const data = schemaType(schema, schema['x-kubernetes-embedded-resource'] === true, name);
  return data !== undefined && schema.nullable === true ? { ...data, isNullable: true } : data;
}

/**
 * An untyped value, or a list or map of such values. Expressions cannot access it, but it counts when its parents are
 * compared.
 */
function unseenData(schema: RuleSchema): DataType {
  const isNullable = schema.nullable === true;
  const part = schema.items ?? valueSchema(schema);
  if (schema.type === undefined || part === undefined) return { ...simple(dynType, 1), isNullable, isOpen: true };
  const type = schema.type === 'array' ? listType(dynType) : mapType(stringType, dynType);
  const data = { ...simple(type, 2), isNullable, element: unseenData(part) };
  return schema['x-kubernetes-list-type'] === 'set' ? { ...data, itemKeys: 'whole' } : data;
}

function listData(schema: RuleSchema, items: RuleSchema, name: string): DataType | undefined {
  const element = partType(items, `${name}.@idx`);
  if (element === undefined) return undefined;
  const keys = schema['x-kubernetes-list-map-keys']?.map((key) => expressionName(key) ?? key);
  const kind = schema['x-kubernetes-list-type'];
  const itemKeys = kind === 'set' ? 'whole' : kind === 'map' ? keys : undefined;
  return {
    type: listType(element.type),
    element,
    bytesMin: 2,
    sizeMax: Number(schema.maxItems ?? Math.floor((requestBytesMax - 2) / (element.bytesMin + 1))),
    ...(itemKeys === undefined ? {} : { itemKeys }),
  };
}

function mapData(schema: RuleSchema, values: RuleSchema, name: string): DataType | undefined {
  const element = partType(values, `${name}.@elem`);
  if (element === undefined) return undefined;
  // Each value also needs a key, its quotes, a colon and a comma.
  const sizeMax = Number(schema.maxProperties ?? Math.floor((requestBytesMax - 2) / (element.bytesMin + 6)));
  return { type: mapType(stringType, element.type), element, bytesMin: 2, sizeMax };
}

function objectData(schema: RuleSchema, isRoot: boolean, name: string): DataType {
  const own = schema.properties ?? {};
  const properties = isRoot ? { ...own, apiVersion: anyText, kind: anyText, metadata } : own;
  const fields = new Map<string, { readonly name: string; readonly data: DataType }>();
  const all = new Map<string, DataType>();
  let bytesMin = 2;
  for (const [field, part] of Object.entries(properties)) {
    const data = partType(part, `${name}.${field}`);
    all.set(field, data ?? unseenData(part));
    if (data === undefined) continue;
    const written = expressionName(field);
    if (written !== undefined) fields.set(written, { name: field, data });
    if (schema.required?.includes(field) === true && part.default === undefined)
      bytesMin += field.length + data.bytesMin + 4;
  }
  const types = new Map([...fields].map(([field, { data }]) => [field, data.type]));
  return { type: { kind: 'object', name, fields: types }, fields, properties: all, bytesMin, sizeMax: 0 };
}

function textData({ enum: values, format, maxLength }: RuleSchema): DataType {
  switch (format) {
    case 'byte':
      return simple(bytesType, 2, Number(maxLength ?? requestBytesMax - 2));
    case 'duration':
      return simple(durationType, 3, 32);
    case 'date':
      return { ...simple(timestampType, 12, 12), isDate: true };
    case 'date-time':
      return simple(timestampType, 21, 32);
    default: {
      const longest = Math.max(0, ...(values ?? []).map((value) => (typeof value === 'string' ? value.length : 0)));
      const open = values === undefined || values.length === 0 ? requestBytesMax - 2 : longest;
      return simple(stringType, 2, maxLength === undefined ? open : Number(maxLength) * 4);
    }
  }
}
