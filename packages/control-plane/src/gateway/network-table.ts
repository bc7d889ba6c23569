import { isIPv4 } from 'node:net';
import {
  balancingAddress,
  type ConfigMap,
  type Endpoint,
  type EndpointSlice,
  formatIpv4,
  isPrivateRange,
  type Node,
  parseIpv4,
  publicAddressOf,
  regionLabel,
  type Service,
  type ServicePort,
  zoneLabel,
} from '@berth/api';
import { isNameServer } from '@berth/api/ingress';
import {
  addressRecordOf,
  containerNameOf,
  dnsAliasesOf,
  isOwnService,
  networkNamesOf,
  prefersReadyPods,
  selectedStackService,
  staticAddressesOf,
} from '@berth/api/stack';
import { type agentV1, endpointOrder, routeOrder } from '@berth/wire';
import { clusterDnsKey, dnsSettings } from './dns-settings.ts';
import { networkEndpoint, noPort, portEndpoints } from './port-endpoints.ts';

export const serviceNameLabel = 'kubernetes.io/service-name';
const dnsPort = 53;
/** Beyond this, ports share their endpoints, so that an entry does not grow with the product of both. */
const separatePortsMax = 32;

export interface NetworkState {
  readonly services: readonly Service[];
  readonly slices: readonly EndpointSlice[];
  readonly nodes: readonly Node[];
  /** Whether a pod is ready, or unready only because its node has no contact with the servers. Default: no. */
  keepsHostName?(podKey: string): boolean;
  readonly dnsConfigMap?: ConfigMap | undefined;
}

/** The table without its version: equal states give equal tables, whatever the order of their lists. */
export function networkTable(state: NetworkState): Omit<agentV1.NetworkTable, 'version'> {
  const routes = state.nodes.flatMap(nodeRoute).toSorted(routeOrder.compare);
  return {
    services: serviceEntries(state, routes).sort((a, b) =>
      order(`${a.namespace}/${a.name}`, `${b.namespace}/${b.name}`),
    ),
    routes,
    ...(state.dnsConfigMap === undefined ? {} : { dns: dnsSettings(state.dnsConfigMap) }),
  };
}

export function serviceEntries(
  state: Omit<NetworkState, 'nodes'>,
  routes: readonly agentV1.NodeRoute[],
): agentV1.ServiceEntry[] {
  const slices = state.slices
    .filter((slice) => slice.addressType === 'IPv4')
    .map((slice) => withDisconnectedHosts(slice, state))
    .sort((a, b) => order(a.metadata.name ?? '', b.metadata.name ?? ''));
  const slicesOf = Map.groupBy(
    slices,
    (slice) => `${slice.metadata.namespace}/${slice.metadata.labels?.[serviceNameLabel]}`,
  );
  return state.services.map((service) => {
    const key = objectKey(service);
    const own = slicesOf.get(key) ?? [];
    const entry = serviceEntry(service, own, routes);
    const hasBackends = own.length > 0 || Object.keys(service.spec.selector ?? {}).length > 0;
    return key === clusterDnsKey && !hasBackends ? answeredByNodes(entry, routes) : entry;
  });
}

/** A disconnected pod with a host name counts as serving, though not as ready: no other pod can answer for its name, so DNS keeps it. */
function withDisconnectedHosts(slice: EndpointSlice, state: Omit<NetworkState, 'nodes'>): EndpointSlice {
  const isKept = ({ conditions, hostname, targetRef }: Endpoint): boolean =>
    hostname !== undefined &&
    conditions?.ready === false &&
    conditions.terminating !== true &&
    targetRef?.kind === 'Pod' &&
    state.keepsHostName?.(`${slice.metadata.namespace}/${targetRef.name}`) === true;
  if (slice.endpoints?.some(isKept) !== true) return slice;
  const endpoints = slice.endpoints.map((endpoint) =>
    isKept(endpoint) ? { ...endpoint, conditions: { ...endpoint.conditions, serving: true } } : endpoint,
  );
  return { ...slice, endpoints };
}

/** Sends port 53 of the DNS Service to the name server of the client's own node, which listens at the first address of the node's pod range. */
function answeredByNodes(entry: agentV1.ServiceEntry, routes: readonly agentV1.NodeRoute[]): agentV1.ServiceEntry {
  const endpoints = routes.flatMap(({ nodeName, podCidr }) => {
    const [base = ''] = podCidr.split('/');
    return isIPv4(base) ? [networkEndpoint({ addresses: [], nodeName }, formatIpv4(parseIpv4(base) + 1), dnsPort)] : [];
  });
  endpoints.sort(endpointOrder.compare);
  const ports = entry.ports.map((port) => (port.port === dnsPort ? { ...port, endpoints } : port));
  return { ...entry, ports, internalTrafficPolicy: 'Local' };
}

