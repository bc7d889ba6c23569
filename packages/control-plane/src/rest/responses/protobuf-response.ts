import { bodyMessages, type Kind, listMeta, statusMessage } from '@berth/api';
import { parseExactJson } from '@berth/api/basics';
import type { ApiResponse } from '../../http/api-response.ts';
import { negotiateFormat } from '../../http/response-format.ts';
import type { ApiCall } from '../api-call.ts';
import type { WatchFormat } from '../watch/watch-format.ts';
import { encoded, field, inEnvelope } from './protobuf-writer.ts';

// Objects are stored as JSON, so a client that accepts JSON gets that. For other clients, the JSON is converted.

const protobufType = 'application/vnd.kubernetes.protobuf';
export const protobufWatchType: string = `${protobufType};stream=watch`;

type RequestedKind = Pick<ApiCall, 'kind' | 'request'>;

/** If the client accepts only protobuf, returns its `Accept` header with JSON substituted. Otherwise undefined. */
export function acceptAsJson({ kind, request }: RequestedKind): string | undefined {
  const { accept = '' } = request.headers;
  if (kind.jsonOnly === true || !accept.includes(protobufType) || negotiateFormat(accept) !== undefined)
    return undefined;
  // A table has no protobuf encoding.
  const entries = accept.split(',').filter((entry) => !/as="?Table/.test(entry));
  return entries.join(',').replaceAll(protobufType, 'application/json');
}

/** Converts a response to protobuf if the client requires that and the response is an API object. */
export function inAcceptedEncoding(call: RequestedKind, response: ApiResponse): ApiResponse {
  if (response.kind !== 'whole' || response.contentType !== 'application/json' || acceptAsJson(call) === undefined)
    return response;
  const body = protobufOf(call.kind, parsed(response.body) as Typed);
  return body === undefined ? response : { ...response, contentType: protobufType, body };
}

/** Events as `WatchEvent { 1: type, 2: RawExtension { 1: object } }`. Over HTTP, each has its length in four bytes before it. */
export function protobufWatchFormat(
  kind: Kind,
  form: WatchFormat,
  { framed }: { readonly framed: boolean },
): WatchFormat {
  const convert = (line: Buffer): Buffer => {
    const { type, object } = parsed(line) as { readonly type: string; readonly object: Typed };
    const event = Buffer.concat([
      field(1, Buffer.from(type)),
      field(2, field(1, protobufOf(kind, object) ?? Buffer.alloc(0))),
    ]);
    const length = Buffer.alloc(4);
    length.writeUInt32BE(event.length);
    return framed ? Buffer.concat([length, event]) : event;
  };
  return {
    key: `protobuf ${framed} ${form.key}`,
    encode: (transition) => convert(form.encode(transition)),
    bookmark: (revision, annotations) => convert(form.bookmark(revision, annotations)),
    error: (status) => convert(form.error(status)),
  };
}

interface Typed {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: object;
  readonly items?: readonly object[];
}

function parsed(json: Uint8Array): unknown {
  return parseExactJson(new TextDecoder().decode(json));
}

/** Partial objects have only `metadata`, which is field 1 of every kind. */
function protobufOf(kind: Kind, value: Typed): Buffer | undefined {
  if (value.kind === kind.listKind || value.kind === 'PartialObjectMetadataList') {
    const items = (value.items ?? []).map((item) => field(2, encoded(kind.message, item)));
    return inEnvelope(value, Buffer.concat([field(1, encoded(listMeta, value.metadata)), ...items]));
  }
  const known = [
    kind,
    { kind: 'PartialObjectMetadata', message: kind.message },
    { kind: 'Status', message: statusMessage },
    ...bodyMessages,
  ];
  const message = known.find((each) => each.kind === value.kind)?.message;
  return message && inEnvelope(value, encoded(message, value));
}
