import { summarizerFor } from '@berth/api';
import { formatYaml } from '@berth/api/basics';
import {
  decodeStored,
  listBytes,
  type ObjectPage,
  queryFlag,
  type StoredBytes,
  type StoredObject,
  withResourceVersion,
} from '@berth/registry';
import { type ApiResponse, jsonBytes } from '../../http/api-response.ts';
import { contentTypes, type Encoding, type ResponseFormat } from '../../http/response-format.ts';
import { type ApiCall, formatOf, includedObject } from '../api-call.ts';
import { partialOf, rowOf, tableOf } from './object-table.ts';

/** One stored object in the format that the client accepts. Plain JSON uses the stored bytes. */
export function objectResponse(call: ApiCall, bytes: StoredBytes, code = 200): ApiResponse {
  const form = formatOf(call);
  if (form.kind === 'object' && form.encoding === 'json')
    return whole(call, form, withResourceVersion(bytes), code, bytes.modRevision);
  const value = shaped(call, form, decodeStored(bytes));
  return whole(call, form, write(value, form.encoding), code, bytes.modRevision);
}

function shaped(call: ApiCall, form: ResponseFormat, object: StoredObject): unknown {
  switch (form.kind) {
    case 'object':
      return object;
    case 'metadata':
      return partialOf(object, form.version);
    case 'table': {
      const { resourceVersion } = object.metadata;
      const row = rowOf(call.kind, form.version, object, includedObject(call.query), nowMs(call));
      return tableOf(call.kind, form.version, { resourceVersion }, [row]);
    }
    default:
      return form satisfies never;
  }
}

/** A page of a list in the format that the client accepts. Plain JSON concatenates the stored bytes. */
export function listResponse(call: ApiCall, page: ObjectPage): ApiResponse {
  const form = formatOf(call);
  const metadata = {
    resourceVersion: String(page.revision),
    ...continuation(call, form, page),
    ...(page.remaining === undefined ? {} : { remainingItemCount: page.remaining }),
  };
  const { listKind, apiVersion } = call.kind;
  const head = { kind: listKind, apiVersion, ...metadata };
  // As in Kubernetes, items of custom resource lists include kind and apiVersion, which untyped clients need.
  const namesKinds = call.kind.isCustom === true;
  // `glance` is the original name of `summary`.
  const isSummary = queryFlag(call.query, 'summary') === true || queryFlag(call.query, 'glance') === true;
  const glance = isSummary ? summarizerFor(call.kind.kind) : undefined;
  if (form.kind === 'object' && glance !== undefined) {
    const items = page.items.map((item) => glance(decodeStored(item)));
    return whole(call, form, write({ kind: listKind, apiVersion, metadata, items }, form.encoding), 200, page.revision);
  }
  if (form.kind === 'object' && form.encoding === 'json')
    return whole(call, form, listBytes(head, page.items, { namesKinds }), 200, page.revision);
  const objects = page.items.map(decodeStored);
  const value = shapedList(call, form, metadata, objects);
  return whole(call, form, write(value, form.encoding), 200, page.revision);
}

/** Custom resource lists have an empty `continue` field on the last page. */
function continuation({ kind }: ApiCall, form: ResponseFormat, page: ObjectPage): { readonly continue?: string } {
  const next = page.continue ?? (kind.isCustom === true && form.kind === 'object' ? '' : undefined);
  return next === undefined ? {} : { continue: next };
}

function shapedList(
  call: ApiCall,
  form: ResponseFormat,
  metadata: Readonly<Record<string, unknown>>,
  objects: readonly StoredObject[],
): unknown {
  const { kind } = call;
  switch (form.kind) {
    case 'object':
      return {
        kind: kind.listKind,
        apiVersion: kind.apiVersion,
        metadata,
        items: kind.isCustom === true ? objects : objects.map(withoutKind),
      };
    case 'metadata':
      return {
        kind: 'PartialObjectMetadataList',
        apiVersion: `meta.k8s.io/${form.version}`,
        metadata,
        items: objects.map((object) => partialOf(object, form.version)),
      };
    case 'table': {
      const included = includedObject(call.query);
      const at = nowMs(call);
      const rows = objects.map((object) => rowOf(kind, form.version, object, included, at));
      return tableOf(kind, form.version, metadata, rows);
    }
    default:
      return form satisfies never;
  }
}

/** Items omit kind and apiVersion, because the list has them. */
function withoutKind({ kind: _kind, apiVersion: _apiVersion, ...object }: StoredObject): object {
  return object;
}

/** A response for a value that is not a stored object, such as a Scale. */
export function valueResponse(value: unknown, encoding: Encoding, code = 200): ApiResponse {
  return { kind: 'whole', code, contentType: contentTypes[encoding], body: write(value, encoding) };
}

function whole(call: ApiCall, form: ResponseFormat, body: Uint8Array, code: number, revision: number): ApiResponse {
  const headers = { 'berth-revision': String(revision), ...momentHeader(call) };
  return { kind: 'whole', code, contentType: contentTypes[form.encoding], body, headers };
}

function write(value: unknown, encoding: Encoding): Buffer {
  return encoding === 'json' ? jsonBytes(value) : Buffer.from(formatYaml(value));
}

/** Gives clients the revision with which to read other objects at the same point in history. */
function momentHeader({ moment }: ApiCall): Readonly<Record<string, string>> {
  return moment === undefined ? {} : { 'berth-moment': `${moment.revision} ${new Date(moment.wallMs).toISOString()}` };
}

/** Ages are relative to the requested point in history. */
function nowMs(call: ApiCall): number {
  return call.moment?.wallMs ?? call.server.world.clock.wallMs();
}
