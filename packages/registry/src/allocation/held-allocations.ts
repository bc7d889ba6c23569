import { isIpv4, type Node, resources, type Service } from '@berth/api';
import type { Operation } from '@berth/store';
import { decodeStored, type StoredBytes } from '../contract/stored-object.ts';
import { parseStorageKey } from '../stored/resource-key.ts';
import { addresses } from './cluster-ip-allocation.ts';
import { ports } from './node-port-allocation.ts';
import { blocks } from './pod-cidr-allocation.ts';

/** The writes that record what a stored object has allocated, for a store that is built from objects alone. */
export function heldAllocations(stored: StoredBytes & { readonly key: string }): readonly Operation[] {
  const { key } = stored;
  const resource = parseStorageKey(key)?.resource;
  if (resource === resources.nodes.resource) {
    const [address] = decodeStored<Node>(stored).spec.podCIDR?.split('/') ?? [];
    return address === undefined ? [] : [blocks.take(address, key).put];
  }
  if (resource !== resources.services.resource) return [];
  const { clusterIP = '', healthCheckNodePort, ports: servicePorts = [] } = decodeStored<Service>(stored).spec;
  const nodePorts = [healthCheckNodePort, ...servicePorts.map(({ nodePort }) => nodePort)].filter(Boolean);
  return [
    ...(isIpv4(clusterIP) ? [addresses.take(clusterIP, key).put] : []),
    ...nodePorts.map((port) => ports.take(String(port), key).put),
  ];
}
