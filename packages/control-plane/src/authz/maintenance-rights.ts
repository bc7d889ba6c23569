import { deepEqual, forbidden, resources } from '@berth/api';
import type { NodeMaintenanceSpec } from '@berth/api/maintenance';
import type { AdmissionStep } from '@berth/registry';
import type { Authorize } from './access.ts';

const { nodeMaintenances } = resources;

/** The controller acts for the author of a NodeMaintenance, who must be allowed to do the same by hand. */
export function maintenanceRights(authorize: Authorize): AdmissionStep {
  return {
    name: 'maintenance-rights',
    appliesTo: ({ resource }, operation) =>
      resource === nodeMaintenances.resource && (operation === 'create' || operation === 'update'),
    async admit(draft, { before, context: { cause, requester }, name }, errors) {
      const spec = draft['spec'] as NodeMaintenanceSpec;
      if (cause.startsWith('controller:') || deepEqual(spec, before?.['spec'])) return;
      if (spec.requester !== 'User')
        errors.invalid('spec.requester', spec.requester, 'must be User: only servers write other maintenances');
      const expectPermission = async (verb: string, target: string, scope: object = {}): Promise<void> => {
        const [plural = '', subresource] = target.split('/');
        const resource = { group: '', version: 'v1', plural, ...(subresource && { subresource }), ...scope };
        if ((await authorize(requester, { verb, path: '', resource })).allowed) return;
        throw forbidden(
          { group: nodeMaintenances.group, resource: nodeMaintenances.plural },
          name.name,
          `user "${requester.user}" may not ${verb} ${target}, which this maintenance requires: grant it with a ClusterRoleBinding`,
        );
      };
      await expectPermission('patch', 'nodes', { name: spec.nodeName });
      if (spec.action !== 'Drain') return;
      await expectPermission('create', 'pods/eviction');
      if (spec.drain?.moveVolumes === true) await expectPermission('patch', 'persistentvolumeclaims');
    },
  };
}
