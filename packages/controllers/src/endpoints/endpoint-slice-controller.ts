import {
  type Endpoint,
  type EndpointHints,
  type Node,
  type Pod,
  resources,
  type Service,
  type Stored,
  zoneLabel,
} from '@berth/api';
import { splitAnnotations } from '@berth/api/rollout';
import { behavesAsDocker, isOwnService, selectedStackService } from '@berth/api/stack';
import type { AnyObject, Controller, ObjectKey, Plan, View } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { whenChanged } from '../watch-filters.ts';
import { recordedAddresses } from './address-record.ts';
import {
  type CanaryEndpoint,
  type CanaryEndpoints,
  canaryEndpoints,
  canaryWatches,
  withoutIdleCanaries,
} from './canary-endpoints.ts';
import { podPorts } from './pod-ports.ts';
import { hasSelector, podsBehind, servicesOfPod, servicesOnNode, servingTest } from './service-pods.ts';
import {
  headlessLabel,
  managedByLabel,
  managedServiceKeys,
  managedSlices,
  serviceNameLabel,
  sliceController,
} from './slice-labels.ts';
import { groupByPorts, type SliceGroup, sliceResource, sliceWrites } from './slice-writes.ts';

/** Lists the pods behind every service with a selector, in slices of at most 100. */
export const endpointSliceController: Controller = {
  name: 'endpoint-slice',
  sharesThrottle: true,
  watches: [
    { resource: 'services', keys: (service) => [objectKey(service)] },
    { resource: 'pods', keys: (pod, view) => [...servicesOfPod(pod, view), ...servicesWithAddress(pod, view)] },
    {
      resource: 'nodes',
      keys: whenChanged((node: Node) => node.metadata.labels?.[zoneLabel], servicesOnNode),
    },
    { resource: sliceResource, keys: serviceOfSlice },
    ...canaryWatches,
  ],
  reconcile(view, key, now): Plan {
    const existing = managedSlices(view, key, sliceController);
    const service = view.of(resources.services).get(key);
    // Slices of a service that is gone are left to the garbage collector.
    if (service === undefined || isDeleting(service)) return { writes: [] };
    if (!hasSelector(service)) {
      return {
        writes: existing.map((slice) => ({
          kind: 'delete',
          resource: sliceResource,
          key: objectKey(slice),
          uid: slice.metadata.uid,
        })),
      };
    }
    const pods = podsBehind(service, view);
    const canaries = canaryEndpoints(service, pods, view);
    const record = isOwnService(service) ? recordedAddresses(pods, existing, view, now) : undefined;
    const annotationsOf = (endpoints: readonly Endpoint[]) => ({
      ...record?.annotationsOf(endpoints),
      ...splitAnnotations(
        endpoints.flatMap(({ targetRef: { name = '' } = {} }) => {
          const split = canaries.get(name)?.split;
          return split === undefined ? [] : [[name, split] as const];
        }),
      ),
    });
    const isAnnotated = canaries.size > 0 || record !== undefined;
    const frame = { owner: service, labels: sliceLabels(service), ...(isAnnotated && { annotationsOf }) };
    return {
      writes: sliceWrites(groupsOf(service, pods, canaries, view), existing, frame),
      ...(record?.changesInMs !== undefined && { requeueAfterMs: record.changesInMs }),
    };
  },
};

/** The Services that have recorded the pod's address. */
function servicesWithAddress(pod: AnyObject, view: View): readonly ObjectKey[] {
  const address = (pod as Stored<Pod>).status?.podIP ?? '';
  return view.of(resources.endpointSlices).by('address', address).flatMap(serviceOfSlice);
}

function serviceOfSlice(slice: AnyObject): readonly ObjectKey[] {
  return managedServiceKeys(slice, sliceController);
}

function sliceLabels({ metadata, spec }: Stored<Service>): Readonly<Record<string, string>> {
  return {
    ...metadata.labels,
    ...(spec.clusterIP === 'None' ? { [headlessLabel]: '' } : {}),
    [serviceNameLabel]: metadata.name,
    [managedByLabel]: sliceController,
  };
}

/**
 * Returns at least one group, so that a Service without endpoints can be distinguished from one that has not been
 * reconciled.
 */
