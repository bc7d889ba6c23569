import {
  type Endpoint,
  type EndpointSlice,
  type Endpoints,
  resources,
  type Service,
  type Stored,
  sameValue,
} from '@berth/api';
import type { ApiServerAddress, Controller, NewObject, ObjectKey, Plan, View, Write } from '../controller.ts';
import { compareText, keyOf, objectKey } from '../object-key.ts';
import type { ControllerSettings } from '../settings.ts';
import { addressFamily } from './endpoint-slice-controller.ts';
import { serviceNameLabel, serviceOf } from './slice-labels.ts';
import { sliceResource } from './slice-writes.ts';

const namespace = 'default';
const name = 'kubernetes';
const key = keyOf(namespace, name);
const portName = 'https';
/** How often the list of servers is checked, as in Kubernetes. */
const serverCheckMs = 10_000;
/** Pods that hold a lease must not lose it because their requests go to a failed server. */
const reachCheckMs = 1_000;
/** The servers' own slices carry no manager label in Kubernetes either; the mirroring controller must leave them alone. */
const skipMirror = { 'endpointslice.kubernetes.io/skip-mirror': 'true' };

/** Maintains the Service `kubernetes` and its endpoints, through which pods reach the API servers. */
export function kubernetesServiceController(settings: Pick<ControllerSettings, 'kubernetesServiceIp'>): Controller {
  const own = (object: {
    readonly metadata: { readonly name?: string; readonly namespace?: string };
  }): readonly ObjectKey[] => (object.metadata.namespace === namespace && object.metadata.name === name ? [key] : []);
  return {
    name: 'kubernetes-service',
    watches: [
      { resource: 'namespaces', keys: ({ metadata }) => (metadata.name === namespace ? [key] : []) },
      { resource: 'services', keys: own },
      { resource: 'endpoints', keys: own },
      {
        resource: sliceResource,
        keys: (slice) => (slice.metadata.namespace === namespace && serviceOf(slice) === name ? [key] : []),
      },
    ],
    reconcile(view): Plan {
      if (view.of(resources.namespaces).get(namespace) === undefined) return { writes: [] };
      const servers = view.apiServers();
      const groups = groupByPort(servers);
      return {
        writes: [
          ...serviceWrites(view, settings.kubernetesServiceIp, groups[0]?.port),
          ...endpointsWrites(view, groups),
          ...sliceWrites(view, groups),
        ],
        requeueAfterMs: servers.some(({ isReachable }) => isReachable !== undefined) ? reachCheckMs : serverCheckMs,
      };
    },
  };
}

interface PortGroup {
  readonly port: number;
  readonly ips: readonly string[];
  /** They stay listed as not ready, like the pods of any other Service. */
  readonly unready: readonly string[];
}

/** Omits loopback addresses: they are useless inside a pod, and the API rejects them in endpoints. */
function groupByPort(servers: readonly ApiServerAddress[]): readonly PortGroup[] {
  const reachable = servers.filter(({ ip }) => !ip.startsWith('127.') && ip !== '::1');
  const ports = [...new Set(reachable.map(({ port }) => port))].sort((left, right) => left - right);
  return ports.map((port) => ({
    port,
    ips: [...new Set(reachable.filter((server) => server.port === port).map(({ ip }) => ip))].sort(compareText),
    unready: reachable
      .filter((server) => server.port === port && server.isReachable === false)
      .map(({ ip }) => ip)
      .sort(compareText),
  }));
}

function serviceWrites(view: View, clusterIP: string, targetPort = 6443): readonly Write[] {
  if (view.of(resources.services).get(key) !== undefined) return [];
  const object: NewObject & Pick<Service, 'spec'> = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, namespace, labels: { component: 'apiserver', provider: 'kubernetes' } },
    spec: {
      type: 'ClusterIP',
      clusterIP,
      ports: [{ name: portName, protocol: 'TCP', port: 443, targetPort }],
      sessionAffinity: 'None',
    },
  };
  return [{ kind: 'create', resource: 'services', object }];
}

function endpointsWrites(view: View, groups: readonly PortGroup[]): readonly Write[] {
  const subsets = groups.map(({ port, ips, unready }) => ({
    ...(unready.length < ips.length && { addresses: ips.filter((ip) => !unready.includes(ip)).map((ip) => ({ ip })) }),
    ...(unready.length > 0 && { notReadyAddresses: unready.map((ip) => ({ ip })) }),
    ports: [{ name: portName, port, protocol: 'TCP' }],
  }));
  const existing = view.of(resources.endpoints).get(key);
  if (existing === undefined) {
    const metadata = { name, namespace, labels: skipMirror };
    const object: Endpoints = { apiVersion: 'v1', kind: 'Endpoints', metadata, subsets };
    return [{ kind: 'create', resource: 'endpoints', object }];
  }
  if (sameValue(existing.subsets, subsets)) return [];
  const object: Stored<Endpoints> = { ...existing, subsets };
  return [{ kind: 'update', resource: 'endpoints', object }];
}

/** One slice per port: `kubernetes` for the lowest, `kubernetes-<port>` for others. */
function sliceWrites(view: View, groups: readonly PortGroup[]): readonly Write[] {
  const existing = view.of(resources.endpointSlices).labelled(namespace, { [serviceNameLabel]: name });
  const wanted = new Map(groups.map((group, at) => [at === 0 ? name : `${name}-${group.port}`, group]));
  const outdated = existing.filter(({ metadata }) => !wanted.has(metadata.name));
  return [
    ...[...wanted].flatMap(([sliceName, group]) => {
      return sliceWrite(
        existing.find(({ metadata }) => metadata.name === sliceName),
        sliceName,
        group,
      );
    }),
    ...outdated.map(
      (slice): Write => ({ kind: 'delete', resource: sliceResource, key: objectKey(slice), uid: slice.metadata.uid }),
    ),
  ];
}

function sliceWrite(
  existing: Stored<EndpointSlice> | undefined,
  sliceName: string,
  { port, ips, unready }: PortGroup,
): readonly Write[] {
  const endpoints = ips.map((ip): Endpoint => ({ addresses: [ip], conditions: { ready: !unready.includes(ip) } }));
  const content = { endpoints, ports: [{ name: portName, port, protocol: 'TCP' }] };
  if (existing === undefined) {
    const object: EndpointSlice = {
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { name: sliceName, namespace, labels: { [serviceNameLabel]: name } },
      addressType: addressFamily(ips[0] ?? ''),
      ...content,
    };
    return [{ kind: 'create', resource: sliceResource, object }];
  }
  if (sameValue({ endpoints: existing.endpoints, ports: existing.ports }, content)) return [];
  const object: Stored<EndpointSlice> = { ...existing, ...content };
  return [{ kind: 'update', resource: sliceResource, object }];
}
