import {
  formatIpv4,
  isIpv4,
  type LoadBalancerPool,
  noAddressPool,
  parseIpv4,
  poolContains,
  type Service,
} from '@berth/api';
import type { Claim } from '../claim-record.ts';
import type { ClaimState } from './balancer-claims.ts';
import { type AddressWish, addressWish, type Balancer, serviceWish } from './balancers.ts';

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

export function isOpenTo({ namespaces }: LoadBalancerPool, namespace: string): boolean {
  return namespaces?.includes(namespace) ?? true;
}

export interface PoolAllocations {
  /** Load balancers that use the addresses of the nodes are not in it. */
  readonly allocations: ReadonlyMap<Balancer, PoolAllocation>;
  readonly claims: readonly Claim[];
}

/**
 * Gives each load balancer that wants one an address of its own. A holder keeps its address until it has another one,
 * also while its request fails. A free address goes to the first of `balancers`.
 */
export function allocatePoolAddresses(state: ClaimState, balancers: readonly Balancer[]): PoolAllocations {
  const held = heldAddresses(state, balancers);
  const used = new Set([...state.nodeIps, ...held.values()]);
  const allocations = new Map<Balancer, PoolAllocation>();
  const claims: Claim[] = [];
  const requests = balancers.flatMap((balancer) => {
    const { claim, wish } = effectiveWish(state, balancer);
    if (claim !== undefined) claims.push(claim);
    const request = unmetRequest(state, balancer) ?? requestOf(state, balancer, wish, held.get(balancer.holder));
    if (wish.pool === noAddressPool) held.delete(balancer.holder);
    if (request?.kind === 'failed') allocations.set(balancer, request);
    return request?.kind === 'pools' ? [{ balancer, own: held.get(balancer.holder), ...request }] : [];
  });
  const allocateEach = (choose: (request: (typeof requests)[number]) => string | undefined): void => {
    for (const request of requests) {
      const address = allocations.has(request.balancer) ? undefined : choose(request);
      const pool = poolOf(request.pools, address);
      if (address === undefined || pool === undefined || (used.has(address) && address !== request.own)) continue;
      used.add(address);
      held.set(request.balancer.holder, address);
      allocations.set(request.balancer, { kind: 'allocated', address, pool });
    }
  };
  // A holder that names another address of a pool gives up its own, so that two Services can exchange theirs.
  for (const { address, balancer, own = '' } of requests)
    if (address !== undefined && address !== own && held.delete(balancer.holder)) used.delete(own);
  allocateEach(({ address, own }) => address ?? own);
  allocateEach((request) => (request.address === undefined ? freeAddress(request.pools, used) : undefined));
  for (const { address, balancer, pools } of requests)
    if (!allocations.has(balancer)) allocations.set(balancer, shortage(pools, address));
  return { allocations, claims: [...claims, ...[...held].map(([holder, address]): Claim => [address, holder])] };
}

/** A new Gateway is not published at other addresses than it asks for. */
function unmetRequest(
  { addresses, onNodes, pools }: ClaimState,
  { gateway, holder, service }: Balancer,
): PoolRequest | undefined {
  if (gateway === undefined || addresses.has(holder) || onNodes.has(holder) || heldAddress(service)) return undefined;
  const { isUnmet, warnings } = addressWish({ service, gateway: gateway.object }, pools);
  return isUnmet ? { kind: 'failed', reason: 'AddressNotUsable', message: warnings.join('. ') } : undefined;
}

function shortage(pools: readonly LoadBalancerPool[], address: string | undefined): PoolAllocation {
  const names = pools.map(({ name }) => name).join(', ');
  return address === undefined
    ? { kind: 'failed', reason: 'PoolExhausted', message: `no address is free in the pool ${names}` }
    : { kind: 'failed', reason: 'AddressInUse', message: `the requested address ${address} is already in use` };
}

/** By holder. A status counts only for what the record lacks, as after an upgrade. */
function heldAddresses(state: ClaimState, balancers: readonly Balancer[]): Map<string, string> {
  const live = new Set([...state.gateways.keys(), ...balancers.map(({ holder }) => holder)]);
  const shown = balancers
    .map(({ holder, service }) => [holder, heldAddress(service) ?? ''] as const)
    .filter(([, address]) => poolOf(state.pools, address) !== undefined);
  const [held, used] = [new Map<string, string>(), new Set(state.nodeIps)];
  for (const [holder, address] of [...state.addresses, ...shown]) {
    if (!live.has(holder) || held.has(holder) || used.has(address)) continue;
    // An address stays reserved while its pool is missing. Earlier releases judged a Gateway as part of kube-system.
    const pool = poolOf(state.pools, address);
    const namespaces = [holder.split('/')[0] ?? '', ...(state.gateways.has(holder) ? ['kube-system'] : [])];
    if (pool !== undefined && !namespaces.some((namespace) => isOpenTo(pool, namespace))) continue;
    held.set(holder, address);
    used.add(address);
  }
  return held;
}

/** A setting that an earlier release ignored does not move a load balancer at the upgrade, but only when it changes. */
function effectiveWish(
  { addresses, onNodes, pools, recorded }: ClaimState,
  { gateway, holder, service }: Balancer,
): { readonly wish: AddressWish; readonly claim?: Claim } {
  const [own, wish] = [serviceWish(service), addressWish({ service, gateway: gateway?.object }, pools)];
  if (own.pool === wish.pool && own.address === wish.address) return { wish };
  const key = `ignored.${service.metadata.namespace}.${service.metadata.name}`;
  const text = `${holder} ${wish.pool?.slice(0, 64) ?? '-'} ${wish.address ?? '-'}`;
  const isUpgraded = heldAddress(service) !== undefined && !addresses.has(holder) && !onNodes.has(holder);
  return isUpgraded || recorded[key] === text ? { wish: own, claim: [key, text] } : { wish };
}

export function heldAddress({ status }: Service): string | undefined {
  return status?.loadBalancer?.ingress?.[0]?.ip;
}

function requestOf(
  { nodeIps: reserved, onNodes, pools }: ClaimState,
  { holder, namespace, service }: Balancer,
  { address, pool: name }: AddressWish,
  held: string | undefined,
): PoolRequest | undefined {
  if (name === noAddressPool) return undefined;
  const failed = (reason: string, message: string): PoolRequest => ({ kind: 'failed', reason, message });
  const current = poolOf(pools, held);
  // A node's address keeps its meaning, even if a pool contains it.
  const poolOfFree = (ip: string | undefined) => (reserved.has(ip ?? '') ? undefined : poolOf(pools, ip));
  const named = name === undefined ? poolOfFree(address) : pools.find((pool) => pool.name === name);
  if (named === undefined && name !== undefined)
    return failed('PoolNotFound', `the address pool ${JSON.stringify(name.slice(0, 100))} does not exist`);
  if (named !== undefined) {
    if (!isOpenTo(named, namespace) && (named !== current || (address ?? held) !== held))
      return failed('PoolNotAllowed', `the namespace ${namespace} may not use the address pool ${named.name}`);
    if (address !== undefined && poolOf([named], address) === undefined)
      return failed('AddressNotInPool', `the requested address ${address} is not in the pool ${named.name}`);
    return { kind: 'pools', pools: [named], address };
  }
  if (current !== undefined) return { kind: 'pools', pools: [current], address: undefined };
  // A new default pool must not change the addresses that clients already use.
  if (onNodes.has(holder) || reserved.has(heldAddress(service) ?? '') || reserved.has(address ?? '')) return undefined;
  const defaults = pools.filter((pool) => pool.isDefault && isOpenTo(pool, namespace));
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
