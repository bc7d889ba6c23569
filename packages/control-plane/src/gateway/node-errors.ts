import { ApiError, type Status } from '@berth/api';

/** Converts a JSON `metav1.Status` to an error. Empty input means success. */
export function statusError(bytes: Uint8Array): ApiError | undefined {
  if (bytes.length === 0) return undefined;
  const sent = JSON.parse(Buffer.from(bytes).toString()) as Status;
  const reason = (sent.reason ?? 'InternalError') as ApiError['reason'];
  return new ApiError(reason, sent.message ?? 'the node rejected the request without a reason', sent.details);
}

export function unreachable(nodeName: string, why: string, cause?: unknown): ApiError {
  return new ApiError('ServiceUnavailable', `node ${nodeName} cannot be reached: ${why}`, undefined, { cause });
}
