import {
  balancingAddress,
  type EndpointSlice,
  isIpv4,
  type LoadBalancerPool,
  type Node,
  type PoolAddress,
  type Stored,
} from '@berth/api';
import { isInSubnets, networkFactsOf } from '@berth/api/overlay';
import { servingNodes } from './node-addresses.ts';

/**
 * The nodes that may hold a pool address. Readiness does not count, because a site that is cut off from the servers
 * must keep its addresses. `localTo` holds the slices of a Service with `externalTrafficPolicy: Local`.
 */
export function poolCandidates(
  pool: LoadBalancerPool,
  poolAddress: string,
  nodes: readonly Stored<Node>[],
  localTo: readonly EndpointSlice[] | undefined,
): PoolAddress['candidates'] {
  const serving = localTo && new Set(servingNodes(localTo));
  const needsSubnet = pool.interface === undefined && pool.command === undefined;
  return nodes.flatMap((node) => {
    const { name, labels = {} } = node.metadata;
    const address = balancingAddress(node);
    // An agent that reports no facts is too old to hold an address.
    const facts = networkFactsOf(node);
    if (address === undefined || !isIpv4(address) || facts === undefined || serving?.has(name) === false) return [];
    if (Object.entries(pool.nodeSelector).some(([key, value]) => labels[key] !== value)) return [];
    return needsSubnet && !isInSubnets(facts.subnets, poolAddress) ? [] : [{ name, address }];
  });
}
