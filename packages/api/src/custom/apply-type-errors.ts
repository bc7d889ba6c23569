import { FieldErrorList } from '../errors/field-error-list.ts';
import type { ApplyTypeErrors } from '../kind/object-schema.ts';
import { isJsonObject, type JsonObject } from '../patch/patch-error.ts';
import { type CustomSchema, fieldOf } from './custom-schema.ts';
import { checkType } from './value-validation.ts';

/**
 * Finds type errors in an applied object. Kubernetes merges null like any value and rejects the result, unless a
 * default replaces it. A value of any other wrong type cannot be merged at all.
 */
export function applyTypeErrors(
  schema: CustomSchema,
  { apiVersion: _, kind: _kind, metadata: _metadata, ...fields }: JsonObject,
): ApplyTypeErrors {
  const walk: Walk = { types: new FieldErrorList(), nulls: new FieldErrorList() };
  visitFields(walk, schema, fields);
  return {
    unmergeable: walk.types.errors.map(({ body, path }) => `.${path}: ${body}`),
    nulls: walk.nulls.errors,
  };
}

interface Walk {
  readonly types: FieldErrorList;
  readonly nulls: FieldErrorList;
}

function visit(walk: Walk, step: string | number, schema: CustomSchema, value: unknown): void {
  const list = value === null ? walk.nulls : walk.types;
  walk.types.enter(step);
  walk.nulls.enter(step);
  if (value !== null || schema.default === undefined) checkType(schema, value, list);
  if (Array.isArray(value)) {
    const { items } = schema;
    if (items !== undefined) for (const [index, item] of value.entries()) visit(walk, index, items, item);
  } else if (isJsonObject(value)) visitFields(walk, schema, value);
  walk.types.leave();
  walk.nulls.leave();
}

function visitFields(walk: Walk, schema: CustomSchema, object: JsonObject): void {
  for (const [name, value] of Object.entries(object)) {
    const part = fieldOf(schema, name);
    if (part !== undefined) visit(walk, name, part, value);
  }
}
