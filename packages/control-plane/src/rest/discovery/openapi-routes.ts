import { setImmediate } from 'node:timers/promises';
import { type Kind, type Resumable, routeNotFound } from '@berth/api';
import type { KindDirectory } from '@berth/registry';
import { KeyedMutex, onDemand, runInTurns, type World } from '@berth/world';
import type { FastifyInstance, FastifyReply } from 'fastify';
import type { ExtensionApis } from '../../aggregation/extension-apis.ts';
import type { endpointDocument } from '../../endpoints/openapi-document.ts';
import { parseAccept } from '../../http/media-type.ts';
import { type EncodedDocument, type PublishedKind, v2Json, v2Protobuf, v3Json } from './openapi-content.ts';
import { openApiV2Protobuf } from './openapi-v2-protobuf.ts';

const endpoints = onDemand<{ endpointDocument: typeof endpointDocument }>(
  import.meta.url,
  '../../endpoints/openapi-document.ts',
);

/**
 * `/openapi/v3` is an index with one document per group version, which `kubectl` uses to validate, patch and explain.
 * Each URL contains the document's hash, so clients can cache it indefinitely. `/openapi/v2` is a single document for
 * older clients. The document of `/berth/v1` is not in the index, whose entries are group versions.
 */
export function openApiRoutes(
  app: FastifyInstance,
  kinds: KindDirectory,
  world: World,
  extensions?: ExtensionApis,
): void {
  const groups = kinds.derived((all) => Map.groupBy(all, pathOf));
  const documentOf = documentCache(world, (name) =>
    name.startsWith('v2') ? [...kinds.all, ...extensionKinds(extensions)] : groups().get(name),
  );

  app.get('/openapi/v2', async ({ headers }, reply) => {
    const wantsProtobuf = parseAccept(headers.accept).some(({ type }) => type.endsWith('+protobuf'));
    const { bytes, hash } = await (wantsProtobuf ? documentOf('v2.pb', v2Protobuf) : documentOf('v2.json', v2Json));
    const tag = JSON.stringify(hash);
    void reply.header('etag', tag);
    if (headers['if-none-match'] === tag) return reply.code(304).send();
    return wantsProtobuf ? reply.header('content-type', openApiV2Protobuf).send(bytes) : json(reply, bytes);
  });
  app.get('/openapi/v3', async (_request, reply) => {
    const paths: Record<string, { readonly serverRelativeURL: string }> = {};
    for (const path of groups().keys())
      paths[path] = { serverRelativeURL: `/openapi/v3/${path}?hash=${(await documentOf(path, v3Json)).hash}` };
    // Extension API servers provide their own documents.
    for (const { group, openApiUrl, version } of extensions?.all ?? [])
      if (openApiUrl !== undefined) paths[`apis/${group}/${version}`] = { serverRelativeURL: openApiUrl };
    return json(reply, Buffer.from(JSON.stringify({ paths })));
  });
  app.get<{ Params: { '*': string } }>('/openapi/v3/*', async ({ params, query }, reply) => {
    if (!groups().has(params['*'])) throw routeNotFound();
    const document = await documentOf(params['*'], v3Json);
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

type Encoder = (kinds: readonly PublishedKind[]) => Resumable<EncodedDocument>;

/** Builds one document at a time, on request, and keeps it until its own kinds change. */
function documentCache(
  world: World,
  kindsOf: (name: string) => readonly PublishedKind[] | undefined,
): (name: string, encode: Encoder) => Promise<EncodedDocument> {
  const built = new Map<string, EncodedDocument & { readonly kinds: readonly PublishedKind[] }>();
  const mutex = new KeyedMutex();
  const current = (name: string): EncodedDocument | undefined => {
    const [known, kinds] = [built.get(name), kindsOf(name)];
    return known?.kinds.length === kinds?.length && kinds?.every((kind, at) => kind === known?.kinds[at])
      ? known
      : undefined;
  };
  const build = async (name: string, encode: Encoder): Promise<EncodedDocument> => {
    for (const other of built.keys()) if (current(other) === undefined) built.delete(other);
    // Many small documents in a row must not share one turn.
    await setImmediate();
    const kinds = kindsOf(name) ?? [];
    const document = { ...(await runInTurns(world, encode(kinds))), kinds };
    built.set(name, document);
    return document;
  };
  return async (name, encode) =>
    current(name) ?? (await mutex.run('', async () => current(name) ?? (await build(name, encode))));
}

function extensionKinds(extensions: ExtensionApis | undefined): ReadonlySet<string> {
  const types = extensions?.all.flatMap(({ group, resources, version }) =>
    resources
      // A subresource may have a kind of another group, such as Scale.
      .filter((resource) => (resource.group || group) === group)
      .flatMap(({ kind, verbs }) => (verbs.includes('list') ? [kind, `${kind}List`] : [kind]))
      .map((kind) => `${group}/${version}/${kind}`),
  );
  return new Set(types);
}

function pathOf({ group, apiVersion }: Kind): string {
  return group === '' ? `api/${apiVersion}` : `apis/${apiVersion}`;
}

function json(reply: FastifyReply, bytes: Buffer): FastifyReply {
  return reply.header('content-type', 'application/json').send(bytes);
}
