import { methodNotAllowed, routeNotFound, serviceUnavailable } from '@berth/api';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { stateOf } from '../../http/request-state.ts';
import { upgradeOf } from '../../http/upgrade.ts';
import { clientPresence } from '../../streams/client-presence.ts';
import { exchange, unverified } from '../../streams/proxy/proxy-exchange.ts';
import { type ProxyTarget, proxyTarget } from '../../streams/proxy/proxy-target.ts';
import { relayResponse } from '../../streams/proxy/relayed-response.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';
import { takeNodeStream } from '../request-shares.ts';
import { requestRoutes } from '../requests/request-routes.ts';
import { admitConnection } from './connection-request.ts';
import { endedRunRoutes } from './ended-runs.ts';
import { rewriteLinks } from './link-rewriting.ts';
import { nodeImageRoutes } from './node-image-routes.ts';
import { isolatingHeaders } from './page-isolation.ts';

const method = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'];
const proxyOptions: Readonly<Partial<Record<string, string>>> = {
  nodes: 'NodeProxyOptions',
  pods: 'PodProxyOptions',
  services: 'ServiceProxyOptions',
};

/** The `proxy` subresource of pods, Services and nodes. Bodies of any length are streamed through. */
export function proxyRoutes(app: FastifyInstance, server: HandlerDependencies): void {
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', (_request, body, done) => done(null, body));
  const serve = (request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> => proxy(server, request, reply);
  // A parameter for the kind would also match the watch of an object named proxy.
  const objects = Object.keys(proxyOptions).flatMap((plural) => [
    `/api/v1/namespaces/:namespace/${plural}/:name`,
    `/api/v1/${plural}/:name`,
  ]);
  for (const object of objects)
    for (const url of [`${object}/proxy`, `${object}/proxy/*`]) app.route({ method, url, handler: serve });
  nodeImageRoutes(app, server);
  endedRunRoutes(app, server);
  requestRoutes(app, server);
}

async function proxy(server: HandlerDependencies, request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> {
  const { requester, target: asked } = stateOf(request);
  const { path } = asked;
  if (path?.subresource !== 'proxy' || !Object.hasOwn(proxyOptions, path.plural)) throw routeNotFound();
  if ((path.plural === 'nodes') !== (path.namespace === undefined))
    throw methodNotAllowed({ group: '', resource: path.plural }, 'proxy');
  const [prefix, rest] = splitUrl(request.url, path.namespace === undefined ? 6 : 8);
  // A page's relative links break without the trailing slash.
  if (rest === '' || rest.startsWith('?')) {
    if (request.method === 'GET' || request.method === 'HEAD') return reply.redirect(`${prefix}/${rest}`, 301);
  }
  const target = proxyTarget({ path, server });
  if (requester !== undefined)
    await admitConnection({ server, path, requester }, { kind: proxyOptions[path.plural] ?? '', path: rest });
  const upgrade = upgradeOf(request.raw);
  using _share = target.route.kind === 'node' ? takeNodeStream({ request, server }, target.route.nodeName) : undefined;
  using presence = clientPresence({ reply, server });
  const connection = await server.outbound.connectToTarget(target, presence.signal);
  const response = await exchange(target.scheme === 'https' ? unverified(connection) : connection, target.host, {
    method: request.method,
    path: rest.startsWith('/') ? rest : `/${rest}`,
    headers: request.headers,
    body: upgrade === undefined ? request.raw : undefined,
  }).catch((error: Error) => {
    throw serviceUnavailable(`error trying to reach ${target.host}: ${error.message}`);
  });
  const { headers } = response.message;
  const isPage = headers['content-type']?.startsWith('text/html') === true && headers['content-encoding'] === undefined;
  await relayResponse(reply, response, {
    upgrade,
    headers: {
      ...isolatingHeaders(request.headers, headers),
      ...(headers.location === undefined ? {} : { location: locationFor(headers.location, target, prefix) }),
    },
    through: isPage ? rewriteLinks((link) => locationFor(link, target, prefix)) : undefined,
  });
  return reply;
}

/** Splits a URL into the prefix up to `/proxy`, which is at a known position, and the target's path. */
function splitUrl(url: string, segments: number): readonly [string, string] {
  const [path = '', ...query] = url.split('?');
  const parts = path.split('/');
  const rest = parts.slice(segments);
  const queryText = query.length === 0 ? '' : `?${query.join('?')}`;
  return [parts.slice(0, segments).join('/'), `${rest.length === 0 ? '' : `/${rest.join('/')}`}${queryText}`];
}

/** Maps a link or redirect to the target's own paths onto the proxy prefix. */
function locationFor(location: string, { host, scheme }: ProxyTarget, prefix: string): string {
  const origin = `${scheme}://${host}`;
  const path = location.startsWith(`${origin}/`) ? location.slice(origin.length) : location;
  return path.startsWith('/') && !path.startsWith('//') ? `${prefix}${path}` : location;
}
