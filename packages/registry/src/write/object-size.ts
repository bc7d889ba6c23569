import { requestEntityTooLarge } from '@berth/api';
import { requestLimits } from '@berth/store';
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
  for (const [key, field] of Object.entries(value)) {
    if (field === undefined) continue;
    left = textLeft(field, left - key.length - 4);
    if (left < 0) return left;
  }
  return left;
}
