import { unreachable } from '@berth/api';
import { agentEndpoints, clusterEndpoints, upgradeEndpoints } from './cluster-endpoints.ts';
import type { Callers, Endpoint, EndpointGroup } from './endpoint.ts';
import { joinEndpoints, keyEndpoints, userEndpoints } from './identity-endpoints.ts';
import { networkEndpoints, usageEndpoints } from './measurement-endpoints.ts';
import { objectEndpoints, placementEndpoints, planEndpoints } from './object-endpoints.ts';
import { requestEndpoints } from './request-endpoints.ts';

/** Every route below `/berth/v1`. It registers nothing: `test/rest-api` compares it with running servers. */
export const endpointGroups: readonly EndpointGroup[] = [
  clusterEndpoints,
  objectEndpoints,
  placementEndpoints,
  planEndpoints,
  networkEndpoints,
  usageEndpoints,
  requestEndpoints,
  userEndpoints,
  joinEndpoints,
  keyEndpoints,
  upgradeEndpoints,
  agentEndpoints,
];

export const endpoints: readonly Endpoint[] = endpointGroups.flatMap((group) => group.endpoints);

export function callersText(callers: Callers): string {
  switch (callers.kind) {
    case 'anyone':
      return 'anyone';
    case 'users':
      return 'any authenticated user';
    case 'path':
      return callers.defaultRole === undefined ? 'administrators' : `the role \`${callers.defaultRole}\``;
    case 'objects':
      return `users with ${callers.permission}`;
    case 'machines':
      return `only ${callers.of.join(' and ')}`;
    default:
      return unreachable(callers);
  }
}