function groupsOf(
  service: Stored<Service>,
  pods: readonly Stored<Pod>[],
  canaries: CanaryEndpoints,
  view: View,
): readonly SliceGroup[] {
  const isServing = servingTest(withoutIdleCanaries(pods, canaries));
  const staysOpen = isPublishedByStack(service) && !pods.some(isServing);
  const portsOf = podPorts(service);
  const found = pods.map((pod) => {
    const state = { serving: isServing(pod), isLastResort: staysOpen && runsAsInDocker(pod) };
    return {
      endpoint: withShare(endpointOf(pod, state, service, view), canaries.get(pod.metadata.name)),
      ports: portsOf(pod),
    };
  });
  const groups = ['IPv4', 'IPv6'].flatMap((family) =>
    groupByPorts(
      family,
      found.filter(({ endpoint }) => addressFamily(endpoint.addresses[0] ?? '') === family),
    ),
  );
  return groups.length > 0
    ? groups.map(withPortNames)
    : [{ addressType: service.spec.ipFamilies?.[0] ?? 'IPv4', ports: [], endpoints: [] }];
}

/** Only a single port can lack its name, which is empty in a slice. */
function withPortNames(group: SliceGroup): SliceGroup {
  return group.ports.length === 1 ? { ...group, ports: [{ name: '', ...group.ports[0] }] } : group;
}

/** In Docker, a published port stays open while the health check fails. Host names have Services of their own. */
function isPublishedByStack(service: Stored<Service>): boolean {
  const { type } = service.spec;
  return (type === 'LoadBalancer' || type === 'NodePort') && selectedStackService(service) !== undefined;
}

function runsAsInDocker(pod: Stored<Pod>): boolean {
  const runs = pod.status?.containerStatuses?.some(({ state }) => state?.running !== undefined) === true;
  return runs && behavesAsDocker(pod.metadata) && !isDeleting(pod);
}

export function addressFamily(ip: string): 'IPv4' | 'IPv6' {
  return ip.includes(':') ? 'IPv6' : 'IPv4';
}

function endpointOf(
  pod: Stored<Pod>,
  { serving, isLastResort }: { readonly serving: boolean; readonly isLastResort: boolean },
  service: Stored<Service>,
  view: View,
): Endpoint {
  const terminating = isDeleting(pod);
  const { nodeName, hostname, subdomain } = pod.spec;
  const zone = view.of(resources.nodes).get(nodeName ?? '')?.metadata.labels?.[zoneLabel];
  const { name, namespace = '', uid } = pod.metadata;
  const ready = service.spec.publishNotReadyAddresses === true || (serving && !terminating) || isLastResort;
  const hints = ready ? hintsOf(service, { nodeName, zone }) : undefined;
  return {
    addresses: [pod.status?.podIP ?? ''],
    conditions: { ready, serving, terminating },
    ...(hostname !== undefined && hostname !== '' && subdomain === service.metadata.name ? { hostname } : {}),
    targetRef: { kind: 'Pod', namespace, name, uid },
    ...(nodeName === undefined ? {} : { nodeName }),
    ...(zone === undefined ? {} : { zone }),
    ...(hints === undefined ? {} : { hints }),
  };
}

/** A stable pod at 0% stays serving and keeps its hints: see `isStandby`. */
function withShare(endpoint: Endpoint, canary: CanaryEndpoint | undefined): Endpoint {
  if (canary?.isWithheld !== true) return endpoint;
  const serving = endpoint.conditions?.serving === true && canary.split.share === undefined;
  return { ...endpoint, conditions: { ...endpoint.conditions, ready: false, serving } };
}

interface Place {
  readonly nodeName: string | undefined;
  readonly zone: string | undefined;
}

/**
 * Topology hints for a Service with `trafficDistribution`: the endpoint's zone and, with `PreferSameNode`, its node.
 */
function hintsOf({ spec }: Stored<Service>, { nodeName, zone }: Place): EndpointHints | undefined {
  if (spec.trafficDistribution === undefined) return undefined;
  const forNode = spec.trafficDistribution === 'PreferSameNode' ? nodeName : undefined;
  if (zone === undefined && forNode === undefined) return undefined;
  return {
    ...(zone === undefined ? {} : { forZones: [{ name: zone }] }),
    ...(forNode === undefined ? {} : { forNodes: [{ name: forNode }] }),
  };
}
