import { type Binding, badRequest } from '@berth/api';
import { bindingKind, podBindingOf } from '@berth/registry';
import { type ApiCall, nameOf } from './api-call.ts';
import { type ApiResponse, successResponse } from './api-response.ts';
import { readBody } from './sub-resource-body.ts';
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
