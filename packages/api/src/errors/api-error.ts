import type { StatusDetails, StatusFields } from './status.ts';
import { type StatusReason, statusReasons } from './status-reason.ts';

/** Overrides for an error that is relayed from another component: the client sees that component's code and reason. */
export interface ApiErrorOptions extends ErrorOptions {
  readonly code?: number;
  /** An empty string omits the reason. */
  readonly reason?: string;
}

/** An error as the client sees it. It is thrown inside the server, and the HTTP layer responds with `status`. */
export class ApiError extends Error {
  readonly reason: StatusReason;
  readonly code: number;
  readonly status: StatusFields & { readonly metadata?: object; readonly code: number };

  constructor(reason: StatusReason, message: string, details?: StatusDetails, options: ApiErrorOptions = {}) {
    super(message, 'cause' in options ? { cause: options.cause } : undefined);
    this.name = 'ApiError';
    this.reason = reason;
    this.code = options.code ?? statusReasons[reason].httpCode;
    const reportedReason = options.reason ?? reason;
    this.status = {
      kind: 'Status',
      apiVersion: 'v1',
      metadata: {},
      status: 'Failure',
      message,
      ...(reportedReason === '' ? {} : { reason: reportedReason }),
      ...(details === undefined ? {} : { details }),
      code: this.code,
    };
  }
}

/** Whether the API rejected this request, for example for a quota. That says nothing about the server's health. */
export function isClientError(error: unknown): boolean {
  return error instanceof ApiError && error.code < 500;
}
