import {
  ApiError,
  internalError,
  requestEntityTooLarge,
  serviceUnavailable,
  timedOut,
  tooManyRequests,
} from '@berth/api';
import { requestLimits, StoreError, type StoreErrorCode } from '@berth/store';

/** The `Retry-After` value for errors that a retry can resolve. */
const retryAfterSeconds = 1;

/**
 * The API error for each store error. Quorum loss has no `Retry-After`: kubectl would silently retry ten times, and the
 * user would not see the cause.
 */
const apiErrors: Readonly<Record<StoreErrorCode, (error: StoreError, operation: StoreOperation) => ApiError>> = {
  unavailable: ({ message }, operation) =>
    serviceUnavailable(
      operation === 'write'
        ? `no quorum: ${message}; nothing was applied`
        : `no quorum: ${message}; use ?consistency=stale to read this server's last known state`,
    ),
  timeout: ({ message }) => timedOut(message, 'unknown'),
  busy: ({ message }) => tooManyRequests(`${message}; nothing was applied`, retryAfterSeconds),
  'too-large': () => requestEntityTooLarge(requestLimits.txnBytes),
  'disk-full': ({ message }) => serviceUnavailable(`${message}; nothing was applied`),
  // The cause makes the controllers of a former leader stop instead of retrying.
  fenced: (error) => new ApiError('Conflict', `${error.message}; nothing was applied`, undefined, { cause: error }),
  compacted: ({ message }) => new ApiError('Expired', message),
  'future-revision': ({ message }) => timedOut(message, 'not-applied'),
  'not-yet': ({ message }) => timedOut(message, 'not-applied'),
  invalid: (error) => internalError('the store rejected the request', error),
  closed: () => serviceUnavailable('the server is shutting down', retryAfterSeconds),
};

export type StoreOperation = 'read' | 'write';

/** Converts any error to an `ApiError`: store errors by the table above, and unknown errors as internal errors. */
export function toApiError(error: unknown, operation: StoreOperation): ApiError {
  if (error instanceof ApiError) return error;
  if (error instanceof StoreError) return apiErrors[error.code](error, operation);
  return internalError('an unexpected error; see the server log for details', error);
}
