/**
 * - `malformed`: the patch itself is invalid (400).
 * - `inapplicable`: it cannot be applied to the object, e.g. a failed `test` (422).
 * - `too-large`: more operations or copied bytes than allowed (413).
 */
export type PatchErrorKind = 'malformed' | 'inapplicable' | 'too-large';

export class PatchError extends Error {
  readonly kind: PatchErrorKind;

  constructor(kind: PatchErrorKind, message: string) {
    super(message);
    this.name = 'PatchError';
    this.kind = kind;
  }
}

export type JsonObject = Readonly<Record<string, unknown>>;

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Rejects the key that would change an object's prototype. */
export function rejectPrototypeKey(key: string): void {
  if (key === '__proto__') throw new PatchError('malformed', 'the key "__proto__" is not accepted in a patch');
}

/** Deeper patches could overflow the stack. No kind is a tenth as deep. */
const depthMax = 200;

export function checkDepth(value: unknown, depth = 0): void {
  if (typeof value !== 'object' || value === null) return;
  if (depth > depthMax) throw new PatchError('malformed', `the patch is nested more than ${depthMax} levels deep`);
  for (const inner of Object.values(value)) checkDepth(inner, depth + 1);
}
