import type { HostPattern, HTTPIngressPath, IngressBackend, PathMatch, PathRewrite, RouteAction } from '@berth/api';
import { defaultEntranceName, literalPattern } from '@berth/api/ingress';
import { nginxPrefix } from '../annotations/annotation-row.ts';
import { everyHost, isWildcard } from '../inputs/host-patterns.ts';
import type { StepView } from '../inputs/step-cache.ts';
import { hostIs } from '../nginx/host-neighbours.ts';
import { traefikMatch, traefikRank } from '../traefik/traefik-options.ts';
import { forwardTo } from './ingress-backends.ts';
import { className, type IngressDraft, type RouteSteps, ruleHosts, unavailable } from './ingress-draft.ts';
import type { IngressFilters } from './ingress-filters.ts';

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
  route(filters: IngressFilters, rewrite?: PathRewrite): RouteSteps;
}

type Destination = Pick<IngressPath, 'host' | 'route' | 'routeName'>;

const everyPath: PathMatch = { type: 'prefix', value: '/' };
const exactRank = 1_000_000;
/** Characters that are common in regular expressions, and rare in paths. */
const patternSyntax = /[(|[*?\\]|\.\+|\$$/;

/** The host that `from-to-www-redirect` redirects to this one. */
function wwwAliasOf(host: HostPattern): HostPattern {
  return host.startsWith('www.') ? host.slice('www.'.length) : `www.${host}`;
}

/** Takes linear time. Making a route adds the problems that it finds to the draft. */
export function ingressPaths(view: StepView, draft: IngressDraft): readonly IngressPath[] {
  const { defaultBackend, rules = [] } = draft.ingress.spec ?? {};
  const { appRoot, redirectsWww } = draft.options;
  const paths = rules.flatMap(({ host, http }) =>
    (http?.paths ?? []).flatMap((path) => rulePaths(view, draft, host || everyHost, path)),
  );
  const add = (host: HostPattern, rank: number, routeName: string, action: RouteAction, match = everyPath): void =>
    void paths.push({ host, match, rank, routeName, route: () => ({ action }) });
  const withPaths = new Set(paths.map(({ host }) => host));
  for (const host of ruleHosts(draft.ingress)) {
    if (defaultBackend !== undefined)
      paths.push({ ...destinationOf(view, draft, host, defaultBackend), match: everyPath, rank: -1 });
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

/** The paths of `server-snippet` and `server-alias`. Lists multiply here, so charge each path before taking the next. */
export function* serverPaths(
  view: StepView,
  draft: IngressDraft,
  paths: readonly IngressPath[],
): Generator<IngressPath> {
  const { aliases, locations, hostWide } = draft.options;
  const hosts = new Set(ruleHosts(draft.ingress));
  const [first = everyHost] = hosts;
  const shared = hostWide && [...hosts].find((host) => hostIs(view, 'shared', draft.ingress, host));
  if (shared)
    draft[hostWide === 'responses' ? 'errors' : 'warnings'].add(
      `the ${hostWide} of annotation ${nginxPrefix}server-snippet cannot apply to the other Ingresses of host ${shared}; move them to configuration-snippet of each Ingress`,
    );
  const further = aliases.filter((alias) => !hostIs(view, 'named', draft.ingress, alias));
  // An alias would reach this Ingress's shorter paths in place of the restricted paths of another.
  const isAliased = further.length > 0 && !hostIs(view, 'shared', draft.ingress, first);
  if (further.length > 0 && !isAliased)
    draft.warnings.add(
      `annotation ${nginxPrefix}server-alias is ignored, because host ${first} has several Ingresses; add rules for the aliases to each`,
    );
  const copied = paths.filter(({ host }) => host === first);
  for (const host of isAliased ? further : []) {
    hosts.add(host);
    for (const path of copied) yield { ...path, host };
  }
  for (const host of hosts)
    for (const [at, { ignoreCase, length, pattern, response }] of locations.entries()) {
      const route = (): RouteSteps => ({ filters: [response], action: unavailable });
      const rank = length === undefined ? exactRank - 1 - at : length + 0.5;
      yield { host, ...startingWith(pattern, { ignoreCase }), rank, routeName: `location ${at}`, route };
    }
}

function startingWith(
  pattern: string,
  { ignoreCase }: { readonly ignoreCase: boolean },
): Pick<IngressPath, 'match' | 'pattern'> {
  return { match: { type: 'regex', value: `(?:${pattern}).*`, ignoreCase }, pattern };
}

function rulePaths(
  view: StepView,
  draft: IngressDraft,
  host: HostPattern,
  rule: HTTPIngressPath,
): readonly IngressPath[] {
  const { options, traefik } = draft;
  const value = rule.path || '/';
  const destination = destinationOf(view, draft, host, rule.backend, value);
  const own = ownPath(draft, destination, rule);
  const ofTraefik = options.usesRegex ? undefined : traefikMatch(traefik, rule);
  const paths = ofTraefik === undefined ? [own, ...widerPath(view, draft, own, rule)] : [{ ...own, ...ofTraefik }];
  const rank = traefikRank(traefik, host);
  return rank === undefined ? paths : paths.map((path) => ({ ...path, rank }));
}

/** Of two paths with the same length, plain text wins over an expression such as `/.*`. */
function rankOf(value: string): number {
  return value.replace(/\/$/, '').length - (patternSyntax.test(value) ? 0.5 : 0);
}

function ownPath(
  { options }: IngressDraft,
  destination: Destination,
  { path, pathType }: HTTPIngressPath,
): IngressPath {
  const { rewriteTarget, usesRegex } = options;
  const value = path || '/';
  // As in ingress-nginx, a target that equals the path changes nothing.
  const target = rewriteTarget === value ? undefined : rewriteTarget;
  const rewriting = (name: string, rewrite: (target: string) => PathRewrite): Destination => ({
    host: destination.host,
    routeName: `${destination.routeName} ${name}`,
    route: (filters) => destination.route(filters, target === undefined ? undefined : rewrite(target)),
  });
  if (pathType === 'Exact') {
    const exact =
      target === undefined ? destination : rewriting('exact', (to) => ({ type: 'full', value: withoutGroups(to) }));
    return { ...exact, match: { type: 'exact', value }, rank: exactRank };
  }
  const rank = rankOf(value);
  if (!usesRegex) return { match: { type: 'prefix', value }, rank, ...destination };
  // As in ingress-nginx, the expression matches the beginning of the path, in any case.
  const start = startingWith(value, { ignoreCase: true });
  // Each expression has its own route, because the proxy gives up the route of one that HAProxy rejects.
  const own = rewriting(`regex ${value}`, (to) => ({
    type: 'regex',
    pattern: start.match.value,
    ignoreCase: true,
    value: to,
  }));
  return { ...own, ...start, rank };
}

/**
 * ingress-nginx compares an `ImplementationSpecific` path as text, and all paths of a host as expressions once one
 * Ingress has them. A restricted path must cover those requests too, or they would reach a public path.
 */
function widerPath(
  view: StepView,
  draft: IngressDraft,
  own: IngressPath,
  { pathType }: HTTPIngressPath,
): readonly IngressPath[] {
  const { type, value } = own.match;
  const isRestricted = draft.options.isRestricted || draft.errors.size > 0 || isRestrictedByEntrance(draft);
  const isPattern = patternSyntax.test(value);
  const isText = pathType === 'ImplementationSpecific' && !value.endsWith('/');
  if (type === 'prefix' && isText && !isRestricted && !isPattern && /nginx|traefik/.test(className(draft.ingress)))
    draft.warnings.add(
      `path ${value.slice(0, 200)} matches only whole segments, but ingress-nginx and Traefik match any path that begins with it; set pathType: Prefix, or ${nginxPrefix}use-regex for the wider match`,
    );
  if (type === 'regex' || value === '/' || !(isRestricted || isPattern)) return [];
  const ignoreCase = hostIs(view, 'regex', draft.ingress, own.host);
  const rank = rankOf(value);
  if (isPattern && (ignoreCase || (isRestricted && type !== 'exact')))
    return [
      { ...own, ...startingWith(value, { ignoreCase: true }), rank, routeName: `${own.routeName} regex ${value}` },
    ];
  if (isPattern && type !== 'exact')
    draft.warnings.add(
      `path ${value.slice(0, 200)} is compared as plain text; if it is a pattern, set ${nginxPrefix}use-regex`,
    );
  const isWider = isRestricted && (ignoreCase || isText);
  // ingress-nginx counts the slash after a prefix, so `/api` takes precedence over `/(.*)`.
  const slashRank = ignoreCase && (pathType === 'Prefix' || value.endsWith('/')) ? 0.75 : 0;
  return isWider ? [{ ...own, ...startingWith(literalPattern(value), { ignoreCase }), rank: rank + slashRank }] : [];
}

/** Its Entrance has checks that the other Ingresses on the same ports may lack. */
function isRestrictedByEntrance({ entrance: { isShared, name, spec } }: IngressDraft): boolean {
  const { middlewares = [], sourceRanges = [] } = spec;
  return isShared && (sourceRanges.length > 0 || (name !== defaultEntranceName && middlewares.length > 0));
}

function withoutGroups(target: string): string {
  return target.replaceAll(/\$\d/g, '') || '/';
}

function destinationOf(
  view: StepView,
  draft: IngressDraft,
  host: HostPattern,
  backend: IngressBackend,
  path = '/',
): Destination {
  const { auth, redirect, route, usesRegex } = draft.options;
  const { affinity } = route;
  const { name = '', port } = backend.service ?? {};
  // With one path for the cookie, the backends of a host would overwrite each other's cookie.
  const hasOwnCookie =
    affinity?.type === 'cookie' && affinity.path === undefined && !usesRegex && /^[\w/.~-]{2,256}$/.test(path);
  return {
    host,
    routeName: [`${name}:${port?.name || port?.number}`, auth?.url.includes('$host') && host, hasOwnCookie && path]
      .filter(Boolean)
      .join(' '),
    route(filtersFor, rewrite) {
      const steps = redirect === undefined ? forwardTo(view, draft, backend) : { action: redirect };
      const filters = [...filtersFor(host, steps.action, rewrite)];
      return { ...steps, ...route, filters, ...(hasOwnCookie && { affinity: { ...affinity, path } }) };
    },
  };
}
