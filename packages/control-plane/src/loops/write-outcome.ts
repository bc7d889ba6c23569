import { ApiError, type StatusReason } from '@berth/api';
import { StoreError } from '@berth/store';

/** The meaning of a failed write for the loop that requested it. */
export type WriteFailure =
  /** The plan was based on stale state. Reconcile again. */
  | 'conflict'
  /** The object is invalid or forbidden. A user must change something first. */
  | 'refused'
  /** The object's namespace is terminating, so the write is no longer needed. */
  | 'moot'
  /** The write was not applied, but may succeed later. */
  | 'unavailable'
  /** The write may have been applied. The cache must catch up before the next attempt. */
  | 'unknown'
  /** Another server is the leader. This loop must stop. */
  | 'fenced';

const failures: Readonly<Record<StatusReason, WriteFailure>> = {
  Conflict: 'conflict',
  AlreadyExists: 'conflict',
  NotFound: 'conflict',
  Gone: 'conflict',
  Expired: 'conflict',
  BadRequest: 'refused',
  Unauthorized: 'refused',
  Forbidden: 'refused',
  MethodNotAllowed: 'refused',
  NotAcceptable: 'refused',
  RequestEntityTooLarge: 'refused',
  UnsupportedMediaType: 'refused',
  Invalid: 'refused',
  NotImplemented: 'refused',
  TooManyRequests: 'unavailable',
  ServerTimeout: 'unavailable',
  ServiceUnavailable: 'unavailable',
  InternalError: 'unknown',
  Timeout: 'unknown',
};

export function failureOf(error: unknown): WriteFailure {
  if (isFenced(error)) return 'fenced';
  if (!(error instanceof ApiError)) return 'unknown';
  return isNamespaceTerminating(error) ? 'moot' : failures[error.reason];
}

/** The Eviction API also denies with 429 (an exhausted budget) and 500 (two budgets, or a webhook that fails). */
export function evictionFailureOf(error: unknown): WriteFailure {
  const isDenied = error instanceof ApiError && ['TooManyRequests', 'InternalError'].includes(error.reason);
  return isDenied && !isFenced(error) ? 'refused' : failureOf(error);
}

/** A webhook that fails answers with 500, and would refuse the real pod too. */
export function dryRunFailureOf(error: unknown): WriteFailure {
  const isDenied = error instanceof ApiError && error.reason === 'InternalError';
  return isDenied && !isFenced(error) ? 'refused' : failureOf(error);
}

/** The registry wraps the store's error. */
function isFenced(error: unknown): boolean {
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    if (cause instanceof StoreError && cause.code === 'fenced') return true;
  }
  return false;
}

function isNamespaceTerminating({ status }: ApiError): boolean {
  return status.details?.causes?.some(({ reason }) => reason === 'NamespaceTerminating') === true;
}
