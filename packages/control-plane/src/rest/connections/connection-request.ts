import type { Requester } from '@berth/registry';
import { stateOf } from '../../http/request-state.ts';
import type { ResourcePath } from '../../http/resource-path.ts';
import type { Upgrade } from '../../http/upgrade.ts';
import { type AcceptedWebSocket, acceptWebSocket } from '../../streams/web-socket.ts';
import type { ApiCall } from '../api-call.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';

export interface ConnectionRequest {
  readonly server: Pick<HandlerDependencies, 'registry'>;
  readonly path: ResourcePath;
  readonly requester: Requester;
  warn?(message: string): void;
}

/**
 * Runs admission webhooks and policies for a CONNECT request. `options` is the query in its Kubernetes form, such as
 * PodExecOptions.
 */
export async function admitConnection(
  { path, requester, server, warn }: ConnectionRequest,
  options: Readonly<Record<string, unknown>> & { readonly kind: string },
): Promise<void> {
  const { group, name = '', namespace, plural, subresource = '', version } = path;
  const kind = server.registry.kinds.at(group, version, plural);
  if (kind === undefined) return;
  const posted = { apiVersion: 'v1', ...options };
  const place = { name, ...(namespace === undefined ? {} : { namespace }) };
  const context = { requester, cause: `user:${requester.user}`, ...(warn === undefined ? {} : { warn }) };
  await server.registry.admitConnection({ kind, subresource, name: place, posted }, context);
}

/** A WebSocket begins with a GET, so the verb `get` opens it. Since 1.35, Kubernetes also requires `create`. */
export async function acceptPodSocket(
  { path, request, requester, server }: ApiCall,
  upgrade: Upgrade,
  protocols: readonly string[],
): Promise<AcceptedWebSocket> {
  const { allowed } = await server.authorize(
    requester,
    { ...stateOf(request).target.attributes, verb: 'create' },
    'cached',
  );
  const warning = `the verb get on pods/${path.subresource} allowed this connection; Kubernetes also requires create`;
  if (!allowed) request.log.warn({ user: requester.user }, warning);
  return await acceptWebSocket(upgrade, protocols, server.world.timers, allowed ? [] : [`Warning: 299 - "${warning}"`]);
}
