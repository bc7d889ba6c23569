import { patchMediaTypes, unsupportedMediaType } from '@berth/api';
import { parseExactJson } from '@berth/api/basics';
import type { ApplyPatch, ObjectPatch, PatchType, WriteContext } from '@berth/registry';
import { parseJson } from '../../http/json-text.ts';
import { parseMediaType } from '../../http/media-type.ts';
import type { ApiCall } from '../api-call.ts';
import { applierOf } from '../objects/field-manager.ts';
import { writeContext } from '../objects/write-context.ts';
import { type ParsedBody, textOf } from './request-body.ts';

const typeByContent: Readonly<Record<string, PatchType>> = {
  'application/json-patch+json': 'json',
  'application/merge-patch+json': 'merge',
  'application/strategic-merge-patch+json': 'strategic',
};

const applyType = 'application/apply-patch+yaml';

/** Whether the request is a server-side apply. */
export function isApply(call: ApiCall): boolean {
  return parseMediaType(call.request.headers['content-type'] ?? '').type === applyType;
}

/** Parses the patch in the body. Throws 415 for unsupported patch types. */
export function patchOf(call: ApiCall): ObjectPatch & Pick<ParsedBody, 'repeatedKeys'> {
  const sent = parseMediaType(call.request.headers['content-type'] ?? '').type;
  const served = patchMediaTypes(call.kind);
  const type = served.includes(sent) ? typeByContent[sent] : undefined;
  if (type === undefined) throw unsupportedMediaType(served);
  const { json, repeatedKeys } = textOf(call, 'json');
  return { type, value: parseJson(json, 'error decoding patch'), repeatedKeys };
}

/** The body of a server-side apply, with its manager. The apply itself records the owners, so the context names none. */
export function applyOf(call: ApiCall): { readonly patch: ApplyPatch; readonly context: WriteContext } {
  const { fieldManager: _, ...context } = writeContext(call);
  const { json, repeatedKeys } = textOf(call, 'yaml');
  return { patch: { ...applierOf(call), value: parseExactJson(json) }, context: { ...context, repeatedKeys } };
}
