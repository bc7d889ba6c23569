import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import {
  addressPoolsKey,
  allNodeAddresses,
  loadBalancerPools,
  type Node,
  networkSettingsKey,
  type PoolAddress,
  poolAddressSection,
  resources,
  type Service,
} from '@berth/api';
import { heldAddress, isBalanced, nodesForClients, poolCandidates, poolOf } from '@berth/controllers';
import type { OpenSectionProvider } from '../sections/section-provider.ts';

/** The holder of an address sends heartbeats to each other candidate. Further eligible nodes are not used. */
const candidatesMax = 8;

const { configMaps, endpointSlices, nodes, services } = resources;

/** Gives every node the allocated pool addresses, each with the nodes that may hold it. */
export const poolAddressProvider: OpenSectionProvider = ({ cache }) => ({
  section: poolAddressSection,
  concerns({ resource, key, before, after }) {
    if (resource === configMaps.resource) return key === addressPoolsKey || key === networkSettingsKey;
    if (resource !== services.resource && resource !== nodes.resource && resource !== endpointSlices.resource)
      return false;
    if (cache.of(configMaps).get(addressPoolsKey) === undefined) return false;
    if (resource === nodes.resource) return !isDeepStrictEqual(relevantPart(before), relevantPart(after));
    if (resource === services.resource)
      return [before, after].some((each) => each && isBalanced(each as unknown as Service));
    const { namespace, labels } = (after ?? before)?.metadata ?? {};
    const service = cache.of(services).get(`${namespace}/${labels?.[serviceNameLabel]}`);
    return service !== undefined && isBalanced(service) && service.spec.externalTrafficPolicy === 'Local';
  },
  build() {
    const pools = loadBalancerPools(cache.of(configMaps).get(addressPoolsKey));
    const entries = new Map<string, PoolAddress>();
    if (pools.length === 0) return () => entries;
    const allNodes = nodesForClients(cache);
    const nodeIps = allNodeAddresses(allNodes);
    for (const service of cache.of(services).list().filter(isBalanced)) {
      const address = heldAddress(service);
      const pool = poolOf(pools, address);
      if (address === undefined || pool === undefined || nodeIps.has(address)) continue;
      const { namespace = '', name } = service.metadata;
      const isLocal = service.spec.externalTrafficPolicy === 'Local';
      const slices = isLocal ? cache.of(endpointSlices).labelled(namespace, { [serviceNameLabel]: name }) : undefined;
      // Each address has its own order, which spreads the addresses and does not change when other nodes come and go.
      const candidates = poolCandidates(pool, address, allNodes, slices)
        .map((node) => ({ node, rank: hash('sha256', `${address} ${node.name}`) }))
        .sort((a, b) => (a.rank < b.rank ? -1 : 1))
        .slice(0, candidatesMax)
        .map(({ node }) => node);
      entries.set(address, {
        family: pool.family,
        pool: pool.name,
        ...(pool.interface === undefined ? {} : { interface: pool.interface }),
        ...(pool.command === undefined ? {} : { command: pool.command }),
        candidates,
      });
    }
    return () => entries;
  },
});

const serviceNameLabel = 'kubernetes.io/service-name';

function relevantPart(object: unknown): unknown {
  const { metadata, status } = (object ?? {}) as Partial<Node>;
  return [metadata?.labels, metadata?.annotations, metadata?.deletionTimestamp, status?.addresses];
}
