import type { Requester } from '@berth/registry';
import type { ResourcePath } from '../../http/resource-path.ts';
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
