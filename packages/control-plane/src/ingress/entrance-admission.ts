import { type IngressClass, resources } from '@berth/api';
import type { AdmissionStep } from '@berth/registry';
import type { Store } from '@berth/store';
import { earlierServers } from '../cluster/server-records.ts';

const { entrances, ingressClasses } = resources;

/**
 * Rejects a new Entrance, and a class that begins to name one, while a server would serve that class on the public
 * ports.
 */
export function entranceAdmission(store: Pick<Store, 'range' | 'status'>, ownName: string): AdmissionStep {
  return {
    name: 'entrance-support',
    appliesTo: ({ resource }, operation) =>
      resource === entrances.resource
        ? operation === 'create'
        : resource === ingressClasses.resource && (operation === 'create' || operation === 'update'),
    async admit(draft, { before, kind }, errors) {
      const isClass = kind.resource === ingressClasses.resource;
      if (isClass && (!namesEntrance(draft as IngressClass) || namesEntrance(before as IngressClass | undefined)))
        return;
      const outdated = await earlierServers(store, ownName);
      if (outdated.length === 0) return;
      errors.forbidden(
        isClass ? 'spec.parameters' : 'spec',
        `a server of an earlier release (${outdated.join(', ')}) ignores Entrances, and would serve their classes to every client; upgrade all servers first`,
      );
    },
  };
}

function namesEntrance(ingressClass: IngressClass | undefined): boolean {
  return ingressClass?.spec?.parameters?.kind === entrances.kind;
}
