import type { RegistryOptions } from '@berth/registry';
import type { Authorize } from './access.ts';

/** Asks RBAC for the permission that reserved annotations need. Of the default roles, only `cluster-admin` has it. */
export function annotationRights(authorize: Authorize): NonNullable<RegistryOptions['mayOverrideAnnotation']> {
  return async (requester, namespace, key) => {
    const scope = namespace === undefined ? {} : { namespace };
    const resource = { group: 'berth.dev', version: 'v1', plural: 'annotations', name: key, ...scope };
    return (await authorize(requester, { verb: 'override', path: '', resource })).allowed;
  };
}
