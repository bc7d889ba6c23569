import {
  defaultAmong,
  type HostPattern,
  type Ingress,
  type IngressClass,
  ingressClassAnnotation,
  type ProxyRoute,
  type ProxyRule,
  resources,
  type Stored,
} from '@berth/api';
import { objectKey } from '../object-key.ts';
import { type CertificateRequest, orderObstacle, requestsCertificates } from './certificate-requests.ts';
import { type HostClaims, hostClaims } from './host-claims.ts';
import { everyHost, ingressWildcardOf, isWildcard } from './host-patterns.ts';
import { ingressOptions } from './ingress-annotations.ts';
import { type IngressPath, type IngressReport, ingressPaths, ruleHosts, unavailable } from './ingress-paths.ts';
import {
  addCertificate,
  controllerName,
  frontendKey,
  ingressMode,
  namespaceOf,
  oldestFirst,
  type RouteView,
  type TableDraft,
} from './route-inputs.ts';

export const defaultIngressClassAnnotation = 'ingressclass.kubernetes.io/is-default-class';
const shareHostsAnnotation = 'berth.dev/share-hosts';
const [http, https] = [frontendKey(undefined, 80), frontendKey(undefined, 443)];

export interface CompiledIngresses {
  readonly reports: readonly IngressReport[];
  readonly claims: HostClaims;
  readonly requests: readonly CertificateRequest[];
}

export function defaultIngressClass(view: RouteView): Stored<IngressClass> | undefined {
  const classes = view.of(resources.ingressClasses).list();
  return defaultAmong(classes, ({ metadata }) => metadata.annotations?.[defaultIngressClassAnnotation] === 'true');
}

/** Adds the Ingresses of the built-in controller to the table. */
export function compileIngresses(view: RouteView, table: TableDraft): CompiledIngresses {
  const reports = ownIngresses(view).map((ingress): IngressReport => {
    const options = ingressOptions(ingress.metadata.annotations);
    return { ingress, options, errors: new Set(options.errors), warnings: new Set(options.warnings) };
  });
  const compiled = reports
    .filter(({ options }) => !options.isCanary)
    .map((report) => ({ report, paths: ingressPaths(view, report) }));
  const claimants = compiled.map(({ paths, report: { ingress } }) => ({
    namespace: namespaceOf(ingress),
    hosts: [...new Set([...paths, ...tlsHosts(view, ingress)].map(({ host }) => host))],
    sharedWith: new Set(ingress.metadata.annotations?.[shareHostsAnnotation]?.split(',').map((name) => name.trim())),
  }));
  const claims = hostClaims(view, claimants);
  if (reports.length === 0) return { reports, claims, requests: [] };
  table[http] = { kind: 'frontend', port: 80, protocol: 'http' };
  table[https] = { kind: 'frontend', port: 443, protocol: 'tls' };
  const paths = compiled.flatMap(({ paths: own, report }) => {
    const usable = usableHosts(claims, report, own);
    if (usable.length === 0 && own.length > 0) report.errors.add('none of its hosts is available');
    return usable;
  });
  const requests = addCertificates(
    view,
    table,
    claims,
    compiled.map(({ report }) => report),
  );
  for (const [host, own] of Map.groupBy(paths, (path) => path.host)) addHost(table, host, ordered(claims, own));
  return { reports, claims, requests };
}

