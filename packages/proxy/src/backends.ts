import type { ExternalAuth, ProxyRoute, RouteFilter, RouteSource, RouteTarget, ServicePortReference } from '@berth/api';
import { affinityRules, serverIds } from './affinity-rules.ts';
import { checkedAuthUrl } from './auth-url.ts';
import {
  type ChosenEndpoints,
  type PlannedServer,
  plannedServers,
  previewRules,
  previewServers,
  serverText,
} from './backend-servers.ts';
import { subrequestHeader } from './client-rules.ts';
import { pemOf } from './config-text.ts';
import type { ConfigWriter } from './config-writer.ts';
import { authTlsOptions, type Destinations } from './destinations.ts';
import { namespaceId, type RouteContext } from './filter-context.ts';
import { filterRules, streamRules } from './filter-rules.ts';
import type { HeldRequests } from './held-requests.ts';
import type { NamespaceShares } from './namespace-shares.ts';
import { checksAddedServers, countsBodies, type ProxySettings } from './proxy-settings.ts';
import { reasonRules } from './request-log.ts';
import { keepsPath } from './route-filters.ts';
import { keptPathRule, redirectRules } from './url-rules.ts';

/** One backend of HAProxy: a route and one of its targets. */
export interface PlannedBackend {
  /** Absent for an authentication server, whose responses are not the route's traffic. */
  readonly source?: RouteSource;
  /** Absent if the proxy responds itself. */
  readonly service?: ServicePortReference | undefined;
  /** The key of its route, if it connects with TLS. */
  readonly tlsRoute?: string;
  /** The key of its route, if it connects to a resolved host. */
  readonly externalRoute?: string;
  /** What follows the address in a `server` line. */
  readonly serverOptions: string;
  /** By server name. */
  readonly servers: ReadonlyMap<string, PlannedServer>;
  /** By server name, if a hash chooses the server. */
  readonly ids?: ReadonlyMap<string, number> | undefined;
  readonly hasCookie?: boolean;
  readonly hasTiers?: boolean;
}

/** The backends of a route, with their shares of the requests. */
export type Shares = readonly { readonly backend: string; readonly weight: number }[];

export interface BackendInput {
  readonly settings: ProxySettings;
  readonly authSocket: string;
  readonly destinations: Destinations;
  readonly namespaceShares: NamespaceShares;
  readonly held: HeldRequests;
  /** Undefined if the route is missing or faulty. */
  route(key: string): ProxyRoute | undefined;
  /** Also of a faulty route. */
  sourceOf(key: string): RouteSource | undefined;
  endpoints(service: ServicePortReference): ChosenEndpoints | undefined;
}

/** Responds with 500. In TCP mode, a name without a backend closes the connection. */
const failing = { http: 'invalid', tcp: 'closed' } as const;
/** The largest timeout that HAProxy accepts, about 24 days. */
const timeoutMsMax = 2 ** 31 - 1;

/** Servers that are added at runtime get no connection pool by default. */
const poolOptions = 'pool-max-conn 1000 pool-purge-delay 2s';

const streamTimeoutRule = 'http-request set-timeout server 1h if { req.hdr(accept) -m beg text/event-stream }';
const unsafeMethodRule = 'http-request disable-l7-retry if !METH_GET';

/** Writes the backends of each route when it is first used. */
export class Backends {
  readonly planned: Map<string, PlannedBackend> = new Map();
  /** The types of the written filters, and `external` if a target is outside the cluster. */
  readonly used: Set<RouteFilter['type'] | 'external'> = new Set();
  readonly #tables = new Map<string, string>();
  readonly #out: ConfigWriter;
  readonly #input: BackendInput;
  readonly #shares = new Map<string, Shares>();

  constructor(out: ConfigWriter, input: BackendInput) {
    this.#out = out;
    this.#input = input;
  }

  /** Undefined if the route is missing or faulty. */
  route(key: string): ProxyRoute | undefined {
    return this.#input.route(key);
  }

  sourceOf(key: string): RouteSource | undefined {
    return this.#input.sourceOf(key);
  }

  get refusals(): ReadonlyMap<string, string> {
    return this.#input.destinations.refusals;
  }

