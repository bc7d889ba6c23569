import {
  addressPoolsKey,
  type Condition,
  type EndpointSlice,
  formatTime,
  loadBalancersQuota,
  type Node,
  networkSettingsKey,
  type ResourceQuota,
  resources,
  type Service,
  type Stored,
  sameValue,
} from '@berth/api';
import { gatewayResources } from '@berth/api/ingress';
import { claimRecord, claimWrites } from '../claim-record.ts';
import { findCondition, withCondition, withoutCondition } from '../conditions.ts';
import type { AnyObject, Controller, EventDraft, Now, Plan, ReconcileKey, View, Write } from '../controller.ts';
import { serviceNameLabel, serviceOf } from '../endpoints/slice-labels.ts';
import { sliceResource } from '../endpoints/slice-writes.ts';
import { compareAge, keyOf, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { whenChanged } from '../watch-filters.ts';
import { balancerClaimsName, claimState } from './balancer-claims.ts';
import { type BalancerProblem, balancerWarning } from './balancer-warnings.ts';
import { balancerOf } from './balancers.ts';
import { ingressAddresses, type NodeAddresses, nodeAddresses } from './node-addresses.ts';
import { allocatePoolAddresses, type PoolAllocation } from './pool-allocation.ts';
import { poolCandidates } from './pool-candidates.ts';
import { type ClaimedPorts, isBalanced, nodePortsOf, portClaims, portsError } from './port-claims.ts';

/** Services share the ports of the nodes, so they are reconciled together. */
const allBalancers = '*load-balancers';
/** The Service is served, but not as requested, or with more than its namespace would get today. */
const warningType = 'LoadBalancerWarning';
const claimsKey = `kube-system/${balancerClaimsName}`;
const settingsKeys = [addressPoolsKey, networkSettingsKey, claimsKey];
/** The Service wants a pool address, and has none or no node that can hold it. */
const poolError = 'LoadBalancerPoolError';
/** The maximum number of addresses in an event. */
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
    { resource: 'nodes', keys: whenChanged(nodeInputs, () => [allBalancers]) },
    { resource: 'configmaps', keys: (object) => (settingsKeys.includes(objectKey(object)) ? [allBalancers] : []) },
    { resource: sliceResource, keys: keysOfSlice },
    {
      resource: resources.resourceQuotas.resource,
      keys: (quota) => ((quota as ResourceQuota).spec?.hard?.[loadBalancersQuota] === undefined ? [] : [allBalancers]),
    },
    ...[
      gatewayResources.gatewayClasses,
      gatewayResources.gateways,
      gatewayResources.listenerSets,
      resources.entrances.resource,
    ].map((resource) => ({ resource, keys: () => [allBalancers] })),
  ],
  reconcile: balancerPlan,
  rejected(view, key, now, { write }): Plan {
    const plan = balancerPlan(view, key, now);
    return { ...plan, writes: plan.writes.filter((other) => targetOf(other) !== targetOf(write)) };
  },
};

function targetOf(write: Write): string | undefined {
  return 'object' in write ? write.object.metadata.uid : undefined;
}

function balancerPlan(view: View, _key: ReconcileKey, now: Now): Plan {
  return { writes: balancerWrites(view, now) };
}

function balancerWrites(view: View, now: Now): readonly Write[] {
  const services = view.of(resources.services).list().filter(isManaged).sort(compareAge);
  if (services.length === 0 && view.of(resources.configMaps).get(claimsKey) === undefined) return [];
  const state = claimState(view);
  const nodes = view.of(resources.nodes).list();
  const addresses = nodeAddresses(view);
  const balancers = services.filter(isBalanced).map((service) => balancerOf(service, state.gateways));
  const byNamespace = Map.groupBy(balancers, ({ namespace }) => namespace);
  const { allocations, claims } = allocatePoolAddresses(state, balancers);
  const onNodes = balancers.filter((balancer) => !allocations.has(balancer));
  const ports = portClaims(state, onNodes, new Set(allocations.keys().map(({ holder }) => holder)));
  const released = services
    .filter((service) => !isBalanced(service))
    .flatMap((service) => statusWrites(service, now, nodeState(view, service, { ports: [] }, addresses)));
  // A rejected write aborts the plan, so the statuses that may be too large come last.
  const statuses = balancers
    .toSorted((left, right) => (left.service.spec.ports?.length ?? 0) - (right.service.spec.ports?.length ?? 0))
    .flatMap((balancer) => {
      const [{ namespace, service }, allocation] = [balancer, allocations.get(balancer)];
      const served = allocation
        ? poolState(view, service, allocation, nodes)
        : nodeState(view, service, ports.of(balancer), addresses);
      const warning = balancerWarning(state, balancer, allocation, byNamespace.get(namespace)?.length ?? 0);
      return statusWrites(service, now, { ...served, problems: { ...served.problems, [warningType]: warning } });
    });
  return [
    ...claimWrites(view, balancerClaimsName, claimRecord([...claims, ...ports.claims])),
    ...released,
    ...statuses,
  ];
}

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

