import type { HostPattern } from '@berth/api';

export const everyHost: HostPattern = '*';

export function isWildcard(pattern: HostPattern): boolean {
  return pattern.startsWith('*');
}

/** Whether every host that `inner` matches is matched by `outer`. A wildcard stands for one or more labels. */
function covers(outer: HostPattern, inner: HostPattern): boolean {
  return outer === inner || (isWildcard(outer) && inner.endsWith(outer.slice(1)));
}

/** The pattern itself and all wildcards that cover it, the most specific first. */
export function coveringPatterns(pattern: HostPattern): readonly HostPattern[] {
  const labels = pattern.split('.');
  return [...new Set([pattern, ...labels.map((_, at) => ['*', ...labels.slice(at + 1)].join('.'))])];
}

/** The wildcard of an Ingress that covers an exact host name: there, a wildcard stands for one label. */
export function ingressWildcardOf(host: HostPattern): HostPattern | undefined {
  return isWildcard(host) || !host.includes('.') ? undefined : `*${host.slice(host.indexOf('.'))}`;
}

/** The hosts that a listener and a route both serve. */
export function intersection(listener: HostPattern, route: readonly HostPattern[]): readonly HostPattern[] {
  if (route.length === 0) return [listener];
  return [
    ...new Set(route.flatMap((host) => (covers(listener, host) ? host : covers(host, listener) ? listener : []))),
  ];
}
