import {
  gatewayResources,
  type ProxyFrontend,
  type RouteTable,
  resources,
  type Service,
  type ServicePort,
  type Stored,
} from '@berth/api';
import type { Controller, NewObject, Plan, View, Write } from '../controller.ts';
import { objectKey, splitKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { sameValue } from '../semantic-equality.ts';
import {
  allProxyServices,
  freeListenPorts,
  gatewayAnnotation,
  listenPortOf,
  proxyNamespace,
  proxyServiceLabels,
  proxyServices,
} from './proxy-services.ts';

export interface RouteCompiler {
  routeTable(view: Pick<View, 'of'>): RouteTable;
  /** The resources that `routeTable` reads. */
  readonly routeInputs: readonly string[];
}

/** The Services share the ports of the proxies, so they are reconciled together. */
const allServices = '*proxy-services';

/**
 * Maintains one LoadBalancer Service for each Gateway, and one for all Ingresses. The target ports record on which port
 * the proxies listen for each frontend. Other fields are left as an administrator sets them.
 */
export function proxyServiceController({ routeTable, routeInputs }: RouteCompiler): Controller {
  const frontendsOf = new WeakMap<RouteTable, readonly ProxyFrontend[]>();
  const controller: Controller = {
    name: 'proxy-service',
    watches: [...new Set([...routeInputs, 'services', 'namespaces'])].map((resource) => ({
      resource,
      keys: () => [allServices],
    })),
    reconcile(view): Plan {
      if (view.of(resources.namespaces).get(proxyNamespace) === undefined) return { writes: [] };
      const table = routeTable(view);
      const frontends = frontendsOf.get(table) ?? Object.values(table).filter((entry) => entry.kind === 'frontend');
      frontendsOf.set(table, frontends);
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
        return serviceWrites(gateway, service, portsOf(service, numbers));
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
): Write[] {
  if (service !== undefined) {
    const object: Stored<Service> = { ...service, spec: { ...service.spec, ports } };
    return sameValue(service.spec.ports, ports) ? [] : [{ kind: 'update', resource: 'services', object }];
  }
  const identity =
    gateway === undefined
      ? { name: 'berth-ingress' }
      : {
          generateName: `berth-gateway-${splitKey(gateway).name.replaceAll('.', '-').slice(0, 36)}-`,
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
  return [{ kind: 'create', resource: 'services', object }];
}
