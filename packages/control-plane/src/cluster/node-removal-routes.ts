import { ApiError, type PersistentVolume, resources, type Stored, withRemovedNode } from '@berth/api';
import type { ObjectCache, Registry } from '@berth/registry';
import type { FastifyInstance } from 'fastify';
import type { IdentityCache } from '../authn/identity-cache.ts';
import type { IdentityRegistrar } from '../authn/identity-registrar.ts';
import { stateOf } from '../http/request-state.ts';
import { groups, type Identity } from '../pki/identity.ts';

export interface NodeRemovalRoutesOptions {
  readonly registry: Pick<Registry, 'delete' | 'modify'>;
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly identityCache: IdentityCache;
  readonly registrar: IdentityRegistrar;
}

/**
 * `POST /berth/v1/nodes/NAME/remove`, for `berth node remove`: revokes the node's identity immediately and deletes its
 * Node object. Unlike a deletion through the API, it lets the node's volumes fail over.
 */
export function nodeRemovalRoutes(
  app: FastifyInstance,
  { cache, identityCache, registrar, registry }: NodeRemovalRoutesOptions,
): void {
  app.post<{ Params: { name: string } }>('/berth/v1/nodes/:name/remove', async (request) => {
    const { name } = request.params;
    const identity: Identity = { kind: 'node', name };
    const user = stateOf(request).requester?.user ?? '';
    const context = { requester: { user, groups: [groups.masters] }, cause: `user:${user}` };
    const hadObject = await registry.delete(resources.nodes, { name }, {}, context).then(() => true, ifNotFound);
    const { record, revocation } = identityCache.entry(identity);
    if (!hadObject && record === undefined && revocation === undefined)
      throw new ApiError('NotFound', `there is no node ${JSON.stringify(name)}: "berth get nodes" lists them`);
    // Revoke even if the Node was deleted earlier, and drop its cordon: the next node with this name is a new machine.
    await registrar.revoke(identity);
    // This follows the deletion, because the controller withdraws the mark while a node of this name exists.
    const marked = (volume: Stored<PersistentVolume>) => withRemovedNode(volume, name);
    for (const volume of cache.of(resources.persistentVolumes).list().filter(marked))
      await registry.modify(resources.persistentVolumes, volume.metadata, 'object', marked, context).catch(ifNotFound);
    return { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', details: { name, kind: 'nodes' } };
  });
}

function ifNotFound(error: unknown): false {
  if (error instanceof ApiError && error.reason === 'NotFound') return false;
  throw error;
}
