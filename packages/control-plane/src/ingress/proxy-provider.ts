import {
  type Endpoint,
  type EndpointSlice,
  type Pod,
  type ProxyEndpoint,
  type ProxyEndpoints,
  type ProxySectionEntry,
  proxyNodeLabel,
  proxyNodes,
  proxySection,
  type RouteTable,
  type RouteTableEntry,
  resources,
  type ServicePortReference,
} from '@berth/api';
import { listenPortOf, proxyServices, type RouteCompiler } from '@berth/controllers';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import type { OpenSectionProvider } from '../sections/section-provider.ts';

const { endpointSlices, nodes, pods, services } = resources;
const serviceNameLabel = 'kubernetes.io/service-name';
const noEntries: ReadonlyMap<string, ProxySectionEntry> = new Map();

/** Sends the route table, its listen ports and its endpoints to the proxy nodes. Other nodes get nothing. */
export function proxyProvider({ routeTable, routeInputs }: RouteCompiler): OpenSectionProvider {
  const inputs = new Set([...routeInputs, services.resource]);
  return ({ cache }) => {
    let table: RouteTable | undefined;
    /** Kept while the table, the Services and the endpoints stay the same. */
    let built: { readonly table: RouteTable; readonly entries: ReadonlyMap<string, ProxySectionEntry> } | undefined;
    /** By Service and port. A change of a Service's slices empties its map, so only those are read again. */
    let endpoints = new Map<string, Map<number, ProxyEndpoints>>();
    const concerns = ({ resource, key: changed, before, after }: ObjectChange): boolean => {
      if (resource === endpointSlices.resource) {
        const keys = [before, after].map(
          (slice) => `${slice?.metadata.namespace}/${slice?.metadata.labels?.[serviceNameLabel]}`,
        );
        for (const key of keys) endpoints.get(key)?.clear();
        if (keys.some((key) => endpoints.has(key))) built = undefined;
        if (table === undefined || keys.some((key) => endpoints.has(key))) return true;
      }
      if (resource === services.resource) {
        endpoints.get(changed)?.clear();
        built = undefined;
      }
      if (resource === nodes.resource) {
        const [was, is] = [before, after].map((node) => node && (node.metadata.labels?.[proxyNodeLabel] ?? ''));
        if (was !== is) return true;
      }
      if (!inputs.has(resource)) return false;
      table = undefined;
      return true;
    };
    const endpointsOf = (earlier: typeof endpoints, service: ServicePortReference): ProxyEndpoints => {
      const key = `${service.namespace}/${service.name}`;
      const ports = endpoints.get(key) ?? earlier.get(key) ?? new Map<number, ProxyEndpoints>();
      const entry = ports.get(service.port) ?? {
        kind: 'endpoints',
        service,
        endpoints: usableEndpoints(cache, service),
      };
      endpoints.set(key, ports.set(service.port, entry));
      return entry;
    };
    return {
      section: proxySection,
      directsTraffic: true,
      concerns,
      build() {
        table ??= routeTable(cache);
        if (built?.table !== table) {
          const earlier = endpoints;
          endpoints = new Map();
          built = { table, entries: sectionEntries(cache, table, (service) => endpointsOf(earlier, service)) };
        }
        const { entries } = built;
        const names = new Set(proxyNodes(cache.of(nodes).list()).map(({ metadata }) => metadata.name));
        return (nodeName) => (names.has(nodeName) ? entries : noEntries);
      },
    };
  };
}

function sectionEntries(
  cache: ObjectCache,
  table: RouteTable,
  endpointsOf: (service: ServicePortReference) => ProxyEndpoints,
): ReadonlyMap<string, ProxySectionEntry> {
  const entries = new Map<string, ProxySectionEntry>();
  const listening = proxyServices(cache);
  // The keys of the table begin with a letter.
  for (const key of Object.keys(table)) {
    const entry = table[key] as RouteTableEntry;
    entries.set(key, entry);
    if (entry.kind === 'frontend') {
      const servicePort = listening.get(entry.gateway)?.spec.ports?.find(({ port }) => port === entry.port);
      const port = servicePort === undefined ? undefined : listenPortOf(servicePort);
      if (port !== undefined) entries.set(`+binding/${key}`, { kind: 'binding', frontend: key, port });
    }
    if (entry.kind !== 'route' || entry.action.type !== 'forward') continue;
    for (const service of entry.action.targets.flatMap((target) => target.service ?? []))
      entries.set(`+endpoints/${service.namespace}/${service.name}:${service.port}`, endpointsOf(service));
  }
  return entries;
}

/** As for cluster IPs: the ready endpoints or, if there are none, the terminating ones that still serve. */
function usableEndpoints(cache: ObjectCache, { namespace, name, port }: ServicePortReference): ProxyEndpoint[] {
  const servicePort = cache
    .of(services)
    .get(`${namespace}/${name}`)
    ?.spec.ports?.find((each) => each.port === port && (each.protocol ?? 'TCP') === 'TCP');
  if (servicePort === undefined) return [];
  const slices: readonly EndpointSlice[] = cache.of(endpointSlices).labelled(namespace, { [serviceNameLabel]: name });
  const all = slices.flatMap(({ addressType, endpoints = [], ports = [] }) => {
    const number = ports.find((each) => (each.name ?? '') === (servicePort.name ?? ''))?.port;
    return addressType !== 'IPv4' || number === undefined ? [] : endpoints.map((endpoint) => ({ ...endpoint, number }));
  });
  const ready = all.filter(({ conditions }) => conditions?.ready !== false);
  const chosen =
    ready.length > 0 ? ready : all.filter(({ conditions }) => conditions?.serving && conditions.terminating);
  return chosen.flatMap(({ addresses, targetRef, number }: Endpoint & { number: number }) => {
    const pod = targetRef?.kind === 'Pod' ? (targetRef.name ?? '') : '';
    const revision = revisionOf(cache.of(pods).get(`${namespace}/${pod}`));
    return addresses.slice(0, 1).map((address) => ({ family: 'IPv4', address, port: number, pod, revision }));
  });
}

function revisionOf(pod: Pod | undefined): string {
  const owner = pod?.metadata.ownerReferences?.find(({ controller }) => controller === true);
  return owner?.kind === 'ReplicaSet' ? owner.name : (pod?.metadata.labels?.['controller-revision-hash'] ?? '');
}
