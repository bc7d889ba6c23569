import { routeNotFound, serviceUnavailable } from '@berth/api';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { OpenStreams } from '../http/open-streams.ts';
import { stateOf } from '../http/request-state.ts';
import { upgradeOf } from '../http/upgrade.ts';
import { clientPresence } from '../streams/client-presence.ts';
import { relayResponse } from '../streams/proxy/relayed-response.ts';
import type { ExtensionApi, ExtensionApis } from './extension-apis.ts';

/**
 * Proxies requests for aggregated APIs unchanged, including watches and upgrades, after this server has authenticated
 * and authorized them. The extension API server performs its own authorization as well.
 */
export function proxyExtensionRequests(app: FastifyInstance, extensions: ExtensionApis, streams: OpenStreams): void {
  app.addHook('onRequest', async (request, reply) => {
    if (request.url.startsWith('/api/')) return;
    const [, root, ...rest] = pathOf(request).split('/');
    const [group = '', version = ''] = root === 'openapi' ? rest.slice(2) : rest;
    if (root !== 'apis' && !(root === 'openapi' && rest[0] === 'v3' && rest[1] === 'apis')) return;
    const api = extensions.at(group, version);
    if (api === undefined) return;
    const isDeeper = root === 'apis' && rest.slice(2).some((segment) => segment !== '');
    // Authorization is based on the parsed resource path, so a path that did not parse was never authorized.
    if (isDeeper && stateOf(request).target.path === undefined) throw routeNotFound();
    const path = root === 'openapi' ? api.openApiUrl : request.url;
    if (path === undefined) throw routeNotFound();
    await proxyRequest({ api, extensions, path, streams }, request, reply);
  });
}

interface ProxyOptions {
  readonly api: ExtensionApi;
  readonly extensions: ExtensionApis;
  readonly path: string;
  readonly streams: OpenStreams;
}

async function proxyRequest(
  { api, extensions, path, streams }: ProxyOptions,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<void> {
  const { requester } = stateOf(request);
  if (requester === undefined) throw routeNotFound();
  const upgrade = upgradeOf(request.raw);
  using presence = clientPresence({ reply, server: { streams } });
  const body = upgrade === undefined ? request.raw : undefined;
  const asked = { method: request.method, path, headers: request.headers, body };
  const response = await extensions.ask(api, requester, asked, presence.signal).catch((error: Error) => {
    throw serviceUnavailable(`error trying to reach the server of ${api.group}/${api.version}: ${error.message}`);
  });
  await relayResponse(reply, response, { upgrade });
}

function pathOf({ url }: FastifyRequest): string {
  return url.split('?', 1)[0] ?? '';
}
