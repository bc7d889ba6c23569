import { annotationRules } from '../../packages/api/src/annotation/annotation-table.ts';
import { customKinds } from '../../packages/api/src/apiextensions/custom-kind.ts';
import { gatewayDefinitions } from '../../packages/api/src/entry/ingress.ts';
import { snapshotDefinitions } from '../../packages/api/src/entry/volume-copy.ts';
import { type Kind, kinds } from '../../packages/api/src/index.ts';
import { elementLimit } from '../../packages/api/src/schema/element-limits.ts';
import type { ValueType } from '../../packages/api/src/schema/value-type.ts';

/** The part of JSON Schema that the search reads. Built-in kinds are converted to it. */
export interface Schema {
  readonly type?: string;
  /** The name of a built-in message. */
  readonly title?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema;
  readonly items?: Schema;
  readonly enum?: readonly unknown[] | undefined;
  readonly maximum?: number | undefined;
  /** Also for a map. */
  readonly maxItems?: number | undefined;
}

/** A number stands for an element of a list. */
export type Path = readonly (string | number)[];

export interface Field {
  readonly path: Path;
  readonly schema: Schema;
  /** A `mode` is an enum, and `json` has no schema. Neither is raised. */
  readonly type: 'list' | 'map' | 'count' | 'mode' | 'json';
  /** The names of the messages around the field. */
  readonly within: readonly string[];
}

export const int32Max: number = 2 ** 31 - 1;

function schemaOf(type: ValueType, limit?: number): Schema {
  if (type.kind === 'list') return { type: 'array', items: schemaOf(type.of), maxItems: type.itemsMax ?? limit };
  if (type.kind === 'map') return { type: 'object', additionalProperties: schemaOf(type.of), maxItems: limit };
  if (type.kind === 'text') return { type: 'string', enum: type.values };
  if (type.kind === 'integer') return { type: 'integer', maximum: type.max };
  if (type.kind !== 'message') return { type: type.kind };
  const fields = type.message.fieldList.filter(({ unsupported }) => unsupported === undefined);
  return {
    type: 'object',
    title: type.message.name,
    properties: Object.fromEntries(
      fields.map((field) => [field.name, schemaOf(field.type, elementLimit(type.message, field))]),
    ),
    required: fields.filter(({ presence }) => presence === 'required').map(({ name }) => name),
  };
}

/** The built-in kinds, and those of the definitions that Berth installs. */
export const kindSchemas: ReadonlyMap<Kind, Schema> = new Map([
  ...kinds.map((kind) => [kind, schemaOf({ kind: 'message', message: kind.message })] as const),
  ...[...gatewayDefinitions, ...snapshotDefinitions].map((definition) => {
    const stored = definition.spec.versions.find(({ storage }) => storage);
    const kind = customKinds(definition).find(({ version }) => version === stored?.name);
    return [kind as Kind, stored?.schema?.openAPIV3Schema as Schema] as const;
  }),
]);

function typeOf(schema: Schema): Field['type'] | undefined {
  if (schema.enum !== undefined) return 'mode';
  if (schema.items !== undefined) return 'list';
  if (schema.additionalProperties !== undefined) return 'map';
  if (schema.type === 'json') return 'json';
  return schema.type === 'integer' || schema.type === 'int-or-string' ? 'count' : undefined;
}

function* walk(schema: Schema, path: Path, within: readonly string[]): Generator<Field> {
  const type = typeOf(schema);
  if (type !== undefined) yield { path, schema, type, within };
  if (schema.items !== undefined) yield* walk(schema.items, [...path, 0], within);
  if (schema.additionalProperties !== undefined) yield* walk(schema.additionalProperties, [...path, 'key'], within);
  for (const [name, property] of Object.entries(schema.properties ?? {}))
    if (name !== 'status') yield* walk(property, [...path, name], [...within, schema.title ?? '']);
}

/** The fields of a kind outside its status, and its annotations that take a number. */
export function fieldsOf(kind: Kind): readonly Field[] {
  const annotations = annotationRules
    .filter(({ kinds: own, schema }) => own.includes(kind.kind) && !schema.validate('100') && schema.validate('x'))
    .map(({ key, schema }): Field => {
      const maximum = [int32Max, 1e6, 65_535, 1000, 100].find((value) => !schema.validate(String(value)));
      const path = ['metadata', 'annotations', key.replace(/\/$/, '/web')];
      return { path, schema: { type: 'string', maximum }, type: 'count', within: [] };
    });
  return [...walk(kindSchemas.get(kind) ?? {}, [], []), ...annotations];
}

export function childSchema(schema: Schema | undefined, step: string | number): Schema | undefined {
  return typeof step === 'number' ? schema?.items : (schema?.properties?.[step] ?? schema?.additionalProperties);
}

export function pathText(path: Path): string {
  return path
    .map((step) => (typeof step === 'number' ? '[]' : `.${step}`))
    .join('')
    .slice(1);
}
