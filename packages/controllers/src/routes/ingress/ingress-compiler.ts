import {
  defaultAmong,
  type HostPattern,
  type Ingress,
  type IngressClass,
  type ProxyRoute,
  type ProxyRule,
  type RouteTable,
  resources,
  type Stored,
} from '@berth/api';
import { ingressClassAnnotation } from '@berth/api/ingress';
import { ruleExpressions, ruleFault, ruleLines } from '@berth/proxy';
import { objectKey } from '../../object-key.ts';
import { type CertificateRequest, orderObstacle } from '../certificates/certificate-requests.ts';
import { certManagerAdvice, requestsCertificates, secretIssuer } from '../certificates/secret-issuers.ts';
import { defaultIngressClassAnnotation, entranceOf, type IngressEntrance } from '../entrances/entrances.ts';
import { coveringMatch, patternError, widerMatch } from '../inputs/path-patterns.ts';
import {
  addCertificate,
  controllerName,
  ingressMode,
  namespaceOf,
  type RouteView,
  type TableDraft,
} from '../inputs/route-inputs.ts';
import { type Closing, hostPaths, type Metered, metered, RouteMeter } from '../inputs/route-meter.ts';
import type { StepView } from '../inputs/step-cache.ts';
import { hostGuardError } from '../nginx/host-neighbours.ts';
import { type TraefikOptions, traefikOptions, traefikRouter } from '../traefik/traefik-options.ts';
import { type IngressOptions, ingressOptions } from './ingress-annotations.ts';
import { type IngressDraft, needsTls, type RouteSteps, ruleHosts, unavailable } from './ingress-draft.ts';
import { atEntrance } from './ingress-entrance.ts';
import { checkPatterns, type IngressFilters, ingressFilters } from './ingress-filters.ts';
import { type IngressPath, ingressPaths, serverPaths } from './ingress-paths.ts';

export const shareHostsAnnotation = 'berth.dev/share-hosts';
/** A host has two map entries on each of the two ports, and one in the list of certificates. */
const hostLines = 5;
/** An Ingress that is over a limit thus keeps 100 locations of its `server-snippet`. */
const closedLocationSteps = 300;
/** The action of the paths and routes that the proxy would reject. */
const faulty = { ...unavailable };

/** What one Ingress asks for on one host. */
export interface HostPart {
  readonly host: HostPattern;
  /** A rule names the host, so its requests go to no wildcard, even if none of its paths is valid. */
  isRouted: boolean;
  readonly paths: { readonly rank: number; readonly rule: ProxyRule }[];
  /** The keys of its valid certificates. */
  readonly certificates: string[];
  readonly requests: CertificateRequest[];
  /** The names of its Secrets that cert-manager issues. */
  readonly managedSecrets: string[];
  /** They apply only if the namespace may use the host. */
  readonly warnings: string[];
  /** A TLS entry for the host names no Secret. */
  lacksSecret: boolean;
  /** Its Secret does not exist, because ACME cannot order the certificate. */
  isUnissued?: boolean;
}

/** An Ingress, compiled without regard to other Ingresses. */
export interface CompiledIngress {
  readonly namespace: string;
  /** The namespaces with which it shares its hosts. `*` means all. */
  readonly sharedWith: ReadonlySet<string>;
  readonly ingress: Stored<Ingress>;
  readonly hosts: readonly HostPattern[];
  readonly options: IngressOptions;
  /** Any error keeps the whole Ingress from being served. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
  /** Those of the warnings that are about missing Services and ports. */
  readonly unresolved: ReadonlySet<string>;
  /** About annotations that change no response. The status leaves them out. */
  readonly notes: readonly string[];
  readonly entrance: IngressEntrance;
  readonly traefikTls: TraefikOptions['tls'];
  /**
   * Its middlewares can depend on the scheme, so it reaches its backend only by the schemes of its entry points. Other
   * Ingresses also serve the other scheme, as they did before entry points had an effect.
   */
  readonly dependsOnScheme: boolean;
  /** It has a password, which the proxy asks for only over HTTPS. */
  readonly needsTls: boolean;
  /** Why the proxy would reject paths or routes. */
  readonly faults: readonly string[];
  readonly parts: readonly Readonly<HostPart>[];
  /** The routes and certificates that the parts refer to. */
  readonly entries: RouteTable;
  /** The key of the route that redirects to HTTPS. */
  readonly redirect: string;
}

