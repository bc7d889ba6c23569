import { type Scale, scaleMessage } from '@berth/api';
import { applyPatch, readValue, scaleKind, scaleOf } from '@berth/registry';
import type { Answer } from './answer.ts';
import { type ApiCall, plainEncodingOf } from './api-call.ts';
import { valueAnswer } from './object-answer.ts';
import { objectNameOf } from './object-handlers.ts';
import { patchOf } from './patch-body.ts';
import { getConsistency } from './read-consistency.ts';
import { readBody } from './sub-resource-body.ts';
import { writeContext } from './write-context.ts';

/** `…/scale`: the number of replicas of any workload in one common form. */

export async function getScale(call: ApiCall): Promise<Answer> {
  const { kind, query, server } = call;
  const workload = await server.registry.read(kind, objectNameOf(call), getConsistency(query));
  return valueAnswer(scaleOf(kind, workload.object()), plainEncodingOf(call));
}

export function updateScale(call: ApiCall): Promise<Answer> {
  const wanted = readBody(call, scaleKind, writeContext(call));
  return answer(call, () => wanted);
}

export function patchScale(call: ApiCall): Promise<Answer> {
  const patch = patchOf(call);
  const context = writeContext(call);
  return answer(call, (current) => readValue(scaleKind, applyPatch(scaleMessage, patch, current), context));
}

async function answer(call: ApiCall, make: (current: Scale) => Scale): Promise<Answer> {
  const scale = await call.server.registry.scale(call.kind, objectNameOf(call), make, writeContext(call));
  return valueAnswer(scale, plainEncodingOf(call));
}
