import { encodeObject, type Scale, scaleMessage, scaleResource } from '@berth/api';
import { applyPatch, readValue, scaleKind, scaleOf } from '@berth/registry';
import { revision } from '@berth/store';
import type { ApiResponse } from '../../http/api-response.ts';
import type { ApiCall } from '../api-call.ts';
import { applyOf, isApply, patchOf } from '../bodies/patch-body.ts';
import { readBody } from '../bodies/request-body.ts';
import { getConsistency } from '../read-consistency.ts';
import { objectResponse } from '../responses/object-response.ts';
import { rejectForce } from './field-manager.ts';
import { objectNameOf } from './object-handlers.ts';
import { writeContext } from './write-context.ts';

/** `…/scale`: the number of replicas of any workload in one common form. */

export async function getScale(call: ApiCall): Promise<ApiResponse> {
  const { kind, query, server } = call;
  const workload = await server.registry.read(kind, objectNameOf(call), getConsistency(query));
  return scaleResponse(call, scaleOf(kind, workload.object()));
}

export function updateScale(call: ApiCall): Promise<ApiResponse> {
  const wanted = readBody(call, scaleKind, writeContext(call));
  return respond(call, () => wanted);
}

export async function patchScale(call: ApiCall): Promise<ApiResponse> {
  if (isApply(call)) {
    const { context, patch } = applyOf(call);
    return scaleResponse(call, await call.server.registry.applyScale(call.kind, objectNameOf(call), patch, context));
  }
  rejectForce(call);
  const patch = patchOf(call);
  const context = writeContext(call);
  return await respond(call, (current) => readValue(scaleKind, applyPatch(scaleMessage, patch, current), context));
}

async function respond(call: ApiCall, make: (current: Scale) => Scale): Promise<ApiResponse> {
  const scale = await call.server.registry.scale(call.kind, objectNameOf(call), make, writeContext(call));
  return scaleResponse(call, scale);
}

function scaleResponse(call: ApiCall, scale: Scale): ApiResponse {
  const modRevision = revision(Number(scale.metadata.resourceVersion ?? 0));
  return objectResponse({ ...call, kind: scaleResource }, { value: encodeObject(scaleResource, scale), modRevision });
}
