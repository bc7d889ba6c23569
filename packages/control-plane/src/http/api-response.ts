import type { ApiError } from '@berth/api';

/** The result of a handler. `streamed` means that the handler has written the response itself. */
export type ApiResponse =
  | {
      readonly kind: 'whole';
      readonly code: number;
      readonly contentType: string;
      readonly body: Uint8Array;
      readonly headers?: Readonly<Record<string, string>>;
    }
  | { readonly kind: 'streamed' };

/** Ends with a newline, as in Kubernetes, so that responses can be concatenated. */
export function jsonBytes(value: unknown): Buffer {
  return Buffer.from(`${JSON.stringify(value)}\n`);
}

function jsonResponse(value: unknown, code = 200): ApiResponse {
  return { kind: 'whole', code, contentType: 'application/json', body: jsonBytes(value) };
}

/** An error as a Kubernetes `Status`. It is always JSON, regardless of the Accept header. */
export function statusResponse(error: ApiError): ApiResponse {
  const retryAfterSeconds = error.status.details?.retryAfterSeconds;
  return {
    ...(jsonResponse(error.status, error.code) as Extract<ApiResponse, { kind: 'whole' }>),
    ...(retryAfterSeconds === undefined ? {} : { headers: { 'retry-after': String(retryAfterSeconds) } }),
  };
}

/** A `Success` status, for operations that return no object. */
export function successResponse(
  code: number,
  details?: { readonly name: string; readonly group?: string; readonly kind: string; readonly uid?: string },
): ApiResponse {
  return jsonResponse(
    {
      kind: 'Status',
      apiVersion: 'v1',
      metadata: {},
      status: 'Success',
      ...(details === undefined ? {} : { details }),
      ...(details === undefined ? { code } : {}),
    },
    code,
  );
}