interface Draft extends IngressDraft {
  readonly faults: Set<string>;
  readonly entries: TableDraft;
  readonly parts: Map<HostPattern, HostPart>;
}

export function defaultIngressClass(view: RouteView): Stored<IngressClass> | undefined {
  const classes = view.of(resources.ingressClasses).list();
  return defaultAmong(classes, ({ metadata }) => metadata.annotations?.[defaultIngressClassAnnotation] === 'true');
}

/** The Ingresses of a namespace that belong to the built-in controller. */
export function ownIngresses(view: RouteView, namespace: string): readonly Stored<Ingress>[] {
  const mode = ingressMode(view);
  if (mode === 'off') return [];
  const fallback = mode === 'on' ? defaultIngressClass(view)?.metadata.name : undefined;
  const classes = view
    .of(resources.ingressClasses)
    .list()
    .filter(({ spec }) => spec?.controller === controllerName);
  const names = new Set<string | undefined>(classes.map(({ metadata }) => metadata.name));
  return view
    .of(resources.ingresses)
    .list(namespace)
    .filter(({ metadata, spec }) =>
      names.has(spec?.ingressClassName ?? metadata.annotations?.[ingressClassAnnotation] ?? fallback),
    );
}

export function compileIngress(view: StepView, key: string): Metered<CompiledIngress> {
  return metered(view, (meter) => {
    const draft = draftOf(view, key, meter);
    if (draft.options.isCanary) return finished(draft);
    addPaths(view, draft);
    addTls(view, draft);
    meter.charge({ lines: hostLines * draft.parts.size, paths: hostPaths * draft.parts.size });
    addRoute(draft, 'https', () => ({ action: { type: 'redirect', status: 308, scheme: 'https' } }));
    // The paths of an Ingress that is not served must not fall to a shorter path of another Ingress.
    if (draft.errors.size > 0)
      for (const [name, entry] of Object.entries(draft.entries))
        if (entry.kind === 'route') draft.entries[name] = { kind: 'route', source: entry.source, action: unavailable };
    return atEntrance(view, meter, finished(draft));
  });
}

/** An Ingress that is over a limit keeps its hosts and paths, which respond with 503. */
export function closedIngress(view: StepView, key: string, { isStopped = false }: Closing = {}): CompiledIngress {
  const draft = draftOf(view, key);
  if (draft.options.isCanary) return finished(draft);
  const route = addRoute(draft, 'unavailable', () => ({ action: unavailable }));
  const close = ({ host, match, pattern, rank }: IngressPath): void => {
    const path = coveringMatch(isStopped ? undefined : draft.meter, match, pattern);
    // If HAProxy rejects one of the user's expressions, the others must stay.
    const own = pattern !== undefined && path === match ? `${route} ${pattern}` : route;
    draft.entries[own] = draft.entries[route] as ProxyRoute;
    pathsOf(draft, host).push({ rank, rule: { route: own, path } });
  };
  for (const path of ingressPaths(view, draft)) close(path);
  metered(view, (meter) => {
    for (const path of serverPaths(view, draft, [])) {
      meter.charge({ steps: closedLocationSteps });
      close(path);
    }
  });
  for (const { hosts = [] } of draft.ingress.spec?.tls ?? []) for (const host of hosts) partOf(draft, host);
  // It keeps as many certificates as a budget allows, so that HTTPS clients get the 503 too.
  if (!isStopped) metered(view, (meter) => addTls(view, { ...draft, meter }));
  return { ...finished(draft), dependsOnScheme: hasMiddlewares(draft.ingress) };
}

