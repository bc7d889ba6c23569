import {
  addressPoolsKey,
  type Condition,
  type EndpointSlice,
  formatTime,
  loadBalancerPools,
  type Node,
  resources,
  type Service,
  type Stored,
} from '@berth/api';
import { withCondition, withoutCondition } from '../conditions.ts';
import type { AnyObject, Controller, EventDraft, Now, Plan, ReconcileKey, View, Write } from '../controller.ts';
import { serviceNameLabel, serviceOf } from '../endpoints/slice-labels.ts';
import { sliceResource } from '../endpoints/slice-writes.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { sameValue } from '../semantic-equality.ts';
import { ingressAddresses, type NodeAddresses, nodeAddresses } from './node-addresses.ts';
import { allocatePoolAddresses, type PoolAllocation } from './pool-allocation.ts';
import { poolCandidates } from './pool-candidates.ts';
import { type ClaimedPorts, isBalanced, nodePortsOf, portClaims } from './port-claims.ts';

/** Services share the ports of the nodes, so they are reconciled together. */
const allBalancers = '*load-balancers';
/** Kubernetes' name for a service that a load balancer cannot serve as it is. */
const portsError = 'LoadBalancerPortsError';
/** The Service wants a pool address, and has none or no node that can hold it. */
const poolError = 'LoadBalancerPoolError';
/** The maximum number of addresses in an event. The status lists all of them. */
const eventAddressesMax = 5;

type ServiceStatus = NonNullable<Service['status']>;

/**
 * Assigns a pool address or the node addresses to Services of type `LoadBalancer`. The agents then accept traffic on the
 * Service ports. A Service with a `loadBalancerClass` is left to another controller.
 */
export const loadBalancerController: Controller = {
  name: 'load-balancer',
  watches: [
    { resource: 'services', keys: (service) => (usesNodePorts(service as Stored<Service>) ? [allBalancers] : []) },
    { resource: 'nodes', keys: () => [allBalancers] },
    { resource: 'configmaps', keys: (object) => (objectKey(object) === addressPoolsKey ? [allBalancers] : []) },
    { resource: sliceResource, keys: keysOfSlice },
  ],
  reconcile(view, _key, now): Plan {
    const all = view.of(resources.services).list();
    const services = all.filter(isManaged);
    if (services.length === 0) return { writes: [] };
    const nodes = view.of(resources.nodes).list();
    const pools = loadBalancerPools(view.of(resources.configMaps).get(addressPoolsKey));
    const nodeIps = new Set(nodes.flatMap(({ status }) => status?.addresses ?? []).map(({ address }) => address));
    const allocations = allocatePoolAddresses(services.filter(isBalanced), pools, nodeIps);
    const claimsOf = portClaims(
      services.filter((service) => !allocations.has(service)),
      all,
    );
    const addresses = nodeAddresses(nodes);
    const writes = services.flatMap((service) => {
      const allocation = allocations.get(service);
      if (allocation !== undefined) return poolStatusWrites(view, service, now, allocation, nodes);
      return statusWrites(view, service, now, claimsOf(service), addresses);
    });
    return { writes };
  },
};

function usesNodePorts(service: Stored<Service>): boolean {
  return isManaged(service) || nodePortsOf(service).length > 0;
}

/** Includes former load balancers that still have addresses in their status. */
function isManaged(service: Stored<Service>): boolean {
  if (service.spec.loadBalancerClass !== undefined || isDeleting(service)) return false;
  const ingress = service.status?.loadBalancer?.ingress ?? [];
  // This controller always lists the ports. An address without ports was assigned by another load balancer.
  if (ingress.some(({ ports = [] }) => ports.length === 0)) return false;
  return isBalanced(service) || ingress.length > 0;
}

/** The location of endpoints matters only with `externalTrafficPolicy: Local`. */
function keysOfSlice(slice: AnyObject, view: View): readonly ReconcileKey[] {
  const service = view.of(resources.services).get(keyOf(slice.metadata.namespace, serviceOf(slice) ?? ''));
  return service !== undefined && isBalanced(service) && isLocal(service) ? [allBalancers] : [];
}

function isLocal({ spec }: Service): boolean {
  return spec.externalTrafficPolicy === 'Local';
}

function statusWrites(
  view: View,
  service: Stored<Service>,
  now: Now,
  claimed: ClaimedPorts,
  nodes: NodeAddresses,
): readonly Write[] {
  const isServed = isBalanced(service) && claimed.ports.some(({ error }) => error === undefined);
  const slices = isLocal(service) ? slicesOf(view, service) : undefined;
  const ips = isServed ? ingressAddresses(service, nodes, slices) : [];
  const conditions = withoutCondition(conditionsOf(service, now, claimed), poolError);
  return statusWrite(service, { ips, ports: claimed.ports, conditions }, (object) => eventOf(object, ips, claimed));
}

