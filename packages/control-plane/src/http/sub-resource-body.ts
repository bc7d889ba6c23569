import { type BodyKind, readValue, type Strictness } from '@berth/registry';
import type { ApiCall } from './api-call.ts';
import { parsedBody } from './request-body.ts';

/** Parses and validates the body as the given kind. */
export function readBody<T extends object>(call: ApiCall, kind: BodyKind<T>, context: Strictness): T {
  const { repeatedKeys, value } = parsedBody(call, kind);
  return readValue(kind, value, { ...context, repeatedKeys });
}
