import { features, previousFeatures, routeNotFound } from '@berth/api';
import { type KindDirectory, type Query, queryFlag } from '@berth/registry';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { ExtensionApis } from '../../aggregation/extension-apis.ts';
import { jsonBytes } from '../../http/api-response.ts';
import { parseAccept } from '../../http/media-type.ts';
import { discoveryDocuments } from './discovery-documents.ts';

const fixedPaths = [
  '/.well-known/openid-configuration',
  '/api',
  '/apis',
  '/flagz',
  '/healthz',
  '/livez',
  '/metrics',
  '/metrics/slis',
  '/openapi/v2',
  '/openapi/v3',
  '/openid/v1/jwks',
  '/readyz',
  '/statusz',
  '/version',
];

/** The discovery routes. They deliberately set no caching headers, so only the client's own cache rules apply. */
export function discoveryRoutes(
  app: FastifyInstance,
  kinds: KindDirectory,
  serverAddress: string,
  extensions?: ExtensionApis,
  commonFeatures: () => Promise<readonly string[]> = async () => [...previousFeatures, ...Object.keys(features)],
): void {
  const documents = kinds.derived((all) => discoveryDocuments(all, () => extensions?.all ?? []));

  const root = (name: 'api' | 'apis', legacy: () => unknown) => (request: FastifyRequest, reply: FastifyReply) => {
    const version = aggregatedVersion(request.headers.accept);
    if (version === undefined) return json(reply, legacy());
    const contentType = `application/json;g=apidiscovery.k8s.io;v=${version};as=APIGroupDiscoveryList`;
    return json(reply.header('vary', 'Accept'), documents().aggregated(name, version), contentType);
  };

  app.get('/', (_request, reply) => {
    const versions = [...kinds.all, ...(extensions?.all ?? [])].flatMap(({ group, version }) =>
      group === '' ? [`/api/${version}`] : [`/apis/${group}`, `/apis/${group}/${version}`],
    );
    return json(reply, { paths: [...new Set([...fixedPaths, ...versions])].sort() });
  });
  app.get(
    '/api',
    root('api', () => documents().apiVersions(serverAddress)),
  );
  app.get(
    '/apis',
    root('apis', () => documents().groupList()),
  );
  app.get<{ Params: { version: string } }>('/api/:version', ({ params }, reply) =>
    json(reply, documents().resourceList('', params.version)),
  );
  app.get<{ Params: { group: string } }>('/apis/:group', async ({ params, query }, reply) => {
    const asksFeatures = params.group === 'berth.dev' && queryFlag(query as Query, 'features') === true;
    return json(reply, asksFeatures ? { features: await commonFeatures() } : documents().group(params.group));
  });
  app.get<{ Params: { group: string; version: string } }>('/apis/:group/:version', ({ params }, reply) =>
    json(reply, documents().resourceList(params.group, params.version)),
  );
}

function json(reply: FastifyReply, document: unknown, contentType = 'application/json'): FastifyReply {
  if (document === undefined) throw routeNotFound();
  return reply.header('content-type', contentType).send(jsonBytes(document));
}

/** The first aggregated discovery version that the client prefers to plain JSON, or undefined for the legacy format. */
function aggregatedVersion(accept: string | undefined): 'v2' | 'v2beta1' | undefined {
  for (const { type, parameters } of parseAccept(accept)) {
    if (type !== 'application/json' && type !== '*/*') continue;
    if (parameters['as'] === undefined) return undefined;
    const version = parameters['v'];
    const known = parameters['as'] === 'APIGroupDiscoveryList' && parameters['g'] === 'apidiscovery.k8s.io';
    if (known && (version === 'v2' || version === 'v2beta1')) return version;
  }
  return undefined;
}
