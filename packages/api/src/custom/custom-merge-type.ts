import { type MergeType, mergeTypeOf } from '../apply/merge-type.ts';
import { objectMeta } from '../meta/v1/object-meta.ts';
import { type CustomSchema, valuesOf } from './custom-schema.ts';

const unit: MergeType = { kind: 'unit' };
const free: MergeType = { kind: 'free' };

/** The server-side apply merge type of a custom resource schema. */
export function customMergeType(schema: CustomSchema): MergeType {
  return typeOf({ ...schema, type: 'object', 'x-kubernetes-embedded-resource': true });
}

function typeOf(schema: CustomSchema): MergeType {
  if (schema.type === 'array') return typeOfList(schema);
  const keepsUnknown = schema['x-kubernetes-preserve-unknown-fields'] === true;
  if (schema.type !== 'object') return keepsUnknown ? free : unit;
  if (schema['x-kubernetes-map-type'] === 'atomic') return unit;
  const { additionalProperties, properties = {} } = schema;
  const isObject = schema['x-kubernetes-embedded-resource'] === true;
  const known = new Map<string, MergeType>(
    isObject
      ? [
          ['apiVersion', unit],
          ['kind', unit],
          ['metadata', mergeTypeOf(objectMeta)],
        ]
      : [],
  );
  const values = valuesOf(schema);
  const others =
    values !== undefined ? typeOf(values) : keepsUnknown || additionalProperties === true ? free : undefined;
  return {
    kind: 'record',
    named(name) {
      const property = Object.hasOwn(properties, name) ? properties[name] : undefined;
      const type = known.get(name) ?? (property === undefined ? undefined : typeOf(property));
      if (type !== undefined) known.set(name, type);
      return type;
    },
    ...(others === undefined ? {} : { others }),
  };
}

function typeOfList({ items, ...schema }: CustomSchema): MergeType {
  const listType = schema['x-kubernetes-list-type'];
  if (items === undefined || (listType !== 'set' && listType !== 'map')) return unit;
  const keys = listType === 'map' ? (schema['x-kubernetes-list-map-keys'] ?? []) : [];
  const keyDefaults = Object.fromEntries(
    keys.flatMap((key) => {
      const value = items.properties?.[key]?.default;
      return value === undefined || value === null ? [] : [[key, value] as const];
    }),
  );
  return { kind: 'list', keys, keyDefaults, of: typeOf(items) };
}