/** Without a meter, the middlewares are not resolved. */
function draftOf(view: StepView, key: string, meter?: RouteMeter): Draft {
  const ingress = view.of(resources.ingresses).get(key) as Stored<Ingress>;
  const options = ingressOptions(ingress.metadata.annotations);
  meter?.charge({ steps: options.steps });
  const entrance = entranceOf(view, ingress);
  const traefik =
    meter === undefined
      ? { ...traefikRouter(ingress), filters: [], conditions: {} }
      : traefikOptions(view, ingress, meter);
  const all = (list: 'errors' | 'warnings') => new Set([options, entrance, traefik].flatMap((each) => each[list]));
  const problems = {
    errors: all('errors'),
    warnings: all('warnings'),
    unresolved: new Set<string>(),
    faults: new Set<string>(),
  };
  return {
    ingress,
    options,
    entrance,
    traefik,
    meter: meter ?? new RouteMeter(view),
    ...problems,
    entries: {},
    parts: new Map(),
  };
}

function finished(draft: Draft): CompiledIngress {
  const { entrance, entries, errors, faults, ingress, options, parts, traefik, unresolved, warnings } = draft;
  const guests = ingress.metadata.annotations?.[shareHostsAnnotation]?.split(',');
  return {
    ingress,
    options,
    entries,
    errors: [...errors],
    warnings: [...warnings, ...unresolved],
    unresolved,
    notes: options.notes,
    entrance,
    traefikTls: traefik.tls,
    needsTls: needsTls(draft),
    // An Ingress with an error may lack filters.
    dependsOnScheme:
      hasMiddlewares(ingress) && (errors.size > 0 || traefik.filters.some(({ type }) => type !== 'compress')),
    faults: [...faults],
    parts: [...parts.values()],
    redirect: routeKey(ingress, 'https'),
    namespace: namespaceOf(ingress),
    hosts: [...parts.keys()],
    sharedWith: new Set(guests?.map((name) => name.trim())),
  };
}

function hasMiddlewares({ metadata }: Ingress): boolean {
  return Boolean(metadata.annotations?.['traefik.ingress.kubernetes.io/router.middlewares']);
}

function partOf({ parts }: Draft, host: HostPattern): HostPart {
  const part = parts.get(host) ?? {
    host,
    isRouted: false,
    paths: [],
    certificates: [],
    requests: [],
    managedSecrets: [],
    warnings: [],
    lacksSecret: false,
  };
  parts.set(host, part);
  return part;
}

function pathsOf(draft: Draft, host: HostPattern): HostPart['paths'] {
  const part = partOf(draft, host);
  part.isRouted = true;
  return part.paths;
}

function routeKey(ingress: Ingress, name: string): string {
  return `route Ingress ${objectKey(ingress)} ${name}`;
}

function addRoute({ entries, faults, ingress, meter }: Draft, name: string, steps: () => RouteSteps): string {
  const key = routeKey(ingress, name);
  if (Object.hasOwn(entries, key)) return key;
  const source = { kind: 'Ingress', namespace: namespaceOf(ingress), name: ingress.metadata.name };
  const route: ProxyRoute = { kind: 'route', source, ...steps() };
  const fault = meter.chargeRoute(route);
  if (fault !== undefined) faults.add(fault);
  entries[key] = fault === undefined ? route : { kind: 'route', source, action: faulty };
  return key;
}

function addPaths(view: StepView, draft: Draft): void {
  const [guardError] = ruleHosts(draft.ingress).flatMap((host) => hostGuardError(view, draft.ingress, host) ?? []);
  if (guardError !== undefined) draft.errors.add(guardError);
  const filters = ingressFilters(view, draft);
  const paths = ingressPaths(view, draft);
  for (const path of paths) addPath(draft, filters, path);
  if (Object.values(draft.entries).every((entry) => entry.kind === 'route' && entry.action === faulty)) {
    for (const fault of draft.faults) draft.errors.add(fault);
    draft.faults.clear();
  }
  for (const path of serverPaths(view, draft, paths)) addPath(draft, filters, path);
}

