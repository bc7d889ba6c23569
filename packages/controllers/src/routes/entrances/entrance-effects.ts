import {
  addressPoolsKey,
  given,
  type HostPattern,
  loadBalancerPools,
  type ProxyFrontend,
  type ProxyRoute,
  parseIpv4,
  poolContains,
  type RouteFilter,
  resources,
} from '@berth/api';
import { defaultEntranceName } from '@berth/api/ingress';
import { ingressWildcardOf } from '../inputs/host-patterns.ts';
import { keyPairIn } from '../inputs/key-pair.ts';
import { addCertificate, frontendKey, servedSecret, type TableDraft } from '../inputs/route-inputs.ts';
import { metered } from '../inputs/route-meter.ts';
import { comparedByValue, type Step, type StepView } from '../inputs/step-cache.ts';
import { resolveMiddlewares } from '../middleware/middleware-resolver.ts';
import { defaultEntrance, type EntranceSettings, entranceNamed } from './entrances.ts';

/** What the settings of an Entrance mean, given the objects that they name. */
export interface EntranceEffects {
  /** They come before those of each route. */
  readonly filters: readonly RouteFilter[];
  /** What they cost in each route. */
  readonly filterLines: number;
  /** With an error, all its routes respond with 503. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
  readonly pool?: string;
  /** Why it has no address. Then it gets no Service, which would listen on the addresses of the nodes. */
  readonly addressFault?: string;
  readonly certificate?: DefaultCertificate;
}

interface DefaultCertificate {
  /** In the route table. */
  readonly key: string;
  readonly secret: string;
  readonly names: readonly string[];
}

/** The key is the name of an Entrance that exists, or of the default one. */
export const entranceEffects: Step<EntranceEffects> = comparedByValue((view, name) => {
  const entrance = view.result(entranceNamed, name) ?? defaultEntrance(view);
  const { filters, filterLines, errors, warnings } = filtersOf(view, entrance);
  const certificate = defaultCertificate(view, entrance);
  const named = (text: string): string => `Entrance ${name}: ${text}`;
  return {
    filters,
    filterLines,
    errors: errors.map(named),
    warnings: [...warnings, ...(typeof certificate === 'string' ? [certificate] : [])].map(named),
    ...poolOf(view, listeningEntrance(view, entrance)),
    ...(typeof certificate === 'object' && { certificate }),
  };
});

/** The Entrance whose addresses and ports this one uses. */
function listeningEntrance(view: StepView, entrance: EntranceSettings): EntranceSettings {
  return entrance.gateway === undefined ? defaultEntrance(view) : entrance;
}

function filtersOf(view: StepView, { middlewareNamespaces: shared, name, spec }: EntranceSettings) {
  const compiled = metered(view, (meter) => {
    const resolved: ReturnType<typeof resolveMiddlewares>[] = [];
    // One error closes all routes, and each missing middleware is searched in every shared namespace.
    for (const each of spec.middlewares ?? [])
      if (!resolved.at(-1)?.errors.length)
        resolved.push(resolveMiddlewares(view, { namespace: each.namespace, shared, meter }, [each.name]));
    const filters = [...headerFilters(spec), ...resolved.flatMap((each) => each.filters)];
    const source = { kind: 'Entrance', namespace: name, name };
    const route: ProxyRoute = { kind: 'route', source, filters, action: { type: 'respond', status: 404 } };
    const fault = filters.length === 0 ? undefined : meter.chargeRoute(route);
    const errors = [resolved.flatMap((each) => each.errors), fault ?? []].flat();
    return { filters, filterLines: meter.lines, errors, warnings: resolved.flatMap((each) => each.warnings) };
  });
  return 'excess' in compiled
    ? { filters: [], filterLines: 0, errors: [compiled.excess], warnings: [] }
    : compiled.value;
}

function headerFilters({ hsts, responseHeaders = {} }: EntranceSettings['spec']): readonly RouteFilter[] {
  const filters: RouteFilter[] = [];
  const headers = Object.entries(responseHeaders).map(([name, value]) => ({ name, value }));
  const remove = headers.filter(({ value }) => value === '').map(({ name }) => name);
  if (headers.length > 0)
    filters.push({ type: 'responseHeaders', set: headers.filter(({ value }) => value !== ''), remove });
  if (hsts === undefined) return filters;
  const value = `max-age=${hsts.maxAgeSeconds}${hsts.includeSubdomains ? '; includeSubDomains' : ''}${hsts.preload ? '; preload' : ''}`;
  const set = [{ name: 'Strict-Transport-Security', value }];
  return [...filters, { type: 'responseHeaders', set, httpsOnly: true, keepExisting: true }];
}

