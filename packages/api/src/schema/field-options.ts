import type { PatchStrategy } from './field.ts';
import type { ListFieldOptions } from './value-type.ts';

/** Options that many fields share. */

/** A list that is atomic for server-side apply, and is replaced as a whole by patches. */
export const atomicList: ListFieldOptions = { listType: 'atomic' };

/** A list whose elements are identified by one field, in patches and in server-side apply. */
export function mergedBy(key: string): ListFieldOptions & { readonly patchStrategy: PatchStrategy } {
  return { listType: 'map', mapKeys: [key], mergeKey: key, patchStrategy: 'merge' };
}

/** Highest user or group id. */
export const idMax = 2_147_483_647;

export const permissionBits: { readonly min: number; readonly max: number; readonly rule: string } = {
  min: 0,
  max: 0o777,
  rule: 'must be a number between 0 and 0777 (octal), both inclusive',
};

export const schedulingWeight: { readonly min: number; readonly max: number; readonly rule: string } = {
  min: 1,
  max: 100,
  rule: 'must be in the range 1-100',
};

/** The message for a Kubernetes field that Berth rejects instead of silently ignoring it. */
export function notSupported(what: string): string {
  return `${what} are not served by Berth yet`;
}
