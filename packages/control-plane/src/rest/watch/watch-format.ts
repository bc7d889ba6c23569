import type { Kind } from '@berth/api';
import { framed, type Transition } from '@berth/registry';
import type { World } from '@berth/world';
import type { MetaVersion, ResponseFormat } from '../../http/response-format.ts';
import { partialOf, type RowObject, rowOf, tableOf } from '../responses/object-table.ts';
import type { EventFormat } from './event-encoding.ts';

/** Encodes the events, bookmarks and final error of a watch, as one JSON document per line. */
export interface WatchFormat extends EventFormat {
  bookmark(revision: number, annotations?: Readonly<Record<string, string>>): Buffer;
  /** An ERROR event with a Status, after which the watch ends. */
  error(status: unknown): Buffer;
}

export function watchFormat(kind: Kind, form: ResponseFormat, included: RowObject, world: World): WatchFormat {
  switch (form.kind) {
    case 'object':
      return objectFormat(kind);
    case 'metadata':
      return metadataFormat(form.version);
    case 'table':
      return tableFormat(kind, form.version, included, world);
    default:
      return form satisfies never;
  }
}

function errorLine(status: unknown): Buffer {
  return line('ERROR', status);
}

const lineEnd = Buffer.from('}\n');
const opening = {
  ADDED: Buffer.from('{"type":"ADDED","object":'),
  MODIFIED: Buffer.from('{"type":"MODIFIED","object":'),
  DELETED: Buffer.from('{"type":"DELETED","object":'),
} as const;

/** Stored bytes between a prefix and a suffix. */
function objectFormat({ kind, apiVersion }: Kind): WatchFormat {
  return {
    key: 'object',
    error: errorLine,
    encode: ({ type, bytes }) => framed(opening[type], bytes, lineEnd),
    bookmark: (revision, annotations) => bookmarkLine({ kind, apiVersion }, revision, annotations),
  };
}

function metadataFormat(version: MetaVersion): WatchFormat {
  const head = { kind: 'PartialObjectMetadata', apiVersion: `meta.k8s.io/${version}` };
  return {
    key: `metadata ${version}`,
    error: errorLine,
    encode: (transition) => line(transition.type, partialOf(transition.object(), version)),
    bookmark: (revision, annotations) => bookmarkLine(head, revision, annotations),
  };
}

/** Every line includes the column definitions, so that watchers can share it even as their first event. */
function tableFormat(kind: Kind, version: MetaVersion, included: RowObject, world: World): WatchFormat {
  const encode = (transition: Transition): Buffer => {
    const object = transition.object();
    const row = rowOf(kind, version, object, included, world.clock.wallMs());
    const { resourceVersion } = object.metadata;
    return line(transition.type, tableOf(kind, version, { resourceVersion }, [row]));
  };
  return {
    key: `table ${version} ${included}`,
    error: errorLine,
    encode,
    bookmark: (revision, annotations) =>
      line('BOOKMARK', tableOf(kind, version, bookmarkMetadata(revision, annotations), [])),
  };
}

function bookmarkLine(
  head: { readonly kind: string; readonly apiVersion: string },
  revision: number,
  annotations: Readonly<Record<string, string>> | undefined,
): Buffer {
  return line('BOOKMARK', { ...head, metadata: bookmarkMetadata(revision, annotations) });
}

function bookmarkMetadata(
  revision: number,
  annotations: Readonly<Record<string, string>> | undefined,
): Readonly<Record<string, unknown>> {
  return { resourceVersion: String(revision), ...(annotations === undefined ? {} : { annotations }) };
}

function line(type: string, object: unknown): Buffer {
  return Buffer.from(`${JSON.stringify({ type, object })}\n`);
}
