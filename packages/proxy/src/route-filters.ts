import type { ProxyRoute, RouteFilter, ServicePortReference } from '@berth/api';

/** The filters of a route, followed by those that its other fields stand for. */
export function filtersOf(route: ProxyRoute): readonly RouteFilter[] {
  const { allowSources, denySources, bodyBytesMax, cors, auth, requestHeaders, rewrite } = route;
  const filters = [...(route.filters ?? [])];
  if (route.responseHeaders !== undefined) filters.push({ ...route.responseHeaders, type: 'responseHeaders' });
  if (allowSources !== undefined) filters.push({ type: 'sources', allow: allowSources });
  if (denySources !== undefined) filters.push({ type: 'sources', deny: denySources });
  if (bodyBytesMax !== undefined) filters.push({ type: 'bodyLimit', bytesMax: bodyBytesMax });
  if (cors !== undefined) filters.push({ ...cors, type: 'cors' });
  if (auth !== undefined) filters.push({ ...auth, type: 'forwardAuth' });
  if (route.action.type !== 'forward') return filters;
  if (requestHeaders !== undefined) filters.push({ ...requestHeaders, type: 'requestHeaders' });
  if (rewrite?.host !== undefined)
    filters.push({ type: 'requestHeaders', set: [{ name: 'host', value: rewrite.host }] });
  if (rewrite?.path !== undefined) filters.push({ type: 'rewritePath', path: rewrite.path });
  return filters;
}

/** The Service ports whose endpoints the proxy needs for a route: its targets and its authentication servers. */
export function routeServices(route: ProxyRoute): readonly ServicePortReference[] {
  const targets = route.action.type === 'forward' ? route.action.targets : [];
  return [
    ...targets.flatMap(({ service }) => service ?? []),
    ...filtersOf(route).flatMap((filter) =>
      filter.type === 'forwardAuth' && filter.destination?.type === 'service' ? filter.destination.service : [],
    ),
  ];
}

export function isProtection({ type }: RouteFilter): boolean {
  return type === 'sources' || type === 'basicAuth' || type === 'forwardAuth' || type === 'respond';
}

/** Whether the route keeps some clients from its paths. A missing or faulty route keeps all from them. */
export function isProtected(route: ProxyRoute | undefined): boolean {
  return route === undefined || route.action.type === 'respond' || filtersOf(route).some(isProtection);
}

/** An authentication server judges the normalized path, so the pod must receive that one. */
export function keepsPath(route: ProxyRoute | undefined): boolean {
  return route?.keepPath === true && !filtersOf(route).some(({ type }) => type === 'forwardAuth');
}

export function serviceKey({ namespace, name, port }: ServicePortReference): string {
  return `${namespace}/${name}:${port}`;
}
