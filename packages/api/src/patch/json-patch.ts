import { deepEqual } from '../schema/deep-equal.ts';
import { unreachable } from '../unreachable.ts';
import { listIndex, parsePointer } from './json-pointer.ts';
import { checkDepth, isJsonObject, PatchError } from './patch-error.ts';

/** Kubernetes' limit. */
const operationsMax = 10_000;
/** `copy` can double a document with each operation: all copies together may not be longer than this, as JSON text. */
const copiedCharactersMax = 3 * 1024 * 1024;

type Operation =
  | { readonly op: 'add' | 'replace' | 'test'; readonly path: readonly string[]; readonly value: unknown }
  | { readonly op: 'remove'; readonly path: readonly string[] }
  | { readonly op: 'move' | 'copy'; readonly path: readonly string[]; readonly from: readonly string[] };

/** JSON Patch (RFC 6902): all operations or none. The document is not changed. Throws a `PatchError`. */
export function applyJsonPatch(document: unknown, patch: unknown): unknown {
  const operations = parseOperations(patch);
  const root: { document: unknown } = { document: structuredClone(document) };
  let copiedCharacters = 0;
  operations.forEach((operation, index) => {
    try {
      if (operation.op === 'copy') {
        copiedCharacters += JSON.stringify(valueAt(root, operation.from)).length;
        if (copiedCharacters > copiedCharactersMax) {
          throw new PatchError('too-large', `copies of a patch may add at most ${copiedCharactersMax} characters`);
        }
      }
      apply(root, operation);
    } catch (error) {
      if (!(error instanceof PatchError)) throw error;
      throw new PatchError(error.kind, `operation ${index} (${operation.op}) of the JSON patch: ${error.message}`);
    }
  });
  return root.document;
}

function parseOperations(patch: unknown): readonly Operation[] {
  if (!Array.isArray(patch)) {
    throw new PatchError(
      'malformed',
      'a JSON patch must be a list of operations, e.g. [{"op":"remove","path":"/spec/paused"}]',
    );
  }
  if (patch.length > operationsMax) {
    const rule = `The allowed maximum operations in a JSON patch is ${operationsMax}, got ${patch.length}`;
    throw new PatchError('too-large', rule);
  }
  checkDepth(patch);
  return patch.map((operation: unknown, index) => {
    if (!isJsonObject(operation))
      throw new PatchError('malformed', `operation ${index} of the JSON patch is not an object`);
    return parseOperation(operation, index);
  });
}

/** The members that matter; others are ignored (RFC 6902, section 4). */
interface RawOperation {
  readonly op?: unknown;
  readonly path?: unknown;
  readonly from?: unknown;
  readonly value?: unknown;
}

function parseOperation(operation: RawOperation, index: number): Operation {
  const { op, value } = operation;
  const path = pointerOf(operation.path, 'path', index);
  switch (op) {
    case 'add':
    case 'replace':
    case 'test':
      // Go's `omitempty` drops a nil value, and Kubernetes reads that as null.
      return { op, path, value: value ?? null };
    case 'remove':
      return { op, path };
    case 'move':
    case 'copy':
      return { op, path, from: pointerOf(operation.from, 'from as the source', index) };
    default: {
      const rule = `op must be add, remove, replace, move, copy or test, got ${JSON.stringify(op)}`;
      throw new PatchError('inapplicable', `operation ${index} of the JSON patch: ${rule}`);
    }
  }
}

function pointerOf(pointer: unknown, what: string, index: number): readonly string[] {
  if (typeof pointer !== 'string') {
    throw new PatchError('inapplicable', `operation ${index} of the JSON patch needs a JSON pointer: ${what}`);
  }
  return parsePointer(pointer);
}

/** The document has a parent too, so that the whole of it can be replaced like any value. */
interface Root {
  document: unknown;
}

function apply(root: Root, operation: Operation): void {
  switch (operation.op) {
    case 'add':
      add(root, operation.path, structuredClone(operation.value));
      break;
    case 'remove':
      if (!isAbsentTimestamp(root, operation.path)) remove(root, operation.path);
      break;
    case 'replace':
      replace(root, operation.path, structuredClone(operation.value));
      break;
    case 'copy':
      add(root, operation.path, structuredClone(valueAt(root, operation.from)));
      break;
    case 'move':
      if (operation.from.length < operation.path.length && startsWith(operation.path, operation.from)) {
        throw new PatchError('inapplicable', 'a value cannot be moved into itself');
      }
      add(root, operation.path, remove(root, operation.from));
      break;
    case 'test':
      if (!deepEqual(testedValue(root, operation.path), operation.value)) {
        throw new PatchError(
          'inapplicable',
          `${show(operation.path)} does not have the value ${JSON.stringify(operation.value)}`,
        );
      }
      break;
    default:
      unreachable(operation);
  }
}

/** Kubernetes 1.33 writes `creationTimestamp: null` into the metadata of templates, so patches made for it may remove that. */
function isAbsentTimestamp(root: Root, path: readonly string[]): boolean {
  return path.at(-1) === 'creationTimestamp' && path.at(-2) === 'metadata' && testedValue(root, path) === null;
}

function add(root: Root, path: readonly string[], value: unknown): void {
  const { parent, token } = locate(root, path);
  if (Array.isArray(parent)) parent.splice(token === '-' ? parent.length : listIndex(token, parent.length), 0, value);
  else parent[token] = value;
}

function remove(root: Root, path: readonly string[]): unknown {
  const removed = valueAt(root, path);
  const { parent, token } = locate(root, path);
  if (Array.isArray(parent)) parent.splice(listIndex(token, parent.length - 1), 1);
  else delete parent[token];
  return removed;
}

/** As in Kubernetes, the field to replace may be missing. */
function replace(root: Root, path: readonly string[], value: unknown): void {
  const { parent, token } = locate(root, path);
  if (Array.isArray(parent)) parent[listIndex(token, parent.length - 1)] = value;
  else parent[token] = value;
}

function valueAt(root: Root, path: readonly string[]): unknown {
  return path.reduce(step, root.document);
}

/** As in Kubernetes, a missing field counts as null, but its parent must exist. */
function testedValue(root: Root, path: readonly string[]): unknown {
  const { parent, token } = locate(root, path);
  return Array.isArray(parent) || Object.hasOwn(parent, token) ? valueAt(root, path) : null;
}

function locate(root: Root, path: readonly string[]): { parent: unknown[] | Record<string, unknown>; token: string } {
  const token = path.at(-1);
  if (token === undefined) return { parent: root as unknown as Record<string, unknown>, token: 'document' };
  const parent = valueAt(root, path.slice(0, -1));
  if (typeof parent !== 'object' || parent === null) throw missing(token);
  return { parent: parent as unknown[] | Record<string, unknown>, token };
}

function step(value: unknown, token: string): unknown {
  if (Array.isArray(value)) return value[listIndex(token, value.length - 1)];
  if (!isJsonObject(value) || !Object.hasOwn(value, token)) throw missing(token);
  return value[token];
}

function missing(token: string): PatchError {
  return new PatchError('inapplicable', `the path segment ${JSON.stringify(token)} does not exist`);
}

function startsWith(path: readonly string[], prefix: readonly string[]): boolean {
  return prefix.every((token, index) => path[index] === token);
}

function show(path: readonly string[]): string {
  return path.length === 0 ? 'the document' : `/${path.join('/')}`;
}
