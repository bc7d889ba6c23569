import {
  type EndpointAddress,
  type EndpointPort,
  type EndpointSubset,
  type Endpoints,
  type Pod,
  resources,
  type Service,
  type Stored,
  sameValue,
} from '@berth/api';
import type { Controller, Plan, Write } from '../controller.ts';
import { compareText, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { type CanaryEndpoints, canaryEndpoints, canaryWatches, withoutIdleCanaries } from './canary-endpoints.ts';
import { podPorts } from './pod-ports.ts';
import { hasSelector, podsBehind, servicesOfPod, servingTest } from './service-pods.ts';
import { headlessLabel } from './slice-labels.ts';

const endpointsManagedBy = 'endpoints.kubernetes.io/managed-by';
const endpointsController = 'endpoint-controller';
const overCapacity = 'endpoints.kubernetes.io/over-capacity';

/** An Endpoints object cannot be split. Like Kubernetes, Berth truncates it at this size and sets an annotation. */
const addressesMax = 1_000;

/** Whether this controller, and not a user, created the object. */
function isManagedEndpoints({ metadata }: Stored<Endpoints>): boolean {
  return metadata.labels?.[endpointsManagedBy] === endpointsController;
}

/** Maintains the legacy Endpoints object of each Service, for clients that still read it. */
export const endpointsObjectController: Controller = {
  name: 'endpoints',
  sharesThrottle: true,
  watches: [
    { resource: 'services', keys: (service) => [objectKey(service)] },
    { resource: 'endpoints', keys: (endpoints) => [objectKey(endpoints)] },
    { resource: 'pods', keys: servicesOfPod },
    ...canaryWatches,
  ],
  reconcile(view, key): Plan {
    const existing = view.of(resources.endpoints).get(key);
    const service = view.of(resources.services).get(key);
    if (service === undefined)
      return { writes: existing !== undefined && isManagedEndpoints(existing) ? [removal(existing)] : [] };
    if (isDeleting(service) || !hasSelector(service)) return { writes: [] };
    const pods = podsBehind(service, view);
    return { writes: endpointsWrites(service, pods, canaryEndpoints(service, pods, view), existing) };
  },
};

function removal(endpoints: Stored<Endpoints>): Write {
  return { kind: 'delete', resource: 'endpoints', key: objectKey(endpoints), uid: endpoints.metadata.uid };
}

function endpointsWrites(
  service: Stored<Service>,
  pods: readonly Stored<Pod>[],
  canaries: CanaryEndpoints,
  existing: Stored<Endpoints> | undefined,
): readonly Write[] {
  const served = pods.filter((pod) => service.spec.publishNotReadyAddresses === true || !isDeleting(pod));
  const subsets = subsetsOf(service, served.slice(0, addressesMax), canaries);
  const own = {
    labels: {
      ...service.metadata.labels,
      ...(service.spec.clusterIP === 'None' ? { [headlessLabel]: '' } : {}),
      [endpointsManagedBy]: endpointsController,
    },
    annotations: served.length > addressesMax ? { [overCapacity]: 'truncated' } : {},
  };
  const shape = { apiVersion: 'v1', kind: 'Endpoints', ...(subsets.length === 0 ? {} : { subsets }) };
  if (existing === undefined) {
    const { name, namespace = '' } = service.metadata;
    const object: Endpoints = { ...shape, metadata: { name, namespace, ...own } };
    return [{ kind: 'create', resource: 'endpoints', object }];
  }
  const { labels = {}, annotations = {} } = existing.metadata;
  if (sameValue({ labels, annotations }, own) && sameValue(existing.subsets, subsets)) return [];
  const object: Stored<Endpoints> = { ...shape, metadata: { ...existing.metadata, ...own } };
  return [{ kind: 'update', resource: 'endpoints', object }];
}

/** Addresses with the same ports share a subset; subsets are in the order of their ports, addresses in that of their IPs. */
function subsetsOf(
  service: Stored<Service>,
  pods: readonly Stored<Pod>[],
  canaries: CanaryEndpoints,
): readonly EndpointSubset[] {
  const portsOf = podPorts(service);
  const byPorts = new Map<
    readonly EndpointPort[],
    { id: string; ready: EndpointAddress[]; notReady: EndpointAddress[] }
  >();
  const isServing = servingTest(withoutIdleCanaries(pods, canaries));
  for (const pod of pods) {
    const ports = portsOf(pod);
    // It has none of the named target ports.
    if (ports.length === 0 && (service.spec.ports ?? []).length > 0) continue;
    const group = byPorts.get(ports) ?? { id: JSON.stringify(ports), ready: [], notReady: [] };
    const isServed = service.spec.publishNotReadyAddresses === true || isServing(pod);
    const isWithheld = canaries.get(pod.metadata.name)?.isWithheld === true;
    (isServed && !isWithheld ? group.ready : group.notReady).push(addressOf(pod, service));
    byPorts.set(ports, group);
  }
  const byIp = (left: EndpointAddress, right: EndpointAddress): number => compareText(left.ip, right.ip);
  return [...byPorts]
    .sort(([, left], [, right]) => compareText(left.id, right.id))
    .map(([ports, { ready, notReady }]) => ({
      ...(ready.length === 0 ? {} : { addresses: ready.sort(byIp) }),
      ...(notReady.length === 0 ? {} : { notReadyAddresses: notReady.sort(byIp) }),
      ...(ports.length === 0 ? {} : { ports }),
    }));
}

function addressOf(pod: Stored<Pod>, service: Stored<Service>): EndpointAddress {
  const { nodeName, hostname, subdomain } = pod.spec;
  const { name, namespace = '', uid } = pod.metadata;
  return {
    ip: pod.status?.podIP ?? '',
    ...(hostname !== undefined && hostname !== '' && subdomain === service.metadata.name ? { hostname } : {}),
    ...(nodeName === undefined ? {} : { nodeName }),
    targetRef: { kind: 'Pod', namespace, name, uid },
  };
}