function defaultCertificate(view: StepView, entrance: EntranceSettings): DefaultCertificate | string | undefined {
  const reference = entrance.spec.defaultCertificate ?? listeningEntrance(view, entrance).spec.defaultCertificate;
  if (reference === undefined) return undefined;
  const secret = `${reference.namespace}/${reference.name}`;
  const key = addCertificate(view, {}, secret);
  if (typeof key !== 'string') return `spec.defaultCertificate: ${key.message}`;
  const served = servedSecret(view, secret);
  const pair = served && keyPairIn(view, served);
  return { key, secret, names: typeof pair === 'object' ? [...pair.names] : [] };
}

export function defaultCovers({ certificate }: EntranceEffects, host: HostPattern): boolean {
  const wildcard = ingressWildcardOf(host);
  return certificate?.names.some((name) => name === host || name === wildcard) === true;
}

function poolOf(
  view: StepView,
  { name, spec: { address, addressPool } }: EntranceSettings,
): Pick<EntranceEffects, 'addressFault' | 'pool'> {
  if ((address ?? addressPool) === undefined) return {};
  const pool = loadBalancerPools(view.of(resources.configMaps).get(addressPoolsKey)).find(
    (each) =>
      (addressPool ?? each.name) === each.name && (address === undefined || poolContains(each, parseIpv4(address))),
  );
  if (pool !== undefined) return { pool: pool.name };
  const wanted = [
    addressPool && `the name ${addressPool} (spec.addressPool)`,
    address && `the address ${address} (spec.address)`,
  ];
  return {
    addressFault: `Entrance ${name}: no pool in the ConfigMap ${addressPoolsKey} has ${wanted.filter(Boolean).join(' and ')}; add such a pool, or correct the Entrance`,
  };
}

export type FrontendSettings = Pick<ProxyFrontend, 'allowSources' | 'proxyProtocolSources' | 'trustedProxies'>;

export function frontendSettings(view: StepView, entrance: EntranceSettings): FrontendSettings {
  const { proxyProtocol, trustedProxies = [] } = listeningEntrance(view, entrance).spec;
  const { sourceRanges = [] } = entrance.spec;
  return {
    ...(sourceRanges.length > 0 && { allowSources: sourceRanges }),
    // A load balancer that passes TCP on leaves the client's own X-Forwarded-For in the request.
    ...(trustedProxies.length > 0 && (proxyProtocol ? { proxyProtocolSources: trustedProxies } : { trustedProxies })),
  };
}

/** The frontends and default certificates that the Ingresses of an Entrance need. */
export function entranceEntries(view: StepView, name: string): TableDraft {
  const entrance = view.result(entranceNamed, name) ?? defaultEntrance(view);
  const { gateway, isShared, ports } = entrance;
  const sharesPorts = gateway === undefined && name !== defaultEntranceName;
  const table = sharesPorts ? { ...view.result(entranceEntries, defaultEntranceName) } : {};
  const { certificate } = view.result(entranceEffects, name);
  if (certificate !== undefined) addCertificate(view, table, certificate.secret);
  if (sharesPorts) return table;
  const { allowSources, ...proxies } = frontendSettings(view, entrance);
  const common = {
    kind: 'frontend',
    ...proxies,
    ...given({ gateway, allowSources: isShared ? undefined : allowSources }),
  } as const;
  table[frontendKey(gateway, ports.http)] = { ...common, port: ports.http, protocol: 'http' };
  table[frontendKey(gateway, ports.https)] = {
    ...common,
    port: ports.https,
    protocol: 'tls',
    ...given({ defaultCertificate: certificate?.key }),
  };
  return table;
}

/** A route as an Entrance serves it. */
export function withEffects(
  route: ProxyRoute,
  { errors, filters }: Pick<EntranceEffects, 'errors' | 'filters'>,
): ProxyRoute {
  if (errors.length > 0) return { kind: 'route', source: route.source, action: { type: 'respond', status: 503 } };
  return filters.length === 0 ? route : { ...route, filters: [...filters, ...(route.filters ?? [])] };
}
