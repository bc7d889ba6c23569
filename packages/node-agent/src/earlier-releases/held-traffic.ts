import type { ProxyDemand, RouteTraffic } from '@berth/api/ingress';

/** The held requests as traffic. An autoscaler of e44af5d reads only that. */
export function heldTraffic({ services }: ProxyDemand): RouteTraffic[] {
  return services
    .filter(({ held }) => held > 0)
    .slice(0, 32)
    .map(({ held, namespace, service, source }) => ({
      ...{ kind: source.kind, namespace: source.namespace, route: source.name, serviceNamespace: namespace, service },
      ...{ pod: '', revision: '', requests: held, errors: 0, responseMs: 0, windowMs: 30_000 },
    }));
}