function addPath(
  draft: Draft,
  filters: IngressFilters,
  { host, match, pattern, rank, route, routeName }: IngressPath,
): void {
  const { conditions } = draft.traefik;
  const error = pattern === undefined ? undefined : patternError(draft.meter, pattern);
  draft.meter.charge({
    paths: 1,
    lines: 2 * ruleLines({ ...conditions, route: routeKey(draft.ingress, routeName), path: match }),
  });
  // Each of the two ports has the match, and the check of its limit.
  draft.meter.chargeExpressions(ruleExpressions({ ...conditions, path: match }), 4);
  const fault = error ?? ruleFault({ route: '', path: match });
  if (error !== undefined) draft.errors.add(`path ${error}; write exceptions as paths of their own`);
  else if (fault !== undefined) draft.faults.add(fault);
  const steps = (): RouteSteps => {
    checkPatterns(draft);
    return route(filters);
  };
  // The proxy would leave out a faulty rule, and its requests would reach a shorter path.
  const rule =
    fault === undefined
      ? { route: addRoute(draft, routeName, steps), path: match }
      : { route: addRoute(draft, 'faulty', () => ({ action: faulty })), path: widerMatch(match, pattern) };
  pathsOf(draft, host).push({ rank, rule: { ...conditions, ...rule } });
}

function addTls(view: StepView, draft: Draft): void {
  const { entries, errors, ingress, meter, options } = draft;
  meter.charge({ steps: ingress.spec?.tls?.length ?? 0 });
  for (const { host, secretName } of tlsHosts(view, ingress)) {
    meter.charge({ lines: 1 });
    const part = partOf(draft, host);
    if (options.isPassthrough && errors.size === 0) continue;
    part.lacksSecret ||= secretName === '';
    if (secretName === '') continue;
    const issuer = options.isPassthrough ? undefined : secretIssuer(view, ingress, secretName);
    const isRequested = issuer === 'ACME';
    if (issuer === 'cert-manager') {
      part.managedSecrets.push(secretName);
      if (requestsCertificates(view, ingress) && orderObstacle(view, host) === undefined)
        part.warnings.push(`ACME orders nothing for Secret ${secretName}, because its issuer is cert-manager`);
    }
    const obstacle = isRequested ? orderObstacle(view, host) : undefined;
    if (obstacle !== undefined) part.warnings.push(obstacle);
    else if (isRequested) part.requests.push({ about: ingress, secretName, hosts: [host] });
    const secretKey = `${namespaceOf(ingress)}/${secretName}`;
    const certificate = addCertificate(view, entries, secretKey);
    if (typeof certificate === 'string') part.certificates.push(certificate);
    else if (issuer === 'cert-manager') part.warnings.push(`${certificate.message}; ${certManagerAdvice}`);
    else if (obstacle !== undefined && view.of(resources.secrets).get(secretKey) === undefined) part.isUnissued = true;
    else if (!isRequested || obstacle !== undefined) part.warnings.push(certificate.message);
  }
  const [inherited] = draft.parts.get(ruleHosts(ingress)[0] ?? '')?.certificates ?? [];
  for (const part of options.aliases.map((alias) => draft.parts.get(alias)))
    if (inherited !== undefined && part?.certificates.length === 0) part.certificates.push(inherited);
}

/** A TLS entry without hosts applies to the hosts of the rules. Of several, only the first and the first valid one count. */
function tlsHosts(
  view: StepView,
  ingress: Stored<Ingress>,
): readonly { readonly host: HostPattern; readonly secretName: string }[] {
  const entries = ingress.spec?.tls ?? [];
  const general = entries.filter(({ hosts = [] }) => hosts.length === 0);
  const effective = [
    general.find(({ secretName }) => secretName) ?? general[0],
    general.find(
      ({ secretName = '' }) => typeof addCertificate(view, {}, `${namespaceOf(ingress)}/${secretName}`) === 'string',
    ),
  ];
  return entries.flatMap((entry) => {
    const { hosts = [], secretName = '' } = entry;
    return (effective.includes(entry) ? ruleHosts(ingress) : hosts).map((host) => ({ host, secretName }));
  });
}
