/**
 * Why a request failed, as `metav1.Status.reason`. Every API error of Berth has one of these reasons. `NotImplemented`
 * is specific to Berth; all others come from Kubernetes.
 */
export type StatusReason =
  | 'BadRequest'
  | 'Unauthorized'
  | 'Forbidden'
  | 'NotFound'
  | 'MethodNotAllowed'
  | 'NotAcceptable'
  | 'AlreadyExists'
  | 'Conflict'
  | 'Gone'
  | 'Expired'
  | 'RequestEntityTooLarge'
  | 'UnsupportedMediaType'
  | 'Invalid'
  | 'TooManyRequests'
  | 'InternalError'
  | 'ServerTimeout'
  | 'NotImplemented'
  | 'ServiceUnavailable'
  | 'Timeout';

export interface StatusReasonInfo {
  readonly httpCode: number;
  readonly meaning: string;
  /** Whether the same request, sent again without a change, may succeed. */
  readonly retry: boolean;
}

export const statusReasons: Readonly<Record<StatusReason, StatusReasonInfo>> = {
  BadRequest: { httpCode: 400, meaning: 'the request or its body cannot be understood', retry: false },
  Unauthorized: { httpCode: 401, meaning: 'the credentials are missing or invalid', retry: false },
  Forbidden: { httpCode: 403, meaning: 'the requester is authenticated but the request is not allowed', retry: false },
  NotFound: { httpCode: 404, meaning: 'the object or the route does not exist', retry: false },
  MethodNotAllowed: { httpCode: 405, meaning: 'the resource does not support this verb', retry: false },
  NotAcceptable: { httpCode: 406, meaning: 'the server supports none of the accepted media types', retry: false },
  AlreadyExists: { httpCode: 409, meaning: 'an object of this name exists', retry: false },
  Conflict: { httpCode: 409, meaning: 'the current state of the object conflicts with the request', retry: false },
  Gone: { httpCode: 410, meaning: 'the requested resource is no longer available', retry: false },
  Expired: {
    httpCode: 410,
    meaning: 'the resource version or continue token is older than the retained history',
    retry: false,
  },
  RequestEntityTooLarge: { httpCode: 413, meaning: 'the request body exceeds the size limit', retry: false },
  UnsupportedMediaType: {
    httpCode: 415,
    meaning: 'the content type of the request body is not supported',
    retry: false,
  },
  Invalid: { httpCode: 422, meaning: 'the object failed validation; the causes list each invalid field', retry: false },
  TooManyRequests: { httpCode: 429, meaning: 'rejected to protect the server or a disruption budget', retry: true },
  InternalError: { httpCode: 500, meaning: 'an error occurred in the server; see its log for details', retry: true },
  ServerTimeout: { httpCode: 500, meaning: 'the server timed out; nothing was changed', retry: true },
  NotImplemented: {
    httpCode: 501,
    meaning: 'Kubernetes has this feature, but Berth does not support it',
    retry: false,
  },
  ServiceUnavailable: {
    httpCode: 503,
    meaning: 'the server is temporarily unavailable, e.g. without quorum; nothing was changed',
    retry: true,
  },
  Timeout: { httpCode: 504, meaning: 'the request timed out; a write may have been applied', retry: true },
};