export function serviceEntry(
  service: Service,
  slices: readonly EndpointSlice[],
  routes: readonly agentV1.NodeRoute[],
): agentV1.ServiceEntry {
  const { metadata, spec } = service;
  const shares = (spec.ports?.length ?? 0) > separatePortsMax;
  const isExternalName = spec.type === 'ExternalName';
  const competesForAddresses = spec.type === 'LoadBalancer' || (spec.externalIPs ?? []).length > 0;
  const aliases = dnsAliasesOf(metadata).join(',');
  const createdAtMs = Date.parse(metadata.creationTimestamp ?? '');
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name ?? '',
    clusterIp: isExternalName || spec.clusterIP === 'None' ? '' : (spec.clusterIP ?? ''),
    ports: isExternalName ? [] : servicePorts(service, portEndpoints(slices, { shares }), routes),
    affinitySeconds:
      spec.sessionAffinity === 'ClientIP' ? (spec.sessionAffinityConfig?.clientIP?.timeoutSeconds ?? 10_800) : 0,
    externalName: isExternalName ? (spec.externalName ?? '') : '',
    publishNotReadyAddresses: spec.publishNotReadyAddresses ?? false,
    externalIps: [...(spec.externalIPs ?? [])],
    sourceRanges: (spec.loadBalancerSourceRanges ?? []).map((range) => range.trim()),
    externalTrafficPolicy: spec.externalTrafficPolicy ?? 'Cluster',
    internalTrafficPolicy: spec.internalTrafficPolicy ?? 'Cluster',
    ...(spec.healthCheckNodePort ? { healthCheckNodePort: spec.healthCheckNodePort } : {}),
    ...(competesForAddresses && createdAtMs > 0 ? { createdAtMs } : {}),
    ...(aliases === '' ? {} : { aliases }),
    ...(spec.publishNotReadyAddresses && prefersReadyPods(metadata) ? { prefersReady: true } : {}),
    ...stackPart(service, slices),
  };
}

function stackPart(service: Service, slices: readonly EndpointSlice[]): Pick<agentV1.ServiceEntry, 'stack'> {
  const { metadata, spec } = service;
  const selected = selectedStackService(service);
  if (selected === undefined) return {};
  if (!isOwnService(service)) return spec.clusterIP === 'None' ? { stack: selected } : {};
  const { addresses, starting } = addressRecordOf(slices);
  const replicas = slices
    .flatMap(({ endpoints = [] }) => endpoints)
    .flatMap(({ addresses: [ip], targetRef }) => (ip && targetRef?.name ? { ip, podName: targetRef.name } : []));
  const own = {
    addresses: [...addresses],
    starting: [...starting],
    replicas: replicas.sort((a, b) => order(a.podName, b.podName)),
    containerName: containerNameOf(metadata),
    networks: [...networkNamesOf(metadata)],
    staticAddresses: [...staticAddressesOf(metadata)],
  };
  return { stack: { ...selected, own } };
}

function servicePorts(
  service: Service,
  endpointsOf: ReturnType<typeof portEndpoints>,
  routes: readonly agentV1.NodeRoute[],
): agentV1.ServicePort[] {
  const { ports = [] } = service.spec;
  const balancingOf = balancing(service, routes);
  return (ports.length === 0 ? [noPort] : ports).map((port) => ({
    name: port.name ?? '',
    protocol: port.protocol ?? 'TCP',
    port: port.port,
    nodePort: port.nodePort ?? 0,
    ...endpointsOf(port),
    ...balancingOf(port),
  }));
}

/**
 * The status lists only some of the nodes, so the entry names none and stays the same while nodes come and go. The
 * addresses of an external load balancer belong to no node.
 */
function balancing(
  { spec, status }: Service,
  routes: readonly agentV1.NodeRoute[],
): (port: ServicePort) => Pick<agentV1.ServicePort, 'balancerIps' | 'onNodes'> {
  if (spec.type !== 'LoadBalancer' || spec.loadBalancerClass !== undefined) return () => ({ balancerIps: [] });
  const served = Map.groupBy(
    (status?.loadBalancer?.ingress ?? []).flatMap(({ ip, ports = [] }) =>
      ip === undefined
        ? []
        : ports.filter(({ error }) => error === undefined).map(({ port, protocol }) => ({ ip, port, protocol })),
    ),
    ({ port }) => port,
  );
  // One address may be from a pool, or be the requested one.
  const alone = new Map<string, boolean>();
  const isAlone = (ip: string): boolean => {
    if (!alone.has(ip)) alone.set(ip, !routes.some(({ nodeIp, publicIp }) => ip === nodeIp || ip === publicIp));
    return Boolean(spec.loadBalancerIP) || alone.get(ip) === true;
  };
  // Only the status shows whether a name server may serve this port, as it may while public DNS is off.
  const usesDnsPort = spec.ports?.some((each) => each.port === dnsPort);
  const onNodes = isPrivateRange(spec.loadBalancerIP ?? '') ? 'private' : 'all';
  return ({ port, protocol = 'TCP' }) => {
    const listed = (served.get(port) ?? []).filter((each) => each.protocol === protocol).map(({ ip }) => ip);
    const [first, second] = listed;
    if (first === undefined) return { balancerIps: [] };
    if (second === undefined && isAlone(first)) return { balancerIps: listed, onNodes: first };
    return { balancerIps: usesDnsPort ? listed : [], onNodes };
  };
}

export function nodeRoute(node: Node): readonly agentV1.NodeRoute[] {
  const nodeIp = node.status?.addresses?.find((address) => address.type === 'InternalIP')?.address;
  const podCidr = node.spec.podCIDR;
  // A Node's addresses are not validated, and one invalid address would make agents reject the whole table.
  if (nodeIp === undefined || !isIPv4(nodeIp) || podCidr === undefined || podCidr === '') return [];
  const { labels, name = '' } = node.metadata;
  const publicIp = publicAddressOf(node);
  const region = labels?.[regionLabel];
  return [
    {
      nodeName: name,
      nodeIp,
      podCidr,
      zone: labels?.[zoneLabel] ?? '',
      ...(region && { region }),
      ...(publicIp && { publicIp }),
      ...(balancingAddress(node) === undefined && { isExcluded: true }),
      ...(isNameServer(node) && { isNameServer: true }),
    },
  ];
}

export function objectKey(object: Service): string {
  return `${object.metadata.namespace}/${object.metadata.name}`;
}

function order(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
