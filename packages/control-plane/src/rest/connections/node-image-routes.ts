import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import {
  ApiError,
  badRequest,
  imageNodeOf,
  isNamespaceImage,
  type ListedImage,
  nodeImages,
  notFound,
  resources,
  serviceUnavailable,
} from '@berth/api';
import { architectureOf, imageRecordKey, withCopy, withImage, withStack } from '@berth/api/images';
import { storageKey } from '@berth/registry';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { writeImageRecord } from '../../images/record-writes.ts';
import { clientPresence } from '../../streams/client-presence.ts';
import { exchange } from '../../streams/proxy/proxy-exchange.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';
import { nodeFileQuestion } from './node-file-question.ts';

interface Route {
  readonly Params: { readonly namespace: string; readonly name: string };
}

/**
 * `nodeimages`: the images that one namespace has on the nodes. Authorization has checked the namespace of the path, and the agent confines the request to
 * it. Unlike with `nodes/proxy`, the client chooses neither the path nor the port that the agent is asked for. `app` must leave bodies unread.
 */
export function nodeImageRoutes(app: FastifyInstance, server: HandlerDependencies): void {
  const root = `/apis/${nodeImages.group}/v1/namespaces/:namespace/${nodeImages.plural}`;
  app.get(root, async () => ({ items: server.cache.of(resources.nodes).list().map(imageNodeOf) }));
  const serve =
    (handle: (call: Call) => Promise<unknown>) => async (request: FastifyRequest<Route>, reply: FastifyReply) => {
      const uid = await namespaceUid(server, request.params.namespace);
      const node = server.cache.of(resources.nodes).get(request.params.name);
      if (node === undefined) throw notFound({ group: '', resource: 'nodes' }, request.params.name);
      const given = new URL(request.url, 'http://server').searchParams;
      const query = { uid, name: given.get('name') ?? '', content: given.get('content') ?? 'image' };
      using presence = clientPresence({ reply, server });
      const body = await handle({
        server,
        request,
        query,
        stack: given.get('stack') ?? undefined,
        architecture: architectureOf(node),
        signal: presence.signal,
      });
      return reply.code(body === undefined ? 204 : 200).send(body);
    };
  app.get<Route>(`${root}/:name`, serve(list));
  app.post<Route>(`${root}/:name/load`, serve(load));
  app.post<Route>(`${root}/:name/files`, serve(files));
  app.post<Route>(
    `${root}/:name/inspect`,
    serve(async (call) => {
      const response = await askAgent(call, '/inspect');
      return response && JSON.parse(response);
    }),
  );
}

interface Call {
  readonly server: HandlerDependencies;
  readonly request: FastifyRequest<Route>;
  readonly query: Readonly<Record<'content' | 'name' | 'uid', string>>;
  /** The stack whose deploy loads the image. */
  readonly stack: string | undefined;
  readonly architecture: string;
  readonly signal: AbortSignal;
}

async function imagesOnNode(call: Call): Promise<readonly ListedImage[]> {
  return (JSON.parse((await askAgent(call, '')) ?? '') as { readonly items: readonly ListedImage[] }).items;
}

/** Leaves out images that differ from their record. Clients skip the load of a listed image, which would record it. */
async function list(call: Call): Promise<object> {
  const { architecture, server } = call;
  const isCurrent = ({ contentId, name: image }: ListedImage): boolean => {
    const recorded = server.cache.of(resources.loadedImages).get(imageRecordKey({ architecture, image }));
    return recorded === undefined || contentId === undefined || recorded.spec.contentId === contentId;
  };
  return { items: (await imagesOnNode(call)).filter(isCurrent) };
}

async function load(call: Call): Promise<object> {
  const {
    architecture,
    query: { name: image, uid },
    request,
    server,
  } = call;
  await askAgent(call, '/load');
  const { contentId, sizeBytes = 0 } = (await imagesOnNode(call)).find(({ name }) => name === image) ?? {};
  // The image may have been removed meanwhile.
  if (contentId === undefined || !isNamespaceImage(request.params.namespace, image)) return {};
  const loadedAtMs = Math.floor(server.world.clock.wallMs());
  const spec = { image, architecture, contentId, namespaceUid: uid, sizeBytes, loadedAtMs };
  await writeImageRecord(server, imageRecordKey(spec), (before) =>
    withCopy(withStack(withImage(before, spec), call.stack), request.params.name),
  );
  return {};
}

/** The response has no `files` if they are on another node. */
async function files(call: Call): Promise<object> {
  const question = await nodeFileQuestion(call.server, call.request.params, call.request.raw);
  const response = question && (await askAgent(call, '/files', Readable.from([Buffer.from(JSON.stringify(question))])));
  return response ? { files: JSON.parse(response) } : {};
}

/** By default, an action gets the body of the client's request. Resolves with undefined if the response has no content. */
async function askAgent(
  { query, request, server, signal }: Call,
  action: string,
  upload: Readable = request.raw,
): Promise<string | undefined> {
  const { name: nodeName, namespace } = request.params;
  const route = { kind: 'node', nodeName, podUid: '' } as const;
  const connection = await server.outbound.connectToTarget({ port: 0, route }, signal);
  const body = action === '' ? undefined : upload;
  const unreachable = (error: Error): never => {
    throw serviceUnavailable(`error trying to reach the agent of ${nodeName}: ${error.message}`);
  };
  const path = `/images/${namespace}${action}?${new URLSearchParams(query)}`;
  const { message } = await exchange(connection, 'localhost', {
    method: body === undefined ? 'GET' : 'POST',
    path,
    headers: {},
    body,
  }).catch(unreachable);
  const response = (await text(message).catch(unreachable)).trim();
  // The agent may respond before the upload has finished.
  body?.unpipe().resume();
  switch (message.statusCode) {
    case 200:
      return response;
    case 204:
      return undefined;
    case 400:
      throw badRequest(response);
    default:
      throw new ApiError('InternalError', `${nodeName}: ${response}`);
  }
}

/** A client may have created the namespace a moment ago, through another server. */
export async function namespaceUid({ cache, store }: HandlerDependencies, name: string): Promise<string> {
  const from = storageKey(resources.namespaces, { name });
  await cache.waitFor((await store.range({ from, consistency: { kind: 'linearizable' } })).revision);
  const namespace = cache.of(resources.namespaces).get(name);
  if (namespace === undefined) throw notFound({ group: '', resource: 'namespaces' }, name);
  return namespace.metadata.uid;
}
