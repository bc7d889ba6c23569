import { evictionKind } from '@berth/registry';
import type { ApiCall } from './api-call.ts';
import { type ApiResponse, successResponse } from './api-response.ts';
import { objectNameOf } from './object-handlers.ts';
import { readBody } from './sub-resource-body.ts';
import { writeContext } from './write-context.ts';

/** `POST …/pods/NAME/eviction`: a deletion that respects disruption budgets, used by `kubectl drain`. */
export async function evict(call: ApiCall): Promise<ApiResponse> {
  const context = writeContext(call);
  await call.server.registry.evict(objectNameOf(call), readBody(call, evictionKind, context), context);
  return successResponse(201);
}
