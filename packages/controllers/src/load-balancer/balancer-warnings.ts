import {
  addressPoolAnnotation,
  addressPoolsKey,
  loadBalancerPools,
  loadBalancersQuota,
  noAddressPool,
  parseQuantity,
  resources,
  type Service,
} from '@berth/api';
import type { Gateway } from '@berth/api/ingress';
import type { View } from '../controller.ts';
import { ownGatewayClasses } from '../routes/gateway/gateway-listeners.ts';
import type { ClaimState } from './balancer-claims.ts';
import { addressWish, type Balancer } from './balancers.ts';
import { isOpenTo, type PoolAllocation, poolOf } from './pool-allocation.ts';

export interface BalancerProblem {
  readonly reason: string;
  readonly message: string;
}

const publicPlace = 'the load balancer is served at the addresses of all nodes, or of a default pool';

/** How a load balancer differs from what its owner asks for, or from what its namespace would get today. */
export function balancerWarning(
  state: ClaimState,
  balancer: Balancer,
  allocation: PoolAllocation | undefined,
  balancersInNamespace: number,
): BalancerProblem | undefined {
  const { gateway, namespace, service } = balancer;
  if (allocation?.kind === 'failed') return undefined;
  if (allocation !== undefined && !isOpenTo(allocation.pool, namespace))
    return {
      reason: 'PoolNotAllowed',
      message: `the Gateway keeps ${allocation.address}, but the namespace ${namespace} may not use the pool ${allocation.pool.name}; add the namespace to the pool, or delete the Gateway`,
    };
  for (const { metadata, spec } of gateway ? state.view.of(resources.resourceQuotas).list(namespace) : []) {
    const hard = spec?.hard?.[loadBalancersQuota];
    if (hard !== undefined && parseQuantity(`${balancersInNamespace}`).nanos > parseQuantity(hard).nanos)
      return {
        reason: 'QuotaExceeded',
        message: `the Gateway keeps its load balancer, but the namespace ${namespace} has ${balancersInNamespace}, and the quota ${metadata.name} limits ${loadBalancersQuota} to ${hard}; raise the quota, or delete the Gateway`,
      };
  }
  const { address, isUnmet, pool, warnings } = addressWish({ service, gateway: gateway?.object }, state.pools);
  const reason = 'SettingIgnored';
  if (warnings.length > 0) return { reason, message: [...(isUnmet ? [publicPlace] : []), ...warnings].join('; ') };
  const wanted = pool ?? poolOf(state.pools, address)?.name;
  if (wanted === undefined || state.nodeIps.has(address ?? '')) return undefined;
  const hasAddress = allocation === undefined || (address ?? allocation.address) === allocation.address;
  if (hasAddress && wanted === (allocation?.pool.name ?? noAddressPool)) return undefined;
  return {
    reason,
    message: `the load balancer keeps the addresses that an earlier release gave it, although it asks for ${address ?? `the pool ${wanted}`}; to move it, set ${address === undefined ? addressPoolAnnotation : 'spec.loadBalancerIP'} on Service ${service.metadata.namespace}/${service.metadata.name}`,
  };
}

/** For admission: the annotations that will have no effect, and whether a new object would use the nodes' addresses. */
export function reviewBalancer(
  view: Pick<View, 'of'>,
  namespace: string,
  object: { readonly service: Service } | { readonly gateway: Gateway },
): { readonly warnings: readonly string[]; readonly usesNodes: boolean } {
  const pools = loadBalancerPools(view.of(resources.configMaps).get(addressPoolsKey));
  const isOwn =
    'service' in object ||
    ownGatewayClasses(view).some(({ metadata }) => metadata.name === object.gateway.spec.gatewayClassName);
  if (!isOwn) return { warnings: [], usesNodes: false };
  const { address, isUnmet, pool, warnings } = addressWish(object, pools);
  const chosen = poolOf(pools, address) ?? pools.find((each) => each.isDefault && isOpenTo(each, namespace));
  const name = pool ?? chosen?.name ?? noAddressPool;
  const consequence = 'service' in object ? publicPlace : 'a new Gateway gets no address unless its Entrance has one';
  const isMissing = name !== noAddressPool && !pools.some((each) => each.name === name);
  const missing = `annotation ${addressPoolAnnotation} is ${JSON.stringify(name.slice(0, 100))}, but no pool has that name, so the load balancer gets no address; add the pool to the ConfigMap ${addressPoolsKey}`;
  return {
    warnings: [...(isMissing ? [missing] : []), ...warnings, ...(isUnmet ? [consequence] : [])],
    usesNodes: name === noAddressPool,
  };
}
