import {
  addressPoolAnnotation,
  formatIpv4,
  isIpv4,
  type LoadBalancerPool,
  noAddressPool,
  parseIpv4,
  poolContains,
  type Service,
  type Stored,
} from '@berth/api';
import { compareAge } from '../object-key.ts';

export type PoolAllocation =
  | { readonly kind: 'allocated'; readonly address: string; readonly pool: LoadBalancerPool }
  | { readonly kind: 'failed'; readonly reason: string; readonly message: string };

type PoolRequest =
  | { readonly kind: 'pools'; readonly pools: readonly LoadBalancerPool[]; readonly address: string | undefined }
  | Extract<PoolAllocation, { kind: 'failed' }>;

export function poolOf(pools: readonly LoadBalancerPool[], address: string | undefined): LoadBalancerPool | undefined {
  return address !== undefined && isIpv4(address)
    ? pools.find((pool) => poolContains(pool, parseIpv4(address)))
    : undefined;
}

/**
 * Gives each load balancer that wants one an address of its own. A Service keeps the address that it has, and a free
 * address goes to the oldest Service. Services that use the addresses of the nodes are not in the result.
 */
export function allocatePoolAddresses(
  services: readonly Stored<Service>[],
  pools: readonly LoadBalancerPool[],
  reserved: ReadonlySet<string>,
): ReadonlyMap<Stored<Service>, PoolAllocation> {
  const used = new Set(reserved);
  const result = new Map<Stored<Service>, PoolAllocation>();
  const requests = services.toSorted(compareAge).flatMap((service) => {
    const request = requestOf(service, pools, reserved);
    if (request?.kind === 'failed') result.set(service, request);
    return request?.kind === 'pools' ? [{ service, ...request }] : [];
  });
  type Request = (typeof requests)[number];
  const allocateEach = (choose: (request: Request) => string | undefined): void => {
    for (const request of requests) {
      const address = result.has(request.service) ? undefined : choose(request);
      const pool = poolOf(request.pools, address);
      if (address === undefined || pool === undefined || used.has(address)) continue;
      used.add(address);
      result.set(request.service, { kind: 'allocated', address, pool });
    }
  };
  allocateEach(({ service, address }) =>
    address === undefined || address === heldAddress(service) ? heldAddress(service) : undefined,
  );
  allocateEach(({ address }) => address);
  allocateEach((request) => (request.address === undefined ? freeAddress(request.pools, used) : undefined));
  for (const { service, address, pools: allowed } of requests) {
    if (result.has(service)) continue;
    const names = allowed.map(({ name }) => name).join(', ');
    result.set(
      service,
      address === undefined
        ? { kind: 'failed', reason: 'PoolExhausted', message: `no address is free in the pool ${names}` }
        : { kind: 'failed', reason: 'AddressInUse', message: `the requested address ${address} is already in use` },
    );
  }
  return result;
}

export function heldAddress({ status }: Service): string | undefined {
  return status?.loadBalancer?.ingress?.[0]?.ip;
}

function requestOf(
  service: Stored<Service>,
  pools: readonly LoadBalancerPool[],
  reserved: ReadonlySet<string>,
): PoolRequest | undefined {
  const { metadata, spec } = service;
  const name = metadata.annotations?.[addressPoolAnnotation];
  if (name === noAddressPool) return undefined;
  const failed = (reason: string, message: string): PoolRequest => ({ kind: 'failed', reason, message });
  const isAllowed = ({ namespaces }: LoadBalancerPool) => namespaces?.includes(metadata.namespace ?? '') ?? true;
  const address = spec.loadBalancerIP || undefined;
  // A node's address keeps its meaning, even if a pool contains it.
  const poolOfFree = (ip: string | undefined) => (reserved.has(ip ?? '') ? undefined : poolOf(pools, ip));
  const named = name === undefined ? poolOfFree(address) : pools.find((pool) => pool.name === name);
  if (named === undefined && name !== undefined)
    return failed('PoolNotFound', `the address pool ${JSON.stringify(name)} does not exist`);
  if (named !== undefined) {
    if (!isAllowed(named))
      return failed('PoolNotAllowed', `the namespace ${metadata.namespace} may not use the address pool ${named.name}`);
    if (address !== undefined && poolOf([named], address) === undefined)
      return failed('AddressNotInPool', `the requested address ${address} is not in the pool ${named.name}`);
    return { kind: 'pools', pools: [named], address };
  }
  const held = heldAddress(service);
  const current = poolOfFree(held);
  if (current !== undefined && isAllowed(current)) return { kind: 'pools', pools: [current], address: undefined };
  // A new default pool must not change the addresses that clients already use.
  if (reserved.has(held ?? '') || reserved.has(address ?? '')) return undefined;
  const defaults = pools.filter((pool) => pool.isDefault && isAllowed(pool));
  return defaults.length === 0 ? undefined : { kind: 'pools', pools: defaults, address: undefined };
}

/** Skips addresses that end in 0 or 255, unless they are listed alone. */
function freeAddress(pools: readonly LoadBalancerPool[], used: ReadonlySet<string>): string | undefined {
  for (const { first, last } of pools.flatMap(({ ranges }) => ranges))
    for (let value = first; value <= last; value += 1) {
      const isUsable = first === last || (value % 256 !== 0 && value % 256 !== 255);
      if (isUsable && !used.has(formatIpv4(value))) return formatIpv4(value);
    }
  return undefined;
}
