import { type ApiCall, nameOf } from './api-call.ts';
import type { ApiResponse } from './api-response.ts';
import { objectResponse } from './object-response.ts';
import { parsedBody } from './request-body.ts';
import { writeContext } from './write-context.ts';

/** `PUT …/namespaces/NAME/finalize`: removes finalizers from the spec of a namespace. */
export async function finalize(call: ApiCall): Promise<ApiResponse> {
  const { value, ...text } = parsedBody(call, call.kind);
  const context = { ...writeContext(call), ...text };
  const { written } = await call.server.registry.finalizeNamespace(nameOf(call), value, context);
  return objectResponse(call, written);
}
