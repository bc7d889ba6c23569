import type { ProxyRoute, RouteFilter, ServicePortReference } from '@berth/api';

/** The Service ports whose endpoints the proxy needs for a route: its targets and its authentication servers. */
export function routeServices(route: ProxyRoute): readonly ServicePortReference[] {
  const targets = route.action.type === 'forward' ? route.action.targets : [];
  return [
    ...targets.flatMap(({ service }) => service ?? []),
    ...(route.filters ?? []).flatMap((filter) =>
      filter.type === 'forwardAuth' && filter.destination?.type === 'service' ? filter.destination.service : [],
    ),
  ];
}

export function isProtection({ type }: RouteFilter): boolean {
  return type === 'sources' || type === 'basicAuth' || type === 'forwardAuth' || type === 'respond';
}

/** Whether the route keeps some clients from its paths. A missing or faulty route keeps all from them. */
export function isProtected(route: ProxyRoute | undefined): boolean {
  return route === undefined || route.action.type === 'respond' || (route.filters ?? []).some(isProtection);
}

/** An authentication server judges the normalized path, so the pod must receive that one. */
export function keepsPath(route: ProxyRoute | undefined): boolean {
  return route?.keepPath === true && !(route.filters ?? []).some(({ type }) => type === 'forwardAuth');
}

export function serviceKey({ namespace, name, port }: ServicePortReference): string {
  return `${namespace}/${name}:${port}`;
}
