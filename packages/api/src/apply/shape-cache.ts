import type { JsonObject } from '../patch/patch-error.ts';
import type { FieldSet } from './field-set.ts';
import { elementOf } from './item-identity.ts';
import type { MergeType } from './merge-type.ts';
import { fieldsIn, hasNoChildren, itemsIn, shapeOf, typeOfField } from './shape.ts';

/** Objects of one kind have few distinct shapes, because most are created from templates. */
const shapesMax = 500;
const shapeLengthMax = 10_000;

const known = new WeakMap<MergeType, WeakMap<FieldSet, Map<string, JsonObject>>>();

/**
 * Caches the result of `encode` by the shape of a new object. Field ownership depends on field names and item keys, but
 * not on other values. `encode` must depend on nothing else.
 */
export function encodedOnce(
  type: MergeType,
  ignored: FieldSet,
  object: JsonObject,
  encode: () => JsonObject,
): JsonObject {
  const shape = shapeText(type, object);
  if (shape.length > shapeLengthMax) return encode();
  const byIgnored = known.get(type) ?? new WeakMap<FieldSet, Map<string, JsonObject>>();
  known.set(type, byIgnored);
  const shapes = byIgnored.get(ignored) ?? new Map<string, JsonObject>();
  byIgnored.set(ignored, shapes);
  const present = shapes.get(shape);
  if (present !== undefined) return present;
  if (shapes.size >= shapesMax) shapes.clear();
  const encoded = encode();
  shapes.set(shape, encoded);
  return encoded;
}

/** Names are prefixed with their length, so that different shapes never give the same string. */
function shapeText(type: MergeType, value: unknown): string {
  const shape = shapeOf(type, value);
  if (shape.kind === 'unit' || hasNoChildren(shape, undefined, value)) return '.';
  let text = '(';
  if (shape.kind === 'record') {
    const fields = fieldsIn(value);
    for (const name in fields) text += `${name.length}:${name}${shapeText(typeOfField(shape, name), fields[name])}`;
  } else {
    for (const item of itemsIn(value)) {
      const element = elementOf(shape, item);
      text += `${element.length}:${element}${shapeText(shape.of, item)}`;
      if (text.length > shapeLengthMax) break;
    }
  }
  return `${text})`;
}