  /** Never empty. Call it between sections, because it may begin new ones. */
  of(key: string, mode: 'http' | 'tcp'): Shares {
    const id = `${mode} ${key}`;
    const shares = this.#shares.get(id) ?? this.#write(key, mode);
    this.#shares.set(id, shares);
    return shares;
  }

  #write(key: string, mode: 'http' | 'tcp'): Shares {
    const route = this.#input.route(key);
    if (route === undefined) return [{ backend: failing[mode], weight: 1 }];
    const { action } = route;
    const weighted = action.type === 'forward' ? action.targets.filter(({ weight }) => weight > 0) : [];
    const targets: readonly RouteTarget[] = weighted.length === 0 ? [{ weight: 1 }] : weighted;
    const context = this.#context(key, route);
    const filters = route.filters ?? [];
    for (const { type } of filters) this.used.add(type);
    const shared = mode === 'tcp' ? ['mode tcp', ...streamRules(route, context)] : filterRules(filters, context);
    return targets.map((target, at) => {
      const { service, external, weight } = target;
      const backend = this.#out.name('route');
      const own = mode === 'tcp' ? [] : targetRules(route, target, context);
      const rules = this.#input.held.around(
        { backend, mode, identity: `target ${at} ${key}`, route, service },
        [...shared, ...own],
        own.filter((rule) => rule === streamTimeoutRule || rule === unsafeMethodRule),
      );
      this.#out.section(`backend ${backend}`, [...this.#input.namespaceShares.rules(route, mode), ...rules], key);
      const serverOptions = this.#serverOptions(key, target);
      this.#addServers(
        backend,
        key,
        {
          source: route.source,
          service,
          serverOptions,
          ...(target.tls && { tlsRoute: key }),
          ...(external && { externalRoute: key }),
        },
        mode === 'http' ? route : undefined,
      );
      if (external !== undefined && mode === 'http') {
        this.used.add('external');
        const server = `server resolved 0.0.0.0:${external.port} ${serverOptions}`;
        this.#out.add([...this.#input.destinations.ofExternal(key, external.host), server], key);
      }
      return { backend, weight };
    });
  }

  #context(key: string, route: ProxyRoute): RouteContext {
    const { authSocket, settings } = this.#input;
    let authServers = 0;
    return {
      source: route.source,
      authSocket,
      passwordSocket: `unix@${settings.passwordSocket ?? '/none'}`,
      countsBodies: countsBodies(settings),
      logsRequests: settings.logsRequests,
      list: (lines) => this.#out.list(lines),
      authBackend: (auth) => this.#writeAuthBackend(key, route, auth, authServers++),
      concurrencyTable: () => this.#concurrencyTable(route.source.namespace),
    };
  }

  /** Only open requests need an entry. While a table is full, requests with new keys are refused. */
  #concurrencyTable(namespace: string): string {
    const known = this.#tables.get(namespace);
    if (known !== undefined) return known;
    const name = this.#out.name('open');
    this.#tables.set(namespace, name);
    const size = 2 * this.#input.settings.connectionsMax;
    this.#out.section(`backend ${name}`, [`stick-table type string len 20 size ${size} expire 1s store conn_cur`]);
    return name;
  }

  #writeAuthBackend(key: string, route: ProxyRoute, auth: ExternalAuth, ordinal: number): string {
    const { destinations, held, namespaceShares, settings } = this.#input;
    const name = this.#out.name('auth');
    const service = auth.destination?.type === 'service' ? auth.destination.service : undefined;
    const lines = [
      'timeout server 10s',
      // The authentication request needs a connection of its own.
      ...namespaceShares.rules(route, 'http'),
      ...held.around({ backend: name, mode: 'http', identity: `auth ${ordinal} ${key}`, route, service }, [
        ...destinations.ofAuth(key, auth),
        `http-request set-header ${subrequestHeader} ${namespaceId(route.source)}`,
      ]),
      // Tells the server's responses from the proxy's own errors.
      'http-response set-header x-berth-answered 1',
    ];
    this.#out.section(`backend ${name}`, lines, key);
    const serverOptions = poolOptions + authTlsOptions(auth, settings);
    if (service !== undefined)
      this.#addServers(name, key, {
        service,
        serverOptions,
        ...(checkedAuthUrl(auth.url).isTls && { tlsRoute: key }),
      });
    else {
      this.#addServers(name, key, { serverOptions, externalRoute: key });
      this.#out.add([`server resolved 0.0.0.0:${checkedAuthUrl(auth.url).port} ${serverOptions}`], key);
    }
    return name;
  }

  #addServers(backend: string, key: string, planned: Omit<PlannedBackend, 'servers'>, httpRoute?: ProxyRoute): void {
    const affinity = httpRoute?.affinity;
    const { service, serverOptions } = planned;
    const chosen = (service && this.#input.endpoints(service)) ?? { preferred: [], fallback: [] };
    const hasCookie = affinity?.type === 'cookie';
    // A hash must choose the same pod on the proxies of all zones.
    const isHashed = affinity !== undefined && !hasCookie;
    const hasTiers = !isHashed && checksAddedServers(this.#input.settings);
    const servers = new Map([
      ...plannedServers(chosen, { hasTiers }),
      ...(httpRoute === undefined ? [] : previewServers(chosen)),
    ]);
    const ids = isHashed ? serverIds(servers.keys()) : undefined;
    // Makes the options part of the structure, and has HAProxy check and load their files even without endpoints.
    if (service !== undefined) this.#out.add([`default-server ${serverOptions}`], key);
    for (const [name, endpoint] of servers) {
      // The cookie that is computed from the address would reach a preview without its header.
      const cookie = hasCookie && endpoint.header !== undefined ? ` cookie ${name}` : '';
      this.#out.endpoint(`server ${name} ${serverText(endpoint, ids?.get(name))}${cookie}`);
      for (const rule of previewRules(name, endpoint)) this.#out.endpoint(rule);
    }
    this.planned.set(backend, { ...planned, servers, ids, hasCookie, hasTiers });
  }

  #serverOptions(key: string, { protocol, tls }: RouteTarget): string {
    const options = [poolOptions];
    if (protocol === 'http2') options.push(tls === undefined ? 'proto h2' : 'alpn h2');
    if (tls === undefined) return options.join(' ');
    const { caPem, serverName } = tls;
    const caFile = caPem === undefined ? undefined : this.#out.file('pem', pemOf(caPem, 'CERTIFICATE'), key);
    options.push(caFile === undefined ? 'ssl verify none' : `ssl verify required ca-file ${caFile}`);
    if (serverName !== undefined) options.push(`sni str(${serverName})`);
    return options.join(' ');
  }
}