function nodeInputs({ metadata: { annotations, deletionTimestamp, labels }, status }: Node): unknown {
  const ready = findCondition(status?.conditions, 'Ready')?.status;
  return { annotations, deletionTimestamp, labels, ready, addresses: status?.addresses };
}

/** The location of endpoints matters only with `externalTrafficPolicy: Local`. */
function keysOfSlice(slice: AnyObject, view: View): readonly ReconcileKey[] {
  const service = view.of(resources.services).get(keyOf(slice.metadata.namespace, serviceOf(slice) ?? ''));
  return service !== undefined && isBalanced(service) && isLocal(service) ? [allBalancers] : [];
}

function isLocal({ spec }: Service): boolean {
  return spec.externalTrafficPolicy === 'Local';
}

function nodeState(
  view: View,
  service: Stored<Service>,
  { ports, problem }: ClaimedPorts,
  nodes: NodeAddresses,
): BalancerState {
  const isServed = ports.some(({ error }) => error === undefined);
  const slices = isLocal(service) ? slicesOf(view, service) : undefined;
  const ips = isServed ? ingressAddresses(service, nodes, slices) : [];
  return { ips, ports, problems: { [portsError]: problem } };
}

function poolState(
  view: View,
  service: Stored<Service>,
  allocation: PoolAllocation,
  nodes: readonly Stored<Node>[],
): BalancerState {
  const ips = allocation.kind === 'allocated' ? [allocation.address] : [];
  const ports = (service.spec.ports ?? []).map(({ port, protocol = 'TCP' }) => ({ port, protocol }));
  const failure = allocation.kind === 'failed' ? allocation : holderFailure(view, service, allocation, nodes);
  return { ips, ports, problems: { [poolError]: failure } };
}

function holderFailure(
  view: View,
  service: Stored<Service>,
  { address, pool }: Extract<PoolAllocation, { kind: 'allocated' }>,
  nodes: readonly Stored<Node>[],
): BalancerProblem | undefined {
  const slices = isLocal(service) ? slicesOf(view, service) : undefined;
  if (poolCandidates(pool, address, nodes, slices).length > 0) return undefined;
  const endpoint = slices === undefined ? '' : ', and has a ready endpoint';
  const message = `no node can hold ${address}: none is in its subnet and matches the pool ${pool.name}${endpoint}`;
  return { reason: 'NoEligibleNode', message };
}

interface BalancerState extends Pick<ClaimedPorts, 'ports'> {
  readonly ips: readonly string[];
  /** By the type of their condition, the most important first. */
  readonly problems: Readonly<Record<string, BalancerProblem | undefined>>;
}

function statusWrites(service: Stored<Service>, now: Now, state: BalancerState): readonly Write[] {
  const { ips, ports } = state;
  const conditions = conditionsOf(service, now, state);
  const { conditions: _before, ...others } = service.status ?? {};
  const status: ServiceStatus = {
    ...others,
    loadBalancer: ips.length === 0 ? {} : { ingress: ips.map((ip) => ({ ip, ipMode: 'VIP', ports })) },
    ...(conditions.length === 0 ? {} : { conditions }),
  };
  if (sameValue(status, service.status)) return [];
  const object: Stored<Service> = { ...service, status };
  return [{ kind: 'updateStatus', resource: 'services', object, event: eventOf(object, state) }];
}

function slicesOf(view: View, { metadata }: Stored<Service>): readonly Stored<EndpointSlice>[] {
  return view.of(resources.endpointSlices).labelled(metadata.namespace ?? '', { [serviceNameLabel]: metadata.name });
}

function conditionsOf({ status }: Service, now: Now, { problems }: BalancerState): readonly Condition[] {
  return [portsError, poolError, warningType].reduce((conditions, type) => {
    const problem = problems[type];
    if (problem === undefined) return withoutCondition(conditions, type);
    const { message, reason } = problem;
    return withCondition<Condition>(conditions, {
      type,
      status: 'True',
      reason,
      message,
      lastTransitionTime: formatTime(now.wallMs),
    });
  }, status?.conditions ?? []);
}

function eventOf(about: Stored<Service>, { ips, problems }: BalancerState): EventDraft {
  const problem = Object.values(problems).find((each) => each !== undefined);
  if (problem !== undefined) return { about, type: 'Warning', reason: problem.reason, message: problem.message };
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
