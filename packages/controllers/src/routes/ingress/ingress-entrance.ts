import { given, type ProxyRoute, type RouteFilter } from '@berth/api';
import { tlsAcmeAnnotation } from '@berth/api/ingress';
import { type CertificateRequest, orderObstacle } from '../certificates/certificate-requests.ts';
import { secretIssuer } from '../certificates/secret-issuers.ts';
import { defaultCovers, entranceEffects, frontendSettings, withEffects } from '../entrances/entrance-effects.ts';
import { isWildcard } from '../inputs/host-patterns.ts';
import { addCertificate, type TableDraft } from '../inputs/route-inputs.ts';
import type { RouteMeter } from '../inputs/route-meter.ts';
import type { StepView } from '../inputs/step-cache.ts';
import type { CompiledIngress, HostPart } from './ingress-compiler.ts';

export interface EntrancePart extends Readonly<HostPart> {
  /** What HTTPS by default gives the host, unless another Ingress has a certificate for it. */
  readonly automatic?: {
    readonly request?: CertificateRequest;
    readonly certificate?: string;
    readonly obstacle?: string;
  };
}

const secretNameLengthMax = 253;

/** The key of the copy of a route that redirects to HTTPS, unless a trusted proxy has received the request by HTTPS. */
export function conditionalRedirectKey(route: string): string {
  return `plain ${route}`;
}

/** Applies the settings of its Entrance to an Ingress. */
export function atEntrance(view: StepView, meter: RouteMeter, compiled: CompiledIngress): CompiledIngress {
  const { entrance, options } = compiled;
  const { https, middlewares = [], sourceRanges: allow = [] } = entrance.spec;
  const effects = view.result(entranceEffects, entrance.name);
  const sources: RouteFilter[] = entrance.isShared && allow.length > 0 ? [{ type: 'sources', allow }] : [];
  const errors = [effects.errors, effects.addressFault ?? []].flat();
  if (options.isPassthrough && sources.length + middlewares.length > 0)
    errors.push(
      `ssl-passthrough would bypass the source ranges or middlewares of the Entrance ${entrance.name}; use an Entrance that has its own ports or address, and no middlewares`,
    );
  const httpsPort = https?.redirectPort ?? entrance.ports.https;
  const target = { scheme: 'https', status: 308, ...(httpsPort !== 443 && { port: httpsPort }) } as const;
  const hasCopies = frontendSettings(view, entrance).trustedProxies !== undefined && options.sslRedirect !== 'never';
  const filters = [...sources, ...effects.filters];
  const entries: TableDraft = { ...compiled.entries };
  const faults = new Set(compiled.faults);
  const add = (key: string, route: ProxyRoute): void => {
    const fault = route === entries[key] ? undefined : meter.chargeRoute(route);
    if (fault !== undefined) faults.add(fault);
    entries[key] = route;
  };
  for (const [key, route] of Object.entries(compiled.entries)) {
    if (route.kind !== 'route') continue;
    if (key === compiled.redirect) {
      const redirect: ProxyRoute = httpsPort === 443 ? route : { ...route, action: { type: 'redirect', ...target } };
      add(key, withEffects(redirect, { errors, filters: sources }));
      continue;
    }
    add(key, withEffects(route, { errors, filters }));
    const redirecting: RouteFilter[] = [...sources, { type: 'redirectScheme', isCertain: true, ...target }];
    if (hasCopies)
      add(conditionalRedirectKey(key), withEffects(route, { errors, filters: [...redirecting, ...effects.filters] }));
  }
  const parts = partsOf(view, compiled, entries);
  const warnings = [...compiled.warnings, ...effects.warnings];
  return { ...compiled, entries, parts, warnings, errors: [...compiled.errors, ...errors], faults: [...faults] };
}

function partsOf(
  view: StepView,
  { entrance, ingress, namespace, options, parts }: CompiledIngress,
  entries: TableDraft,
): readonly EntrancePart[] {
  if (entrance.errors.length > 0) return parts.map((part) => ({ ...part, requests: [] }));
  const isDeclined = ingress.metadata.annotations?.[tlsAcmeAnnotation] === 'false' || options.isPassthrough;
  if (entrance.spec.https?.acme !== true || isDeclined || !entrance.schemes.includes('https')) return parts;
  const effects = view.result(entranceEffects, entrance.name);
  const withSecret = (ingress.spec?.tls ?? []).filter(({ secretName }) => secretName);
  if (withSecret.some(({ hosts = [] }) => hosts.length === 0)) return parts;
  const named = new Set(withSecret.flatMap(({ hosts = [] }) => hosts));
  return parts.map((part): EntrancePart => {
    const { host, isRouted } = part;
    if (!isRouted || isWildcard(host) || named.has(host) || defaultCovers(effects, host)) return part;
    // The temporary Ingress of another ACME client.
    if (part.paths.length > 0 && part.paths.every(({ rule }) => rule.path.value.includes('well-known/acme-challenge')))
      return part;
    const secretName = `berth-tls-${host}`;
    const tooLong = `host ${host} is too long for the name of a Secret; name a Secret in spec.tls`;
    const obstacle = secretName.length > secretNameLengthMax ? tooLong : orderObstacle(view, host);
    const key = addCertificate(view, entries, `${namespace}/${secretName}`);
    const isOwn = secretIssuer(view, ingress, secretName, { isRequested: true }) === 'ACME';
    const request = isOwn && obstacle === undefined ? { about: ingress, secretName, hosts: [host] } : undefined;
    return {
      ...part,
      managedSecrets: isOwn ? [] : [secretName],
      automatic: given({ obstacle, request, certificate: typeof key === 'string' ? key : undefined }),
    };
  });
}
