import { ApiError, resources } from '@berth/api';
import type { Registry } from '@berth/registry';
import type { FastifyInstance } from 'fastify';
import type { IdentityCache } from '../authn/identity-cache.ts';
import type { IdentityRegistrar } from '../authn/identity-registrar.ts';
import { stateOf } from '../http/request-state.ts';
import { groups, type Identity } from '../pki/identity.ts';

export interface NodeRemovalRoutesOptions {
  readonly registry: Pick<Registry, 'delete'>;
  readonly identityCache: IdentityCache;
  readonly registrar: IdentityRegistrar;
}

/**
 * `POST /berth/v1/nodes/NAME/remove`, for `berth node remove`: revokes the node's identity immediately and deletes its
 * Node object.
 */
export function nodeRemovalRoutes(
  app: FastifyInstance,
  { identityCache, registrar, registry }: NodeRemovalRoutesOptions,
): void {
  app.post<{ Params: { name: string } }>('/berth/v1/nodes/:name/remove', async (request) => {
    const { name } = request.params;
    const identity: Identity = { kind: 'node', name };
    const user = stateOf(request).requester?.user ?? '';
    const requester = { user, groups: [groups.masters] };
    const hadObject = await registry
      .delete(resources.nodes, { name }, {}, { requester, cause: `user:${user}` })
      .then(() => true, ifNotFound);
    const { record, revocation } = identityCache.entry(identity);
    if (!hadObject && record === undefined && revocation === undefined)
      throw new ApiError('NotFound', `there is no node ${JSON.stringify(name)}: "berth get nodes" lists them`);
    // Revoke even if the Node was deleted earlier, and drop its cordon: the next node with this name is a new machine.
    await registrar.revoke(identity);
    return { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', details: { name, kind: 'nodes' } };
  });
}

function ifNotFound(error: unknown): false {
  if (error instanceof ApiError && error.reason === 'NotFound') return false;
  throw error;
}
