import type {
  HostPattern,
  HTTPIngressPath,
  Ingress,
  IngressBackend,
  PathMatch,
  PathRewrite,
  ProxyRoute,
  RouteAction,
  Stored,
} from '@berth/api';
import { everyHost, isWildcard } from './host-patterns.ts';
import type { IngressOptions } from './ingress-annotations.ts';
import { namespaceOf, protocolOf, type RouteView, servicePort } from './route-inputs.ts';
import type { RouteMeter } from './route-meter.ts';

/** An Ingress while it is being compiled. */
export interface IngressDraft {
  readonly ingress: Stored<Ingress>;
  readonly options: IngressOptions;
  readonly meter: RouteMeter;
  /** Any error keeps the whole Ingress from being served. */
  readonly errors: Set<string>;
  readonly warnings: Set<string>;
}

export type RouteSteps = Omit<ProxyRoute, 'kind' | 'source'>;

/** One path of one host. */
export interface IngressPath {
  readonly host: HostPattern;
  readonly match: PathMatch;
  /** The regular expression as the user wrote it. */
  readonly pattern?: string;
  /** Of the paths that match a request, the one with the highest rank wins. */
  readonly rank: number;
  /** Paths with the same name share a route, so that its source ranges and other lists are not repeated. */
  readonly routeName: string;
  route(): RouteSteps;
}

export const unavailable: RouteAction = { type: 'respond', status: 503 };
const everyPath: PathMatch = { type: 'prefix', value: '/' };
const exactRank = 1_000_000;

/** The hosts of the rules. The default backend of an Ingress without rules serves every host. */
export function ruleHosts({ spec }: Ingress): readonly HostPattern[] {
  const hosts = (spec?.rules ?? []).map(({ host }) => host || everyHost);
  return hosts.length === 0 ? [everyHost] : [...new Set(hosts)];
}

/** The host that `from-to-www-redirect` redirects to this one. */
function wwwAliasOf(host: HostPattern): HostPattern {
  return host.startsWith('www.') ? host.slice('www.'.length) : `www.${host}`;
}

/** Takes linear time. Making a route adds the problems that it finds to the draft. */
export function ingressPaths(view: RouteView, draft: IngressDraft): readonly IngressPath[] {
  const { defaultBackend, rules = [] } = draft.ingress.spec ?? {};
  const { appRoot, auth, redirectsWww } = draft.options;
  const dependsOnHost = `${auth?.url} ${auth?.signInUrl}`.includes('$host');
  const to = (host: HostPattern, backend: IngressBackend): Destination => {
    const { name = '', port } = backend.service ?? {};
    const routeName = `${name}:${port?.name || port?.number}${dependsOnHost ? ` ${host}` : ''}`;
    return { host, routeName, route: () => routeTo(view, draft, host, backend) };
  };
  const paths = rules.flatMap(({ host, http }) =>
    (http?.paths ?? []).map((path) => rulePath(draft.options, to(host || everyHost, path.backend), path)),
  );
  const add = (host: HostPattern, rank: number, routeName: string, action: RouteAction, match = everyPath): void =>
    void paths.push({ host, match, rank, routeName, route: () => ({ action }) });
  const withPaths = new Set(paths.map(({ host }) => host));
  for (const host of ruleHosts(draft.ingress)) {
    if (defaultBackend !== undefined) paths.push({ ...to(host, defaultBackend), match: everyPath, rank: -1 });
    // A host without paths still belongs to this Ingress.
    else if (!withPaths.has(host)) add(host, -3, 'unmatched', { type: 'respond', status: 404 });
    if (appRoot !== undefined) {
      const action: RouteAction = { type: 'redirect', status: 302, path: { type: 'full', value: appRoot } };
      add(host, exactRank + 1, 'app-root', action, { type: 'exact', value: '/' });
    }
    if (redirectsWww && !isWildcard(host))
      add(wwwAliasOf(host), -2, `www ${host}`, { type: 'redirect', status: 308, host });
  }
  return paths;
}

type Destination = Pick<IngressPath, 'host' | 'route' | 'routeName'>;

function rulePath(
  { rewriteTarget, usesRegex }: IngressOptions,
  destination: Destination,
  { path, pathType }: HTTPIngressPath,
): IngressPath {
  const value = path || '/';
  const rewriting = (name: string, rewrite: (target: string) => PathRewrite): Destination => ({
    host: destination.host,
    routeName: `${destination.routeName} ${name}`,
    route() {
      const route = destination.route();
      return rewriteTarget === undefined
        ? route
        : { ...route, rewrite: { ...route.rewrite, path: rewrite(rewriteTarget) } };
    },
  });
  if (pathType === 'Exact') {
    const exact = rewriting('exact', (target) => ({ type: 'full', value: withoutGroups(target) }));
    return { ...exact, match: { type: 'exact', value }, rank: exactRank };
  }
  const rank = value.replace(/\/$/, '').length;
  if (!usesRegex) return { ...destination, match: { type: 'prefix', value }, rank };
  // As in ingress-nginx, the expression matches the beginning of the path, in any case.
  const pattern = `(?:${value}).*`;
  // Each expression has its own route, because the proxy gives up the route of one that HAProxy rejects.
  const own = rewriting(`regex ${value}`, (target) => ({ type: 'regex', pattern, ignoreCase: true, value: target }));
  return { ...own, match: { type: 'regex', value: pattern, ignoreCase: true }, pattern: value, rank };
}

function withoutGroups(target: string): string {
  return target.replaceAll(/\$\d/g, '') || '/';
}

function routeTo(view: RouteView, draft: IngressDraft, host: HostPattern, backend: IngressBackend): RouteSteps {
  const { auth, backendProtocol, redirect, route, upstreamHost } = draft.options;
  const withHost = (url: string): string => {
    if (url.includes('$host') && isWildcard(host))
      draft.errors.add('$host in auth-url or auth-signin requires rules with exact host names');
    return url.replaceAll('$host', host);
  };
  return {
    // A gRPC stream may be silent for any time.
    ...(backendProtocol.startsWith('GRPC') && { timeoutMs: 0 }),
    ...route,
    ...(auth && {
      auth: { ...auth, url: withHost(auth.url), ...(auth.signInUrl && { signInUrl: withHost(auth.signInUrl) }) },
    }),
    ...(upstreamHost !== undefined && { rewrite: { host: upstreamHost } }),
    action: redirect ?? forwardTo(view, draft, backend),
  };
}

function forwardTo(
  view: RouteView,
  { ingress, options, warnings }: IngressDraft,
  { service }: IngressBackend,
): RouteAction {
  if (service === undefined) {
    warnings.add('a backend must be a Service; resource backends are not supported');
    return unavailable;
  }
  const namespace = namespaceOf(ingress);
  const port = servicePort(view, `${namespace}/${service.name}`, service.port?.name || (service.port?.number ?? 0));
  if ('reason' in port) {
    warnings.add(port.message);
    return unavailable;
  }
  const { backendProtocol, isPassthrough } = options;
  const target = {
    weight: 1,
    service: { namespace, name: service.name, port: port.port },
    ...(backendProtocol.startsWith('GRPC') ? { protocol: 'http2' as const } : protocolOf(port)),
    ...(backendProtocol.endsWith('S') && !isPassthrough && { tls: {} }),
  };
  return { type: 'forward', targets: [target] };
}
