import { patchMediaTypes, unsupportedMediaType } from '@berth/api';
import type { ObjectPatch, PatchType } from '@berth/registry';
import type { ApiCall } from './api-call.ts';
import { parseJson } from './json-text.ts';
import { parseMediaType } from './media-type.ts';
import { type ParsedBody, textOf } from './request-body.ts';

const typeByContent: Readonly<Record<string, PatchType>> = {
  'application/json-patch+json': 'json',
  'application/merge-patch+json': 'merge',
  'application/strategic-merge-patch+json': 'strategic',
};

const applyType = 'application/apply-patch+yaml';

/** Whether the body is what a manager wants of an object, and no change of it. */
export function isApply(call: ApiCall): boolean {
  return parseMediaType(call.request.headers['content-type'] ?? '').type === applyType;
}

/** The patch in the body; 415 for types that are not served. */
export function patchOf(call: ApiCall): ObjectPatch & Pick<ParsedBody, 'repeatedKeys'> {
  const sent = parseMediaType(call.request.headers['content-type'] ?? '').type;
  const served = patchMediaTypes(call.kind);
  const type = served.includes(sent) ? typeByContent[sent] : undefined;
  if (type === undefined) throw unsupportedMediaType(served);
  const { json, repeatedKeys } = textOf(call, 'json');
  return { type, value: parseJson(json, 'error decoding patch'), repeatedKeys };
}
