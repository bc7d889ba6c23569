import { requestEntityTooLarge } from '@berth/api';
import { requestLimits } from '@berth/store';
import type { WriteContext } from '../contract/registry.ts';
import { largeBytes } from './large-object-scheduler.ts';

/**
 * Rejects an object that cannot fit into a transaction, before the expensive encoding. The estimate is a lower bound;
 * the store checks the exact size.
 */
export function rejectOversized(object: object, sentBytes: number | undefined): void {
  rejectAbove(requestLimits.txnBytes, object, sentBytes);
}

/**
 * Rejects, before the expensive validation, an object that defaulting has made larger than any request body. For
 * smaller objects, clients expect validation errors first.
 */
export function rejectOversizedEarly(object: object, sentBytes: number | undefined): void {
  rejectAbove(2 * requestLimits.txnBytes, object, sentBytes);
}

/**
 * A write yields by the size of its request. This gives the context that size also for a small patch of a large stored
 * object, and for a controller's large `value`.
 */
export function withObjectSize(context: WriteContext, value: unknown, storedBytes = 0): WriteContext {
  const bytes = Math.max(storedBytes, context.sentBytes ?? largeBytes - textLeft(value, largeBytes));
  return bytes > largeBytes ? { ...context, sentBytes: bytes } : context;
}

function rejectAbove(bytesMax: number, object: object, sentBytes: number | undefined): void {
  if (sentBytes === undefined || sentBytes <= largeBytes) return;
  if (textLeft(object, bytesMax) < 0) throw requestEntityTooLarge(requestLimits.txnBytes);
}

/** Subtracts the minimum JSON size of a value from `bytes`. Stops as soon as the result is negative. */
function textLeft(value: unknown, bytes: number): number {
  if (typeof value === 'string') return bytes - value.length - 2;
  if (typeof value !== 'object' || value === null) return bytes - 1;
  let left = bytes;
  if (Array.isArray(value)) {
    for (const element of value) {
      left = textLeft(element, left) - 1;
      if (left < 0) return left;
    }
    return left;
  }
  for (const key in value) {
    const field = (value as Readonly<Record<string, unknown>>)[key];
    if (field === undefined) continue;
    left = textLeft(field, left - key.length - 4);
    if (left < 0) return left;
  }
  return left;
}
