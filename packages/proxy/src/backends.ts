import type { ProxyEndpoint, ProxyRoute, RouteSource, RouteTarget, ServicePortReference } from '@berth/api';
import { authRules, writeAuthBackend } from './auth-rules.ts';
import { pemOf } from './config-text.ts';
import type { ConfigWriter } from './config-writer.ts';
import type { NamespaceShares } from './namespace-shares.ts';
import type { ProxySettings } from './proxy-settings.ts';
import { accessRules, corsRules, headerRules, pathRules, redirectRules } from './route-rules.ts';

/** One backend of HAProxy: a route and one of its targets. */
export interface PlannedBackend {
  readonly source: RouteSource;
  /** Absent if the proxy responds itself. */
  readonly service?: ServicePortReference | undefined;
  /** What follows the address in a `server` line. */
  readonly serverOptions: string;
  /** By server name. */
  readonly servers: ReadonlyMap<string, ProxyEndpoint>;
}

/** The backends of a route, with their shares of the requests. */
export type Shares = readonly { readonly backend: string; readonly weight: number }[];

export interface BackendInput {
  readonly settings: ProxySettings;
  readonly authSocket: string;
  readonly namespaceShares: NamespaceShares;
  /** Undefined if the route is missing or faulty. */
  route(key: string): ProxyRoute | undefined;
  endpoints(service: ServicePortReference): readonly ProxyEndpoint[];
}

/** Responds with 500. In TCP mode, a name without a backend closes the connection. */
const failing = { http: 'invalid', tcp: 'closed' } as const;
/** The largest timeout that HAProxy accepts, about 24 days. */
const timeoutMsMax = 2 ** 31 - 1;

export function serverAddress({ family, address, port }: ProxyEndpoint): string {
  return `${family === 'IPv6' ? 'ipv6@' : ''}${address}:${port}`;
}

/** Writes the backends of each route when it is first used. */
export class Backends {
  readonly planned: Map<string, PlannedBackend> = new Map();
  #usesAuth = false;
  readonly #out: ConfigWriter;
  readonly #input: BackendInput;
  readonly #shares = new Map<string, Shares>();

  constructor(out: ConfigWriter, input: BackendInput) {
    this.#out = out;
    this.#input = input;
  }

  get usesAuth(): boolean {
    return this.#usesAuth;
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
    const targets = weighted.length === 0 ? [{ weight: 1 }] : weighted;
    const auth = mode === 'http' ? this.#authRules(key, route) : [];
    return targets.map((target) => {
      const backend = this.#out.name('route');
      const rules = mode === 'tcp' ? streamRules(route) : httpRules(route, target, auth);
      this.#out.section(`backend ${backend}`, [...this.#input.namespaceShares.rules(route, mode), ...rules], key);
      this.#addServers(backend, key, route, target);
      return { backend, weight: target.weight };
    });
  }

  #authRules(key: string, route: ProxyRoute): readonly string[] {
    const { auth } = route;
    if (auth === undefined) return [];
    this.#usesAuth = true;
    const { authSocket, namespaceShares, settings } = this.#input;
    const backend = writeAuthBackend(this.#out, key, auth, settings);
    // The authentication request needs a connection of its own.
    this.#out.add(namespaceShares.rules(route, 'http'), key);
    return authRules(auth, authSocket, backend);
  }

  #addServers(backend: string, key: string, { source }: ProxyRoute, target: RouteTarget): void {
    const { service } = target;
    const serverOptions = this.#serverOptions(key, target);
    const endpoints = service === undefined ? [] : this.#input.endpoints(service).filter(isUsable);
    const servers = new Map(endpoints.map((each) => [`${each.pod}_${each.address}_${each.port}`, each]));
    // Makes the options part of the structure, and has HAProxy check and load their files even without endpoints.
    if (service !== undefined) this.#out.add([`default-server ${serverOptions}`], key);
    for (const [name, endpoint] of servers) this.#out.endpoint(`server ${name} ${serverAddress(endpoint)}`);
    this.planned.set(backend, { source, service, serverOptions, servers });
  }

  #serverOptions(key: string, { protocol, tls }: RouteTarget): string {
    // Servers that are added at runtime get no connection pool by default.
    const options = ['pool-max-conn 1000 pool-purge-delay 2s'];
    if (protocol === 'http2') options.push(tls === undefined ? 'proto h2' : 'alpn h2');
    if (tls === undefined) return options.join(' ');
    const { caPem, serverName } = tls;
    const caFile = caPem === undefined ? undefined : this.#out.file('pem', pemOf(caPem, 'CERTIFICATE'), key);
    options.push(caFile === undefined ? 'ssl verify none' : `ssl verify required ca-file ${caFile}`);
    if (serverName !== undefined) options.push(`sni str(${serverName})`);
    return options.join(' ');
  }
}

function isUsable({ address, port, pod }: ProxyEndpoint): boolean {
  const isAddress = /^(?:\d{1,3}(?:\.\d{1,3}){3}|[0-9a-f]*:[0-9a-f:]+)$/.test(address);
  return isAddress && Number.isInteger(port) && port > 0 && port < 65_536 && /^[a-z0-9.-]{0,253}$/.test(pod);
}

function streamRules(route: ProxyRoute): string[] {
  const access = accessRules({ ...route, bodyBytesMax: 0 });
  return [
    'mode tcp',
    ...access.map((rule) => rule.replace(/^http-request deny deny_status 403/, 'tcp-request content reject')),
  ];
}

export function httpRules(route: ProxyRoute, target: RouteTarget, auth: readonly string[]): string[] {
  const { timeoutMs } = route;
  return [
    ...(timeoutMs === undefined ? [] : [`timeout server ${Math.min(timeoutMs || timeoutMsMax, timeoutMsMax)}`]),
    ...accessRules(route),
    ...corsRules(route.cors),
    ...auth,
    ...actionRules(route, target),
    ...headerRules('http-after-response', route.responseHeaders),
    ...headerRules('http-after-response', target.responseHeaders),
  ];
}

function actionRules({ action, requestHeaders, rewrite }: ProxyRoute, target: RouteTarget): string[] {
  if (action.type === 'redirect') return redirectRules(action);
  if (action.type === 'respond') return [`http-request return status ${action.status}`];
  if (target.service === undefined) return ['http-request return status 500'];
  return [
    ...headerRules('http-request', requestHeaders),
    ...(rewrite?.host === undefined ? [] : [`http-request set-header host ${rewrite.host}`]),
    ...pathRules(rewrite?.path),
    ...headerRules('http-request', target.requestHeaders),
    // A pod may close an idle connection just as a request is sent. Only safe requests are then repeated.
    'retry-on conn-failure empty-response',
    'http-request disable-l7-retry unless METH_GET',
  ];
}
