import { isJsonObject, type JsonObject } from '../patch/patch-error.ts';
import { parseExactJson } from '../schema/int64.ts';
import type { FieldPath, FieldSet } from './field-set.ts';

/** Says that a field with others below it is in the set itself. */
const itself = '.';

/** What most fields have below them: one for all, since large objects have a hundred thousand of them. */
const nothing: JsonObject = Object.freeze({});

/** The set as managedFields write it: nested keys, ascending. */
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
  return encoded;
}

/** Undefined when it is no set of fields. */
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

/** For people: `.spec.containers[name="web"].image`. */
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

/** Of a field by its name. */
export function fieldElement(name: string): string {
  return `f:${name}`;
}

/** Of an item of a set. */
export function valueElement(value: unknown): string {
  return `v:${JSON.stringify(value)}`;
}

/** Of an item that is known by some of its fields. */
export function keyElement(keys: readonly (readonly [name: string, value: unknown])[]): string {
  const inOrder = keys.length < 2 ? keys : keys.toSorted(([one], [other]) => (one < other ? -1 : 1));
  return `k:{${inOrder.map(([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)}`).join(',')}}`;
}

/** The same element written by others, e.g. with spaces. */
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
