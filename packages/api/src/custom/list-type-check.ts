import type { FieldErrorList } from '../errors/field-error-list.ts';
import type { CustomSchema } from './custom-schema.ts';

const listTypes: readonly string[] = ['atomic', 'map', 'set'];
const mapTypes: readonly string[] = ['atomic', 'granular'];

/** Validates `x-kubernetes-list-type` and `x-kubernetes-list-map-keys`. */
export function checkListType(schema: CustomSchema, errors: FieldErrorList): void {
  const listType = schema['x-kubernetes-list-type'];
  const keys = schema['x-kubernetes-list-map-keys'] ?? [];
  if (listType === undefined) {
    if (keys.length > 0)
      errors.required('x-kubernetes-list-type', 'must be map if x-kubernetes-list-map-keys is non-empty');
    return;
  }
  if (!listTypes.includes(listType)) {
    errors.unsupported('x-kubernetes-list-type', listType, listTypes);
    return;
  }
  if (schema.type !== 'array') {
    errors.invalid('type', schema.type, 'must be array if x-kubernetes-list-type is specified');
    return;
  }
  const { items } = schema;
  if (items === undefined || Array.isArray(items)) return;
  if (listType === 'set') errors.within('items', () => checkSetItem(items, errors));
  else if (listType === 'map') checkKeys(items, keys, errors);
  if (listType !== 'map' && keys.length > 0)
    errors.invalid('x-kubernetes-list-type', listType, 'must be map if x-kubernetes-list-map-keys is non-empty');
}

/** The items of a set must be atomic, because they are identified by their whole value. */
function checkSetItem(items: CustomSchema, errors: FieldErrorList): void {
  if (items.nullable === true) errors.forbidden('nullable', 'cannot be nullable when x-kubernetes-list-type is set');
  if (items.type === 'object' && items['x-kubernetes-map-type'] !== 'atomic')
    errors.invalid(
      'x-kubernetes-map-type',
      items['x-kubernetes-map-type'],
      'must be atomic as item of a list with x-kubernetes-list-type=set',
    );
  if (items.type === 'array' && (items['x-kubernetes-list-type'] ?? 'atomic') !== 'atomic')
    errors.invalid(
      'x-kubernetes-list-type',
      items['x-kubernetes-list-type'],
      'must be atomic as item of a list with x-kubernetes-list-type=set',
    );
}

function checkKeys(items: CustomSchema, keys: readonly string[], errors: FieldErrorList): void {
  const field = 'x-kubernetes-list-map-keys';
  if (keys.length === 0) {
    errors.required(field, 'must not be empty if x-kubernetes-list-type is map');
    return;
  }
  if (items.type !== 'object') {
    errors.within('items', () =>
      errors.invalid('type', items.type, 'must be object if parent array x-kubernetes-list-type is map'),
    );
    return;
  }
  if (items.nullable === true)
    errors.within('items', () => errors.forbidden('nullable', 'cannot be nullable when x-kubernetes-list-type is map'));
  if (new Set(keys).size < keys.length) errors.invalid(field, keys, 'must not contain duplicate entries');
  for (const key of keys) {
    const property = items.properties?.[key];
    if (property === undefined) {
      errors.invalid(field, keys, `entries must all be names of item properties, ${JSON.stringify(key)} is not`);
      continue;
    }
    errors.enter('items');
    errors.enter('properties');
    errors.within(`[${key}]`, () => checkKey(property, items.required?.includes(key) === true, errors));
    errors.leave();
    errors.leave();
  }
}

function checkKey(property: CustomSchema, isRequired: boolean, errors: FieldErrorList): void {
  if (property.type === 'object' || property.type === 'array')
    errors.invalid('type', property.type, 'must be a scalar type if parent array x-kubernetes-list-type is map');
  if (property.nullable === true)
    errors.forbidden('nullable', 'this property is in x-kubernetes-list-map-keys, so it cannot be nullable');
  if (!isRequired && (property.default ?? undefined) === undefined)
    errors.required(
      'default',
      'this property is in x-kubernetes-list-map-keys, so it must have a default or be a required property',
    );
}

export function checkMapType(schema: CustomSchema, errors: FieldErrorList): void {
  const mapType = schema['x-kubernetes-map-type'];
  if (mapType === undefined) return;
  if (!mapTypes.includes(mapType)) errors.unsupported('x-kubernetes-map-type', mapType, mapTypes);
  else if (schema.type !== 'object')
    errors.invalid('type', schema.type, 'must be object if x-kubernetes-map-type is specified');
}
