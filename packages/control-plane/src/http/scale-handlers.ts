import { encodeObject, type Scale, scaleMessage, scaleResource } from '@berth/api';
import { applyPatch, readValue, scaleKind, scaleOf } from '@berth/registry';
import { revision } from '@berth/store';
import type { Answer } from './answer.ts';
import type { ApiCall } from './api-call.ts';
import { refuseForce } from './field-manager.ts';
import { objectAnswer } from './object-answer.ts';
import { objectNameOf } from './object-handlers.ts';
import { applyOf, isApply, patchOf } from './patch-body.ts';
import { getConsistency } from './read-consistency.ts';
import { readBody } from './sub-resource-body.ts';
import { writeContext } from './write-context.ts';

/** `…/scale`: the number of replicas of any workload in one common form. */

export async function getScale(call: ApiCall): Promise<Answer> {
  const { kind, query, server } = call;
  const workload = await server.registry.read(kind, objectNameOf(call), getConsistency(query));
  return scaleAnswer(call, scaleOf(kind, workload.object()));
}

export function updateScale(call: ApiCall): Promise<Answer> {
  const wanted = readBody(call, scaleKind, writeContext(call));
  return answer(call, () => wanted);
}

export async function patchScale(call: ApiCall): Promise<Answer> {
  if (isApply(call)) {
    const { context, patch } = applyOf(call);
    return scaleAnswer(call, await call.server.registry.applyScale(call.kind, objectNameOf(call), patch, context));
  }
  refuseForce(call);
  const patch = patchOf(call);
  const context = writeContext(call);
  return await answer(call, (current) => readValue(scaleKind, applyPatch(scaleMessage, patch, current), context));
}

async function answer(call: ApiCall, make: (current: Scale) => Scale): Promise<Answer> {
  const scale = await call.server.registry.scale(call.kind, objectNameOf(call), make, writeContext(call));
  return scaleAnswer(call, scale);
}

function scaleAnswer(call: ApiCall, scale: Scale): Answer {
  const modRevision = revision(Number(scale.metadata.resourceVersion ?? 0));
  return objectAnswer({ ...call, kind: scaleResource }, { value: encodeObject(scaleResource, scale), modRevision });
}
