import { createHash } from 'node:crypto';
import { type Kind, openApiDocument, routeNotFound } from '@berth/api';
import type { KindDirectory } from '@berth/registry';
import { onDemand } from '@berth/world';
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { ExtensionApi, ExtensionApis } from '../../aggregation/extension-apis.ts';
import type { endpointDocument } from '../../endpoints/openapi-document.ts';
import { parseAccept } from '../../http/media-type.ts';
import { openApiV2Document } from './openapi-v2.ts';
import { openApiV2Message, openApiV2Protobuf } from './openapi-v2-protobuf.ts';

const endpoints = onDemand<{ endpointDocument: typeof endpointDocument }>(
  import.meta.url,
  '../../endpoints/openapi-document.ts',
);

interface Document {
  readonly bytes: Buffer;
  readonly hash: string;
}

interface IndexEntry {
  readonly serverRelativeURL: string;
}

interface Documents {
  readonly paths: Readonly<Record<string, IndexEntry>>;
  readonly index: Buffer;
  /** By `api/v1`, `apis/apps/v1`. */
  readonly byPath: ReadonlyMap<string, Document>;
}

/**
 * `/openapi/v3` is an index with one document per group version, which `kubectl` uses to validate, patch and explain.
 * Each URL contains the document's hash, so clients can cache it indefinitely. `/openapi/v2` is a single document for
 * older clients. The document of `/berth/v1` is not in the index, whose entries are group versions.
 */
export function openApiRoutes(app: FastifyInstance, kinds: KindDirectory, extensions?: ExtensionApis): void {
  const documents = kinds.derived(makeDocuments);
  const v2Json = kinds.derived((all) => hashed(Buffer.from(JSON.stringify(openApiV2Document(all)))));
  const v2Protobuf = kinds.derived((all) => hashed(openApiV2Message(openApiV2Document(all))));

  app.get('/openapi/v2', ({ headers }, reply) => {
    const wantsProtobuf = parseAccept(headers.accept).some(({ type }) => type.endsWith('+protobuf'));
    const { bytes, hash } = wantsProtobuf ? v2Protobuf() : v2Json();
    const tag = JSON.stringify(hash);
    void reply.header('etag', tag);
    if (headers['if-none-match'] === tag) return reply.code(304).send();
    return wantsProtobuf ? reply.header('content-type', openApiV2Protobuf).send(bytes) : json(reply, bytes);
  });
  app.get('/openapi/v3', (_request, reply) => json(reply, indexOf(documents(), extensions?.all ?? [])));
  app.get<{ Params: { '*': string } }>('/openapi/v3/*', ({ params, query }, reply) => {
    const document = documents().byPath.get(params['*']);
    if (document === undefined) throw routeNotFound();
    const asked = (query as { readonly hash?: string }).hash;
    if (asked === document.hash) void reply.header('cache-control', 'public, immutable, max-age=31536000');
    return json(reply, document.bytes);
  });
  let endpointBytes: Buffer | undefined;
  app.get('/berth/v1/openapi.json', (_request, reply) => {
    endpointBytes ??= Buffer.from(JSON.stringify(endpoints().endpointDocument()));
    return json(reply, endpointBytes);
  });
}

/** Generated on the first request, so that startup is not delayed. */
function makeDocuments(kinds: readonly Kind[]): Documents {
  const byPath = new Map<string, Document>();
  for (const [path, members] of Map.groupBy(kinds, pathOf)) byPath.set(path, documentOf(members));
  const paths = Object.fromEntries([...byPath].map(([path, { hash }]) => [path, entry(path, hash)]));
  return { byPath, paths, index: Buffer.from(JSON.stringify({ paths })) };
}

/** Extension API servers provide their own OpenAPI documents. */
function indexOf({ index, paths }: Documents, extensions: readonly ExtensionApi[]): Buffer {
  const described = extensions.flatMap(({ group, openApiUrl, version }) =>
    openApiUrl === undefined ? [] : [[`apis/${group}/${version}`, { serverRelativeURL: openApiUrl }] as const],
  );
  if (described.length === 0) return index;
  return Buffer.from(JSON.stringify({ paths: { ...paths, ...Object.fromEntries(described) } }));
}

function entry(path: string, hash: string): IndexEntry {
  return { serverRelativeURL: `/openapi/v3/${path}?hash=${hash}` };
}

function pathOf({ group, apiVersion }: Kind): string {
  return group === '' ? `api/${apiVersion}` : `apis/${apiVersion}`;
}

function documentOf(members: readonly Kind[]): Document {
  return hashed(Buffer.from(JSON.stringify(openApiDocument(members))));
}

function hashed(bytes: Buffer): Document {
  return { bytes, hash: createHash('sha512').update(bytes).digest('hex').slice(0, 64).toUpperCase() };
}

function json(reply: FastifyReply, bytes: Buffer): FastifyReply {
  return reply.header('content-type', 'application/json').send(bytes);
}
