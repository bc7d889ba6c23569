import {
  defaultAmong,
  type HostPattern,
  type Ingress,
  type IngressClass,
  ingressClassAnnotation,
  type ProxyRoute,
  type ProxyRule,
  type RouteTable,
  resources,
  type Stored,
} from '@berth/api';
import { ruleFault, ruleLines } from '@berth/proxy';
import { objectKey } from '../object-key.ts';
import { type CertificateRequest, orderObstacle, requestsCertificates } from './certificate-requests.ts';
import type { HostClaimant } from './host-claims.ts';
import { type IngressOptions, ingressOptions } from './ingress-annotations.ts';
import {
  type IngressDraft,
  type IngressPath,
  ingressPaths,
  type RouteSteps,
  ruleHosts,
  unavailable,
} from './ingress-paths.ts';
import { coveringMatch, patternError } from './path-patterns.ts';
import {
  addCertificate,
  controllerName,
  ingressMode,
  namespaceOf,
  type RouteView,
  type TableDraft,
} from './route-inputs.ts';
import { type Metered, metered, RouteMeter } from './route-meter.ts';

export const defaultIngressClassAnnotation = 'ingressclass.kubernetes.io/is-default-class';
export const shareHostsAnnotation = 'berth.dev/share-hosts';
/** A host has two map entries on each of the two ports, and one in the list of certificates. */
const hostLines = 5;

/** What one Ingress asks for on one host. */
export interface HostPart {
  readonly host: HostPattern;
  /** A rule names the host, so its requests go to no wildcard, even if none of its paths is valid. */
  isRouted: boolean;
  readonly paths: { readonly rank: number; readonly rule: ProxyRule }[];
  /** The keys of its valid certificates. */
  readonly certificates: string[];
  readonly requests: CertificateRequest[];
  /** They apply only if the namespace may use the host. */
  readonly warnings: string[];
  /** A TLS entry for the host names no Secret. */
  lacksSecret: boolean;
}

/** An Ingress, compiled without regard to other Ingresses. */
export interface CompiledIngress extends HostClaimant {
  readonly ingress: Stored<Ingress>;
  readonly options: IngressOptions;
  /** Any error keeps the whole Ingress from being served. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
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

export function compileIngress(view: RouteView, key: string): Metered<CompiledIngress> {
  return metered((meter) => {
    const draft = draftOf(view, key, meter);
    if (draft.options.isCanary) return finished(draft);
    for (const path of ingressPaths(view, draft)) addPath(draft, path);
    addTls(view, draft);
    meter.charge({ lines: hostLines * draft.parts.size });
    addRoute(draft, 'https', () => ({ action: { type: 'redirect', status: 308, scheme: 'https' } }));
    // The paths of an Ingress that is not served must not fall to a shorter path of another Ingress.
    if (draft.errors.size > 0)
      for (const [name, entry] of Object.entries(draft.entries))
        if (entry.kind === 'route') draft.entries[name] = { kind: 'route', source: entry.source, action: unavailable };
    return finished(draft);
  });
}

/** An Ingress that is over a limit keeps its hosts and paths, which respond with 503. */
export function closedIngress(view: RouteView, key: string): CompiledIngress {
  const draft = draftOf(view, key, new RouteMeter());
  if (draft.options.isCanary) return finished(draft);
  const route = addRoute(draft, 'unavailable', () => ({ action: unavailable }));
  for (const { host, match, pattern, rank } of ingressPaths(view, draft)) {
    const path = coveringMatch(draft.meter, match, pattern);
    // If HAProxy rejects one of the user's expressions, the others must stay.
    const own = pattern !== undefined && path === match ? `${route} ${pattern}` : route;
    draft.entries[own] = draft.entries[route] as ProxyRoute;
    pathsOf(draft, host).push({ rank, rule: { route: own, path } });
  }
  for (const { hosts = [] } of draft.ingress.spec?.tls ?? []) for (const host of hosts) partOf(draft, host);
  return finished(draft);
}

function draftOf(view: RouteView, key: string, meter: RouteMeter): Draft {
  const ingress = view.of(resources.ingresses).get(key) as Stored<Ingress>;
  const options = ingressOptions(ingress.metadata.annotations);
  const [errors, warnings] = [new Set(options.errors), new Set(options.warnings)];
  return { ingress, options, meter, errors, warnings, faults: new Set(), entries: {}, parts: new Map() };
}

function finished({ entries, errors, faults, ingress, options, parts, warnings }: Draft): CompiledIngress {
  const guests = ingress.metadata.annotations?.[shareHostsAnnotation]?.split(',');
  return {
    ingress,
    options,
    entries,
    errors: [...errors],
    warnings: [...warnings],
    faults: [...faults],
    parts: [...parts.values()],
    redirect: routeKey(ingress, 'https'),
    namespace: namespaceOf(ingress),
    hosts: [...parts.keys()],
    sharedWith: new Set(guests?.map((name) => name.trim())),
  };
}

function partOf({ parts }: Draft, host: HostPattern): HostPart {
  const part = parts.get(host) ?? {
    host,
    isRouted: false,
    paths: [],
    certificates: [],
    requests: [],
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
  entries[key] = route;
  return key;
}

function addPath(draft: Draft, { host, match: path, pattern, rank, route, routeName }: IngressPath): void {
  const paths = pathsOf(draft, host);
  const error = pattern === undefined ? undefined : patternError(draft.meter, pattern);
  if (error !== undefined) {
    draft.errors.add(`path ${error}`);
    return;
  }
  draft.meter.charge({ lines: 2 * ruleLines({ route: routeKey(draft.ingress, routeName), path }) });
  const fault = ruleFault({ route: '', path });
  if (fault !== undefined) draft.faults.add(fault);
  // The proxy would leave out a faulty rule, and fail the other paths of its route.
  else paths.push({ rank, rule: { route: addRoute(draft, routeName, route), path } });
}

function addTls(view: RouteView, draft: Draft): void {
  const { entries, errors, ingress, meter, options } = draft;
  const isRequested = requestsCertificates(view, ingress);
  meter.charge({ steps: ingress.spec?.tls?.length ?? 0 });
  for (const { host, secretName } of tlsHosts(view, ingress)) {
    meter.charge({ lines: 1 });
    const part = partOf(draft, host);
    if (errors.size > 0 || options.isPassthrough) continue;
    part.lacksSecret ||= secretName === '';
    if (secretName === '') continue;
    const obstacle = isRequested ? orderObstacle(view, host) : undefined;
    if (obstacle !== undefined) part.warnings.push(obstacle);
    else if (isRequested) part.requests.push({ about: ingress, secretName, hosts: [host] });
    const certificate = addCertificate(view, entries, `${namespaceOf(ingress)}/${secretName}`);
    if (typeof certificate === 'string') part.certificates.push(certificate);
    else if (!isRequested || obstacle !== undefined) part.warnings.push(certificate.message);
  }
}

/** A TLS entry without hosts applies to the hosts of the rules. Of several, only the first and the first valid one count. */
function tlsHosts(
  view: RouteView,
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
