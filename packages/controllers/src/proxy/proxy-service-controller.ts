import {
  addressPoolAnnotation,
  given,
  PersistentMap,
  type ProxyFrontend,
  type RouteTable,
  type RouteTableEntry,
  resources,
  type Service,
  type ServicePort,
  type Stored,
  sameValue,
} from '@berth/api';
import { gatewayResources } from '@berth/api/ingress';
import type { Controller, NewObject, Plan, View, Write } from '../controller.ts';
import { compareText, objectKey, splitKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import {
  allProxyServices,
  freeListenPorts,
  gatewayAnnotation,
  listenPortOf,
  proxyNamespace,
  proxyServiceLabels,
  proxyServices,
} from './proxy-services.ts';

/** The address that an Entrance requires. If it is unavailable, there must be no Service. */
export type ServiceAddress =
  { readonly entrance: string; readonly pool: string; readonly address: string | undefined } | 'unavailable';

export interface RouteCompiler {
  routeTable(view: Pick<View, 'of'>): RouteTable | PersistentMap<RouteTableEntry>;
  /** By the `gateway` of the frontends. */
  serviceAddresses?(view: Pick<View, 'of'>): ReadonlyMap<string | undefined, ServiceAddress>;
  /** The resources that `routeTable` reads. */
  readonly routeInputs: readonly string[];
  /** Whether the last table also depends on the labels and ports of the namespace's pods. */
  readsPods?(view: Pick<View, 'of'>, namespace: string): boolean;
}

/** The Services share the ports of the proxies, so they are reconciled together. */
const allServices = '*proxy-services';
/** Tells an address that an Entrance has set from one that an administrator has set on the Service. */
const entranceAnnotation = 'berth.dev/entrance';

/** Finds the frontends of a table by comparing it with the last one. */
function frontendFinder(): (table: PersistentMap<RouteTableEntry>) => readonly ProxyFrontend[] {
  const frontends = new Map<string, ProxyFrontend>();
  let last: PersistentMap<RouteTableEntry> | undefined;
  return (table) => {
    for (const key of table.changedKeys(last)) {
      const entry = table.get(key);
      if (entry?.kind === 'frontend') frontends.set(key, entry);
      else frontends.delete(key);
    }
    last = table;
    return [...frontends].sort(([left], [right]) => compareText(left, right)).map(([, frontend]) => frontend);
  };
}

/**
 * Maintains one LoadBalancer Service for each Gateway, and one for the Ingresses of each Entrance with its own ports
 * or address. The target ports record on which port the proxies listen for each frontend. Other fields are left as an
 * administrator sets them.
 */
export function proxyServiceController({ routeTable, routeInputs, serviceAddresses }: RouteCompiler): Controller {
  const frontendsOf = frontendFinder();
  const controller: Controller = {
    name: 'proxy-service',
    watches: [...new Set([...routeInputs, 'services', 'namespaces'])].map((resource) => ({
      resource,
      keys: () => [allServices],
    })),
    reconcile(view): Plan {
      if (view.of(resources.namespaces).get(proxyNamespace) === undefined) return { writes: [] };
      const addresses = serviceAddresses?.(view);
      // The Service of the default Entrance is created first, and then that of the oldest Gateway.
      const createdAt = ({ gateway = '' }: ProxyFrontend): string =>
        gateway && (view.of(gatewayResources.gateways).get(gateway)?.metadata.creationTimestamp ?? gateway);
      const frontends = frontendsOf(PersistentMap.from(routeTable(view)))
        .filter(({ gateway }) => addresses?.get(gateway) !== 'unavailable')
        .sort((left, right) => compareText(createdAt(left), createdAt(right)));
      const wanted = Map.groupBy(frontends, ({ gateway }) => gateway);
      const existing = proxyServices(view);
      const all = allProxyServices(view);
      const free = freeListenPorts(
        new Set(all.flatMap(({ spec }) => (spec.ports ?? []).flatMap((p) => listenPortOf(p) ?? []))),
      );
      const assigned = new Set<number>();
      const portsOf = (service: Service | undefined, numbers: readonly number[]): ServicePort[] =>
        numbers.flatMap((port) => {
          const before = service?.spec.ports?.find((each) => each.port === port);
          const kept = before === undefined ? undefined : listenPortOf(before);
          const targetPort = kept === undefined || assigned.has(kept) ? free.next().value : kept;
          if (targetPort === undefined) return [];
          assigned.add(targetPort);
          return [{ ...before, name: `port-${port}`, protocol: 'TCP', port, targetPort }];
        });
      const writes = [...wanted].flatMap(([gateway, own]) => {
        const service = existing.get(gateway);
        const numbers = [...new Set(own.map(({ port }) => port))].sort((a, b) => a - b);
        return serviceWrites(gateway, service, portsOf(service, numbers), addresses?.get(gateway));
      });
      const kept = new Set([...wanted.keys()].map((gateway) => existing.get(gateway)));
      const deletions = all
        .filter((service) => !kept.has(service) && !isDeleting(service))
        .map(
          (service): Write => ({
            kind: 'delete',
            resource: 'services',
            key: objectKey(service),
            uid: service.metadata.uid,
          }),
        );
      return { writes: [...deletions, ...writes] };
    },
    // A rejected write aborts the plan. The others follow in reverse, so that the newest Gateways are tried first.
    rejected(view, key, now, { message, write }): Plan {
      const gateway = gatewayOf(write);
      const about = view.of(gatewayResources.gateways).get(gateway ?? '');
      const events: Write[] = about
        ? [{ kind: 'event', about, type: 'Warning', reason: 'ServiceRejected', message }]
        : [];
      const others = controller
        .reconcile(view, key, now)
        .writes.filter((other) => other.kind !== write.kind || gatewayOf(other) !== gateway);
      return { writes: [...events, ...others.reverse()] };
    },
  };
  return controller;
}

function gatewayOf(write: Write): string | undefined {
  return 'object' in write ? write.object.metadata.annotations?.[gatewayAnnotation] : undefined;
}

function serviceWrites(
  gateway: string | undefined,
  service: Stored<Service> | undefined,
  ports: ServicePort[],
  address: ServiceAddress | undefined,
): Write[] {
  if (service !== undefined) {
    const object = atAddress({ ...service, spec: { ...service.spec, ports } }, address);
    return sameValue(service, object) ? [] : [{ kind: 'update', resource: 'services', object }];
  }
  const identity =
    gateway === undefined
      ? { name: 'berth-ingress' }
      : {
          generateName: `berth-${gateway.includes('/') ? 'gateway-' : ''}${splitKey(gateway).name.replaceAll(/[.:]/g, '-').slice(0, 36)}-`,
          annotations: { [gatewayAnnotation]: gateway },
        };
  const object: NewObject & Pick<Service, 'spec'> = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { ...identity, namespace: proxyNamespace, labels: proxyServiceLabels },
    // A node passes connections only to its own proxy, which therefore sees the client's address. Node ports are a
    // scarce resource of the whole cluster, so a tenant's Gateway gets none.
    spec: {
      type: 'LoadBalancer',
      externalTrafficPolicy: 'Local',
      allocateLoadBalancerNodePorts: gateway === undefined,
      ports,
    },
  };
  return [{ kind: 'create', resource: 'services', object: atAddress(object, address) }];
}

function atAddress<T extends NewObject & Pick<Service, 'spec'>>(service: T, wanted: ServiceAddress | undefined): T {
  const { [entranceAnnotation]: setBy, [addressPoolAnnotation]: _pool, ...others } = service.metadata.annotations ?? {};
  const { loadBalancerIP: _address, ...spec } = service.spec;
  if (typeof wanted !== 'object')
    return setBy === undefined ? service : { ...service, metadata: { ...service.metadata, annotations: others }, spec };
  const annotations = { ...others, [entranceAnnotation]: wanted.entrance, [addressPoolAnnotation]: wanted.pool };
  // Node ports would open the Entrance on the addresses of the nodes.
  const ports = spec.ports?.map(({ nodePort: _nodePort, ...port }) => port);
  return {
    ...service,
    metadata: { ...service.metadata, annotations },
    spec: { ...spec, ports, allocateLoadBalancerNodePorts: false, ...given({ loadBalancerIP: wanted.address }) },
  };
}