function ownIngresses(view: RouteView): readonly Stored<Ingress>[] {
  const mode = ingressMode(view);
  if (mode === 'off') return [];
  const fallback = mode === 'on' ? defaultIngressClass(view)?.metadata.name : undefined;
  return oldestFirst<Ingress>(view, resources.ingresses.resource).filter(({ metadata, spec }) => {
    const name = spec?.ingressClassName ?? metadata.annotations?.[ingressClassAnnotation] ?? fallback;
    return view.of(resources.ingressClasses).get(name ?? '')?.spec?.controller === controllerName;
  });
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

/** The warning does not name the owner: readers of one namespace must not learn the names of another. */
function usableHosts<T extends { readonly host: HostPattern }>(
  claims: HostClaims,
  { ingress, warnings }: IngressReport,
  items: readonly T[],
): readonly T[] {
  return items.filter(({ host }) => {
    if (claims.mayUse(namespaceOf(ingress), host)) return true;
    const subject = host === everyHost ? 'the rule for all hosts' : `host ${host}`;
    warnings.add(`${subject} belongs to another namespace, which can share it with ${shareHostsAnnotation}`);
    return false;
  });
}

/** For each host, the first valid certificate of its owner wins, and then that of a namespace that it is shared with. */
function addCertificates(
  view: RouteView,
  table: TableDraft,
  claims: HostClaims,
  reports: readonly IngressReport[],
): readonly CertificateRequest[] {
  const entries = reports
    .filter(({ errors, options }) => errors.size === 0 && !options.isPassthrough)
    .flatMap((report) => usableHosts(claims, report, tlsHosts(view, report.ingress)).map((tls) => ({ ...tls, report })))
    .sort((left, right) => ownerFirst(claims, left, right));
  const requests: CertificateRequest[] = [];
  const withoutSecret = entries.filter(({ secretName }) => secretName === '');
  for (const { host, report, secretName } of entries.filter((entry) => entry.secretName !== '')) {
    const { ingress, warnings } = report;
    const isRequested = requestsCertificates(view, ingress);
    const obstacle = isRequested ? orderObstacle(view, host) : undefined;
    if (obstacle !== undefined) warnings.add(obstacle);
    else if (isRequested) requests.push({ about: ingress, secretName, hosts: [host] });
    const certificate = addCertificate(view, table, `${namespaceOf(ingress)}/${secretName}`);
    if (typeof certificate === 'string')
      table[tlsKey(host)] ??= { kind: 'tlsHost', frontend: https, host, certificate };
    else if (!isRequested || obstacle !== undefined) warnings.add(certificate.message);
  }
  for (const { host, report } of withoutSecret)
    if (!hasTls(table, host)) report.warnings.add(`host ${host} has no certificate; set secretName in spec.tls`);
  return requests;
}

function tlsKey(host: HostPattern): string {
  return `tls ${https} ${host}`;
}

function hasTls(table: TableDraft, host: HostPattern): boolean {
  return [host, ingressWildcardOf(host) ?? host, everyHost].some((name) => Object.hasOwn(table, tlsKey(name)));
}

type HostUse = Pick<IngressPath, 'host' | 'report'>;

function ownerFirst(claims: HostClaims, left: HostUse, right: HostUse): number {
  const owns = ({ host, report }: HostUse): number => Number(claims.owns(namespaceOf(report.ingress), host));
  return owns(right) - owns(left);
}

/** Of two equal paths, the owner's wins, and then the older one. */
function ordered(claims: HostClaims, paths: readonly IngressPath[]): readonly IngressPath[] {
  const winners = new Map<string, IngressPath>();
  for (const path of paths.toSorted((left, right) => right.rank - left.rank || ownerFirst(claims, left, right))) {
    const { host, match, rank, report } = path;
    const key = `${rank} ${match.type} ${match.value}`;
    const winner = winners.get(key);
    if (winner === undefined) winners.set(key, path);
    else if (winner.report !== report && rank >= 0)
      report.warnings.add(`path ${match.value} of host ${host} is served by another Ingress`);
  }
  return [...winners.values()];
}

function addHost(table: TableDraft, host: HostPattern, paths: readonly IngressPath[]): void {
  const plain: ProxyRule[] = [];
  const secure: ProxyRule[] = [];
  for (const { match, report, route } of paths) {
    const { errors, ingress, options, warnings } = report;
    const source = { kind: 'Ingress', namespace: namespaceOf(ingress), name: ingress.metadata.name };
    const add = (name: string, entry: Omit<ProxyRoute, 'kind' | 'source'>): ProxyRule => {
      const key = `route Ingress ${objectKey(ingress)} ${name}`;
      table[key] ??= { kind: 'route', source, ...entry };
      return { route: key, path: match };
    };
    const redirect = (): ProxyRule => add('https', { action: { type: 'redirect', status: 308, scheme: 'https' } });
    const name = `${host} ${match.type} ${match.value} ${route.action.type}`;
    // The paths of an Ingress that is not served must not fall to a shorter path of another Ingress.
    const rule = errors.size > 0 ? add('unavailable', { action: unavailable }) : add(name, route);
    if (options.isPassthrough && errors.size === 0 && route.action.type === 'forward') {
      // A wildcard would also receive the connections for other namespaces' hosts that have no certificate.
      if (isWildcard(host)) warnings.add('ssl-passthrough requires rules with exact host names');
      else table[tlsKey(host)] ??= { kind: 'tlsHost', frontend: https, host, route: rule.route };
      plain.push(redirect());
      continue;
    }
    const isListed = (ingress.spec?.tls ?? []).length > 0 || Object.hasOwn(table, tlsKey(host));
    const redirects = options.sslRedirect === 'withCertificate' && isListed && hasTls(table, host);
    secure.push(rule);
    plain.push(errors.size === 0 && (redirects || options.sslRedirect === 'always') ? redirect() : rule);
  }
  const wildcard = isWildcard(host) && host !== everyHost && { singleLabel: true };
  table[`host ${http} ${host}`] = { kind: 'host', frontend: http, host, ...wildcard, rules: plain };
  table[`host ${https} ${host}`] = { kind: 'host', frontend: https, host, ...wildcard, rules: secure };
}
