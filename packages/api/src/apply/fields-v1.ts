import { isJsonObject, type JsonObject } from '../patch/patch-error.ts';
import { parseExactJson } from '../schema/int64.ts';
import { scalarJson } from '../schema/sorted-json.ts';
import type { FieldPath, FieldSet } from './field-set.ts';

/** Marks a field with children as a member of the set itself. */
const itself = '.';

/** The shared value of all leaves, because a large object can have a hundred thousand of them. */
const nothing: JsonObject = Object.freeze({});

/** Encodes a set in the FieldsV1 format, with sorted keys. */
export function encodeFields(set: FieldSet): JsonObject {
  return encodeBelow(set, {});
}

function encodeBelow({ children, members }: FieldSet, encoded: Record<string, JsonObject>): JsonObject {
  const elements = [...members];
  for (const element of children.keys()) if (!members.has(element)) elements.push(element);
  for (const element of elements.sort()) {
    const below = children.get(element);
    encoded[element] =
      below === undefined ? nothing : encodeBelow(below, members.has(element) ? { [itself]: nothing } : {});
  }
  // Stored objects share frozen parts instead of copying them.
  return Object.freeze(encoded);
}

/** Undefined if the value is not valid FieldsV1. */
export function decodeFields(fields: unknown): FieldSet | undefined {
  if (!isJsonObject(fields)) return undefined;
  const members = new Set<string>();
  const children = new Map<string, FieldSet>();
  for (const [name, inside] of Object.entries(fields)) {
    if (name === itself) continue;
    const element = canonicalElement(name);
    const below = decodeFields(inside);
    if (element === undefined || below === undefined) return undefined;
    const names = Object.keys(inside as JsonObject);
    if (names.length === 0 || names.includes(itself)) members.add(element);
    if (below.members.size > 0 || below.children.size > 0) children.set(element, below);
  }
  return { members, children };
}

/** Formats a path for messages: `.spec.containers[name="web"].image`. */
export function printPath(path: FieldPath): string {
  return path.map(printElement).join('');
}

function printElement(element: string): string {
  const text = element.slice(2);
  switch (element[0]) {
    case 'f':
      return `.${text}`;
    case 'k': {
      const keys = Object.entries(parseExactJson(text) as JsonObject);
      return `[${keys.map(([name, value]) => `${name}=${JSON.stringify(value)}`).join(',')}]`;
    }
    case 'v':
      return `[=${text}]`;
    default:
      return `[${text}]`;
  }
}

/** The path element of a named field. */
export function fieldElement(name: string): string {
  return `f:${name}`;
}

/** The path element of an item of a set. */
export function valueElement(value: unknown): string {
  return `v:${JSON.stringify(value)}`;
}

/** The path element of a list item that is identified by key fields. */
export function keyElement(keys: readonly (readonly [name: string, value: unknown])[]): string {
  const inOrder = keys.length < 2 ? keys : keys.toSorted(([one], [other]) => (one < other ? -1 : 1));
  return `k:{${inOrder.map(([name, value]) => `${scalarJson(name)}:${scalarJson(value)}`).join(',')}}`;
}

/** Normalizes an element that another program wrote, e.g. with spaces. */
function canonicalElement(element: string): string | undefined {
  const text = element.slice(2);
  try {
    switch (element.slice(0, 2)) {
      case 'f:':
      case 'i:':
        return element;
      case 'v:':
        return valueElement(parseExactJson(text));
      case 'k:':
        return keyElement(Object.entries(parseExactJson(text) as JsonObject));
      default:
        return undefined;
    }
  } catch {
    return undefined;
  }
}
