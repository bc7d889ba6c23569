import { type Binding, badRequest } from '@berth/api';
import { bindingKind, evictionKind, podBindingOf } from '@berth/registry';
import { type ApiResponse, successResponse } from '../../http/api-response.ts';
import { type ApiCall, nameOf } from '../api-call.ts';
import { parsedBody, readBody } from '../bodies/request-body.ts';
import { objectResponse } from '../responses/object-response.ts';
import { objectNameOf } from './object-handlers.ts';
import { writeContext } from './write-context.ts';

/** `POST …/pods/NAME/binding`: binds a pod to a node. */
export function bindNamed(call: ApiCall): Promise<ApiResponse> {
  return bind(call, readBody(call, bindingKind, writeContext(call)), nameOf(call));
}

/** `POST …/bindings`: binds the pod that the body names. */
export function bindPosted(call: ApiCall): Promise<ApiResponse> {
  const binding = readBody(call, bindingKind, writeContext(call));
  const name = binding.metadata?.name;
  if (name === undefined) throw badRequest('metadata.name: the name of the pod is required');
  return bind(call, binding, name);
}

async function bind(call: ApiCall, sent: Binding, pod: string): Promise<ApiResponse> {
  const binding = podBindingOf(sent, { namespace: call.path.namespace ?? '', pod });
  await call.server.registry.bind(binding, writeContext(call));
  return successResponse(201);
}

/** `POST …/pods/NAME/eviction`: a deletion that respects disruption budgets, used by `kubectl drain`. */
export async function evict(call: ApiCall): Promise<ApiResponse> {
  const context = writeContext(call);
  await call.server.registry.evict(objectNameOf(call), readBody(call, evictionKind, context), context);
  return successResponse(201);
}

/** `PUT …/namespaces/NAME/finalize`: removes finalizers from the spec of a namespace. */
export async function finalize(call: ApiCall): Promise<ApiResponse> {
  const { value, ...text } = parsedBody(call, call.kind);
  const context = { ...writeContext(call), ...text };
  const { written } = await call.server.registry.finalizeNamespace(nameOf(call), value, context);
  return objectResponse(call, written);
}
