import { text } from 'node:stream/consumers';
import { ApiError, badRequest, imageNodeOf, nodeImages, notFound, resources, serviceUnavailable } from '@berth/api';
import { storageKey } from '@berth/registry';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { clientPresence } from '../../streams/client-presence.ts';
import { exchange } from '../../streams/proxy/proxy-exchange.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';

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
  app.get<Route>(`${root}/:name`, (request, reply) => askAgent(server, request, reply, ''));
  for (const action of ['/load', '/inspect'])
    app.post<Route>(`${root}/:name${action}`, (request, reply) => askAgent(server, request, reply, action));
}

async function askAgent(
  server: HandlerDependencies,
  request: FastifyRequest<Route>,
  reply: FastifyReply,
  action: string,
): Promise<FastifyReply> {
  const { name: nodeName, namespace } = request.params;
  const uid = await namespaceUid(server, namespace);
  if (server.cache.of(resources.nodes).get(nodeName) === undefined)
    throw notFound({ group: '', resource: 'nodes' }, nodeName);
  const given = new URL(request.url, 'http://server').searchParams;
  const query = new URLSearchParams({ uid, name: given.get('name') ?? '', content: given.get('content') ?? 'image' });
  using presence = clientPresence({ reply, server });
  const route = { kind: 'node', nodeName, podUid: '' } as const;
  const connection = await server.outbound.connectToTarget({ port: 0, route }, presence.signal);
  const body = request.method === 'POST' ? request.raw : undefined;
  const unreachable = (error: Error): never => {
    throw serviceUnavailable(`error trying to reach the agent of ${nodeName}: ${error.message}`);
  };
  const path = `/images/${namespace}${action}?${query}`;
  const { message } = await exchange(connection, 'localhost', {
    method: request.method,
    path,
    headers: {},
    body,
  }).catch(unreachable);
  const response = (await text(message).catch(unreachable)).trim();
  // The agent may respond before the upload has finished.
  body?.unpipe().resume();
  switch (message.statusCode) {
    case 200:
      return reply.type('application/json').send(action === '/load' ? '{}' : response);
    case 204:
      return reply.code(204).send();
    case 400:
      throw badRequest(response);
    case 404:
      throw new ApiError('NotFound', `the agent of ${nodeName} is too old to serve the images of a namespace`);
    default:
      throw new ApiError('InternalError', `${nodeName}: ${response}`);
  }
}

/** A client may have created the namespace a moment ago, through another server. */
async function namespaceUid({ cache, store }: HandlerDependencies, name: string): Promise<string> {
  const from = storageKey(resources.namespaces, { name });
  await cache.waitFor((await store.range({ from, consistency: { kind: 'linearizable' } })).revision);
  const namespace = cache.of(resources.namespaces).get(name);
  if (namespace === undefined) throw notFound({ group: '', resource: 'namespaces' }, name);
  return namespace.metadata.uid;
}