/** The rules of a backend that follow those of the route's filters. */
export function targetRules(route: ProxyRoute, target: RouteTarget, context: RouteContext): string[] {
  const { action, timeoutMs } = route;
  const path = keepsPath(route) ? [keptPathRule()] : [];
  if (action.type === 'redirect')
    return [...reasonRules(context, 'redirect'), ...(action.path === undefined ? path : []), ...redirectRules(action)];
  if (action.type === 'respond') {
    const reason = action.status >= 500 ? 'closed-route' : action.status === 404 ? 'no-route' : 'fixed-response';
    return [...reasonRules(context, reason), `http-request return status ${action.status}`];
  }
  const headers: RouteFilter[] = [
    { ...target.responseHeaders, type: 'responseHeaders' },
    { ...target.requestHeaders, type: 'requestHeaders' },
  ];
  const headerRules = filterRules(headers, context, 't');
  if ((target.service ?? target.external) === undefined)
    return [...headerRules, ...reasonRules(context, 'closed-route'), 'http-request return status 500'];
  return [
    ...reasonRules(context, target.external === undefined ? 'no-replica' : 'refused-destination'),
    timeoutMs === undefined ? streamTimeoutRule : `timeout server ${Math.min(timeoutMs || timeoutMsMax, timeoutMsMax)}`,
    ...headerRules,
    ...(target.service === undefined ? [] : affinityRules(route.affinity)),
    ...path,
    // A pod may close an idle connection just as a request is sent. Only safe requests are then repeated.
    'retry-on conn-failure empty-response',
    unsafeMethodRule,
  ];
}