function poolStatusWrites(
  view: View,
  service: Stored<Service>,
  now: Now,
  allocation: PoolAllocation,
  nodes: readonly Stored<Node>[],
): readonly Write[] {
  const ips = allocation.kind === 'allocated' ? [allocation.address] : [];
  const ports = (service.spec.ports ?? []).map(({ port, protocol = 'TCP' }) => ({ port, protocol }));
  const failure = allocation.kind === 'failed' ? allocation : holderFailure(view, service, allocation, nodes);
  const others = withoutCondition(service.status?.conditions, portsError);
  if (failure === undefined) {
    const conditions = withoutCondition(others, poolError);
    return statusWrite(service, { ips, ports, conditions }, (object) => eventOf(object, ips, { ports }));
  }
  const { reason, message } = failure;
  const condition = { type: poolError, status: 'True', reason, message, lastTransitionTime: formatTime(now.wallMs) };
  const conditions = withCondition<Condition>(others, condition);
  return statusWrite(service, { ips, ports, conditions }, (about) => ({ about, type: 'Warning', reason, message }));
}

function holderFailure(
  view: View,
  service: Stored<Service>,
  { address, pool }: Extract<PoolAllocation, { kind: 'allocated' }>,
  nodes: readonly Stored<Node>[],
): { readonly reason: string; readonly message: string } | undefined {
  const slices = isLocal(service) ? slicesOf(view, service) : undefined;
  if (poolCandidates(pool, address, nodes, slices).length > 0) return undefined;
  const endpoint = slices === undefined ? '' : ', and has a ready endpoint';
  const message = `no node can hold ${address}: none is in its subnet and matches the pool ${pool.name}${endpoint}`;
  return { reason: 'NoEligibleNode', message };
}

interface BalancerState extends Pick<ClaimedPorts, 'ports'> {
  readonly ips: readonly string[];
  readonly conditions: readonly Condition[];
}

function statusWrite(
  service: Stored<Service>,
  { ips, ports, conditions }: BalancerState,
  event: (object: Stored<Service>) => EventDraft,
): readonly Write[] {
  const { conditions: _before, ...others } = service.status ?? {};
  const status: ServiceStatus = {
    ...others,
    loadBalancer: ips.length === 0 ? {} : { ingress: ips.map((ip) => ({ ip, ipMode: 'VIP', ports })) },
    ...(conditions.length === 0 ? {} : { conditions }),
  };
  if (sameValue(status, service.status)) return [];
  const object: Stored<Service> = { ...service, status };
  return [{ kind: 'updateStatus', resource: 'services', object, event: event(object) }];
}

function slicesOf(view: View, { metadata }: Stored<Service>): readonly Stored<EndpointSlice>[] {
  return view.of(resources.endpointSlices).labelled(metadata.namespace ?? '', { [serviceNameLabel]: metadata.name });
}

function conditionsOf(service: Stored<Service>, now: Now, { taken }: ClaimedPorts): readonly Condition[] {
  const { status } = service;
  if (taken === undefined) return withoutCondition(status?.conditions, portsError);
  return withCondition<Condition>(status?.conditions, {
    type: portsError,
    status: 'True',
    reason: 'PortInUse',
    message: takenMessage(service, taken),
    lastTransitionTime: formatTime(now.wallMs),
  });
}

/** Readers of one namespace must not learn the names of another. */
function takenMessage({ metadata }: Service, { place, holder }: NonNullable<ClaimedPorts['taken']>): string {
  const owner = holder.startsWith(`${metadata.namespace}/`) ? `service ${holder}` : 'a service in another namespace';
  return `node port ${place} is already used by ${owner}`;
}

function eventOf(about: Stored<Service>, ips: readonly string[], { taken }: ClaimedPorts): EventDraft {
  if (taken !== undefined) return { about, type: 'Warning', reason: 'PortInUse', message: takenMessage(about, taken) };
  if (!isBalanced(about))
    return {
      about,
      type: 'Normal',
      reason: 'DeletedLoadBalancer',
      message: 'The nodes no longer serve this load balancer',
    };
  if (ips.length === 0) return { about, type: 'Warning', reason: 'NoNodeAnswers', message: noNode(about) };
  const more = ips.length > eventAddressesMax ? ` and ${ips.length - eventAddressesMax} more` : '';
  const message = `Load balancer is available at ${ips.slice(0, eventAddressesMax).join(', ')}${more}`;
  return { about, type: 'Normal', reason: 'EnsuredLoadBalancer', message };
}

function noNode(service: Stored<Service>): string {
  return isLocal(service)
    ? 'externalTrafficPolicy is Local, and no ready node has a ready endpoint'
    : 'No node is ready';
}
