import { ApiError, resources, type StatusReason } from '@berth/api';
import type { ObjectCache, Registry, WriteContext } from '@berth/registry';
import type { MaintenanceApi } from '@berth/scenario';

interface MaintenanceCore {
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly registry: Pick<Registry, 'create' | 'delete' | 'patch'>;
}

const { nodeMaintenances } = resources;

/** The maintenances of a server or a fork, for reboots, drills and plans. */
export function maintenanceApi({ cache, registry }: MaintenanceCore, context: WriteContext): MaintenanceApi {
  const ignore = (reason: StatusReason) => (error: unknown) => {
    if (!(error instanceof ApiError && error.reason === reason)) throw error;
  };
  return {
    get: (name) => cache.of(nodeMaintenances).get(name),
    async create(maintenance) {
      await registry.create(nodeMaintenances, undefined, maintenance, context).catch(ignore('AlreadyExists'));
    },
    async patch(name, spec) {
      await registry.patch(nodeMaintenances, { name }, 'object', { type: 'merge', value: { spec } }, context);
    },
    async delete(name) {
      await registry.delete(nodeMaintenances, { name }, {}, context).catch(ignore('NotFound'));
    },
  };
}
