import {
  type HostPattern,
  type HTTPIngressPath,
  type Ingress,
  type IngressBackend,
  linearPattern,
  type PathMatch,
  type ProxyRoute,
  type RouteAction,
  type Stored,
} from '@berth/api';
import { everyHost, isWildcard } from './host-patterns.ts';
import type { IngressOptions } from './ingress-annotations.ts';
import { namespaceOf, protocolOf, type RouteView, servicePort } from './route-inputs.ts';

/** An Ingress of the built-in controller, with what is wrong with it. */
export interface IngressReport {
  readonly ingress: Stored<Ingress>;
  readonly options: IngressOptions;
  /** Any error keeps the whole Ingress from being served. */
  readonly errors: Set<string>;
  readonly warnings: Set<string>;
}

/** One path of one host. */
export interface IngressPath {
  readonly report: IngressReport;
  readonly host: HostPattern;
  readonly match: PathMatch;
  /** Of the paths that match a request, the one with the highest rank wins. */
  readonly rank: number;
  readonly route: Omit<ProxyRoute, 'kind' | 'source'>;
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

/** Adds the problems that it finds to the report. */
export function ingressPaths(view: RouteView, report: IngressReport): readonly IngressPath[] {
  const { defaultBackend, rules = [] } = report.ingress.spec ?? {};
  const { appRoot, redirectsWww } = report.options;
  const paths = rules.flatMap(({ host, http }) =>
    (http?.paths ?? []).flatMap((path) => rulePath(view, report, host || everyHost, path) ?? []),
  );
  const withPaths = new Set(paths.map(({ host }) => host));
  for (const host of ruleHosts(report.ingress)) {
    if (defaultBackend !== undefined)
      paths.push({ report, host, match: everyPath, rank: -1, route: routeTo(view, report, host, defaultBackend) });
    // A host without paths still belongs to this Ingress.
    else if (!withPaths.has(host))
      paths.push({ report, host, match: everyPath, rank: -3, route: { action: { type: 'respond', status: 404 } } });
    if (appRoot !== undefined) {
      const action: RouteAction = { type: 'redirect', status: 302, path: { type: 'full', value: appRoot } };
      paths.push({ report, host, match: { type: 'exact', value: '/' }, rank: exactRank + 1, route: { action } });
    }
    if (redirectsWww && !isWildcard(host)) {
      const action: RouteAction = { type: 'redirect', status: 308, host };
      paths.push({ report, host: wwwAliasOf(host), match: everyPath, rank: -2, route: { action } });
    }
  }
  return paths;
}

function rulePath(
  view: RouteView,
  report: IngressReport,
  host: HostPattern,
  { backend, path, pathType }: HTTPIngressPath,
): IngressPath | undefined {
  const { rewriteTarget, usesRegex } = report.options;
  const value = path || '/';
  const route = routeTo(view, report, host, backend);
  if (pathType === 'Exact') {
    const rewrite = { ...route.rewrite, path: { type: 'full', value: withoutGroups(rewriteTarget ?? '') } } as const;
    const match: PathMatch = { type: 'exact', value };
    return { report, host, match, rank: exactRank, route: rewriteTarget === undefined ? route : { ...route, rewrite } };
  }
  const rank = value.replace(/\/$/, '').length;
  if (!usesRegex) return { report, host, match: { type: 'prefix', value }, rank, route };
  const compiled = linearPattern(value);
  if ('error' in compiled) {
    report.errors.add(`path ${JSON.stringify(value)} is not a regular expression in RE2 syntax: ${compiled.error}`);
    return undefined;
  }
  // As in ingress-nginx, the expression matches the beginning of the path, in any case.
  const pattern = `(?:${value}).*`;
  const match: PathMatch = { type: 'regex', value: pattern, ignoreCase: true };
  if (rewriteTarget === undefined) return { report, host, match, rank, route };
  const rewrite = {
    ...route.rewrite,
    path: { type: 'regex', pattern, ignoreCase: true, value: rewriteTarget },
  } as const;
  return { report, host, match, rank, route: { ...route, rewrite } };
}

function withoutGroups(target: string): string {
  return target.replaceAll(/\$\d/g, '') || '/';
}

function routeTo(
  view: RouteView,
  report: IngressReport,
  host: HostPattern,
  backend: IngressBackend,
): IngressPath['route'] {
  const { auth, backendProtocol, redirect, route, upstreamHost } = report.options;
  const withHost = (url: string): string => {
    if (url.includes('$host') && isWildcard(host))
      report.errors.add('$host in auth-url or auth-signin requires rules with exact host names');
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
    action: redirect ?? forwardTo(view, report, backend),
  };
}

function forwardTo(
  view: RouteView,
  { ingress, options, warnings }: IngressReport,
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
