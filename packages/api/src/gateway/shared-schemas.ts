import type { CustomSchema } from '../custom/custom-schema.ts';
import { gatewayGroup } from './gateway-objects.ts';

// Builders for the schemas of the Gateway API kinds, and the schemas that several kinds share.

export type SchemaFields = Readonly<Record<string, CustomSchema>>;

export function text(minLength: number, maxLength: number, pattern?: string): CustomSchema {
  return { type: 'string', ...(minLength > 0 && { minLength }), maxLength, ...(pattern !== undefined && { pattern }) };
}

export function choice(...values: readonly string[]): CustomSchema {
  return { type: 'string', enum: values };
}

export function integer(minimum?: number, maximum?: number): CustomSchema {
  return {
    type: 'integer',
    format: 'int32',
    ...(minimum !== undefined && { minimum }),
    ...(maximum !== undefined && { maximum }),
  };
}

export function object(properties: SchemaFields, ...required: readonly string[]): CustomSchema {
  return { type: 'object', properties, ...(required.length > 0 && { required }) };
}

export function list(items: CustomSchema, maxItems: number, minItems = 0): CustomSchema {
  return { type: 'array', items, maxItems, ...(minItems > 0 && { minItems }), 'x-kubernetes-list-type': 'atomic' };
}

export function keyedList(key: string, items: CustomSchema, maxItems: number, minItems = 0): CustomSchema {
  return { ...list(items, maxItems, minItems), 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': [key] };
}

export function set(items: CustomSchema, maxItems: number): CustomSchema {
  return { ...list(items, maxItems), 'x-kubernetes-list-type': 'set' };
}

export function map(additionalProperties: CustomSchema, maxProperties: number): CustomSchema {
  return { type: 'object', additionalProperties, maxProperties };
}

export function withDefault(schema: CustomSchema, value: unknown): CustomSchema {
  return { ...schema, default: value };
}

export function described(description: string, schema: CustomSchema): CustomSchema {
  return { ...schema, description };
}

/** Adds CEL rules, given by their messages. */
export function withRules(schema: CustomSchema, rules: Readonly<Record<string, string>>): CustomSchema {
  return { ...schema, 'x-kubernetes-validations': Object.entries(rules).map(([message, rule]) => ({ rule, message })) };
}

/** Rules for a union: each field is set exactly when `type` has its value. */
export function unionRules(fieldsByType: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(fieldsByType).map(([type, field]) => [
      `${field} must be set if, and only if, type is ${type}`,
      `has(self.${field}) == (self.type == '${type}')`,
    ]),
  );
}

const label = '[a-z0-9]([-a-z0-9]*[a-z0-9])?';
const subdomain = `${label}(\\.${label})*`;

export const anyText: CustomSchema = { type: 'string' };
export const objectName: CustomSchema = text(1, 253);
export const dnsName: CustomSchema = text(1, 253, `^${subdomain}$`);
export const hostname: CustomSchema = text(1, 253, `^(\\*\\.)?${subdomain}$`);
export const namespace: CustomSchema = text(1, 63, `^${label}$`);
export const group: CustomSchema = text(0, 253, `^$|^${subdomain}$`);
export const kind: CustomSchema = text(1, 63, '^[a-zA-Z]([-a-zA-Z0-9]*[a-zA-Z0-9])?$');
export const port: CustomSchema = integer(1, 65_535);
export const options: CustomSchema = map(text(0, 4_096), 16);
export const controllerName: CustomSchema = text(1, 253, `^${subdomain}\\/[A-Za-z0-9\\/\\-._~%!$&'()*+,;=:]+$`);

/** A reference that must name its group and kind. */
export function typedReference(more: SchemaFields = {}): CustomSchema {
  return object({ group, kind, name: objectName, ...more }, 'group', 'kind', 'name');
}

/** A reference with a default group and kind. */
export function referenceTo(defaultGroup: string, defaultKind: string, more: SchemaFields = {}): CustomSchema {
  const type = { group: withDefault(group, defaultGroup), kind: withDefault(kind, defaultKind) };
  return object({ ...type, name: objectName, namespace, ...more }, 'name');
}

export const parentReference: CustomSchema = referenceTo(gatewayGroup, 'Gateway', { port, sectionName: dnsName });

const condition = object(
  {
    lastTransitionTime: { type: 'string', format: 'date-time' },
    message: text(0, 32_768),
    observedGeneration: { type: 'integer', format: 'int64', minimum: 0 },
    reason: text(1, 1_024, '^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$'),
    status: choice('True', 'False', 'Unknown'),
    type: text(0, 316, `^(${subdomain}/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$`),
  },
  'lastTransitionTime',
  'message',
  'reason',
  'status',
  'type',
);

export const conditions: CustomSchema = keyedList('type', condition, 8);

/** The status of a route or policy: a list in which each controller writes one entry for each parent. */
export function statusByParent(listName: string, referenceName: string, maxItems: number): CustomSchema {
  const fields = { [referenceName]: parentReference, controllerName, conditions: { ...conditions, minItems: 1 } };
  return object({ [listName]: list(object(fields, ...Object.keys(fields)), maxItems) }, listName);
}
