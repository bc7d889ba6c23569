import {
  deepEqual,
  type HostPattern,
  linearPattern,
  type PathMatch,
  type ProxyFrontend,
  type ProxyHost,
  type ProxyRoute,
  type ProxyRule,
  type ProxyTlsHost,
  type RouteSource,
  type RouteTarget,
  resources,
  type ServicePortReference,
} from '@berth/api';
import { proxyNodes, servingProxyOf } from '@berth/api/ingress';
import type { View } from '../../controller.ts';
import { certificateProblems } from '../certificates/certificate-problems.ts';
import { coveringPatterns, ingressWildcardOf } from '../inputs/host-patterns.ts';
import { literalStart } from '../inputs/path-patterns.ts';
import { certificatePrefix, frontendKey, type RouteProblem } from '../inputs/route-inputs.ts';
import { type Compilation, compileRoutes } from '../table/route-compiler.ts';
import type { FindingOptions } from './route-findings.ts';
import { RouteProblems } from './route-problems.ts';

/** A request that one rule of the route table is meant for. */
export interface RouteRequest {
  readonly frontend: ProxyFrontend;
  readonly host: HostPattern;
  /** Absent for a TLS stream. */
  readonly rule?: ProxyRule;
  /** The object that has the rule. */
  readonly source: RouteSource;
}

export type RouteProtection = 'authentication' | 'allow-list';

/** What a client would get, after a redirect to HTTPS. */
export interface RequestOutcome {
  /** The object and the rule that receive the request. */
  readonly source?: RouteSource;
  readonly rule?: ProxyRule | undefined;
  /** Why no pod responds. `refused`: the compiler has reported the cause on the object. */
  readonly failure?: { readonly stage: 'host' | 'https' | 'refused' | 'backend'; readonly message: string } & Pick<
    RouteProblem,
    'emptyService'
  >;
  /** Why a client that verifies the certificate rejects it. */
  readonly certificateProblem?: string | undefined;
  readonly targets: readonly RouteTarget[];
  readonly protections: readonly RouteProtection[];
  readonly filters?: ProxyRoute['filters'];
}

/** Stands for the paths below a prefix that have no rule of their own. */
const otherSegment = 'any-other-path';
const failed = (stage: 'host' | 'https', message: string): RequestOutcome => ({
  failure: { stage, message },
  targets: [],
  protections: [],
});

/** Follows requests through the compiled route table, in one state of the cluster. Plans compare two states. */
export class RequestOutcomes {
  readonly #view: Pick<View, 'of'>;
  readonly #options: Pick<FindingOptions, 'isKnownSecret' | 'nowMs'>;
  readonly #entries: Compilation['entries'];
  readonly #problems: RouteProblems;
  readonly #hasProxy: boolean;
  /** The hosts for which ACME orders a certificate. */
  readonly #ordered: ReadonlySet<string>;

  constructor(view: Pick<View, 'of'>, options: Pick<FindingOptions, 'isKnownSecret' | 'nowMs'>) {
    const { entries, requests } = compileRoutes(view);
    this.#view = view;
    this.#options = options;
    this.#entries = entries;
    this.#problems = new RouteProblems(view, options.nowMs);
    this.#hasProxy = proxyNodes(view.of(resources.nodes).list()).some((node) => servingProxyOf(node) !== undefined);
    this.#ordered = new Set(requests.flatMap(({ hosts }) => hosts));
  }

  /** One request for each rule, on each port that accepts connections for its host. */
  *requests(): Generator<RouteRequest> {
    for (const entry of this.#entries.values()) {
      if (entry.kind !== 'host' && entry.kind !== 'tlsHost') continue;
      const [frontend, { host }] = [this.#entries.get(entry.frontend), entry];
      if (frontend?.kind !== 'frontend') continue;
      if (entry.kind === 'tlsHost') {
        const source = this.#route(entry.route)?.source;
        if (source !== undefined) yield { frontend, host, source };
      } else if (frontend.protocol === 'http' || this.#certificateOf(frontend, host) !== undefined)
        for (const rule of entry.rules) {
          const source = this.#route(rule.route)?.source;
          if (source !== undefined) yield { frontend, host, rule, source };
        }
    }
  }

  /** The request may come from another state. */
  of({ frontend: { gateway, port, protocol }, host, rule: wanted }: Omit<RouteRequest, 'source'>): RequestOutcome {
    const key = frontendKey(gateway, port);
    const frontend = this.#entries.get(key);
    if (frontend?.kind !== 'frontend' || frontend.protocol !== protocol)
      return failed(protocol === 'tls' ? 'https' : 'host', `port ${port} no longer serves the host`);
    const stream = protocol === 'tls' ? this.#route(this.#lookUp<ProxyTlsHost>('tls', key, host)?.route) : undefined;
    if (stream !== undefined) return this.#through(frontend, stream);
    const rules = this.#lookUp<ProxyHost>('host', key, host)?.rules ?? [];
    const sample = wanted && this.#sampleOf(wanted.path);
    const rule = wanted === undefined ? rules[0] : rules.find((each) => this.#receives(each, wanted, sample));
    const route = this.#route(rule?.route);
    if (route === undefined) return failed('host', `no rule matches its ${rules.length === 0 ? 'host' : 'path'}`);
    const certificate = this.#certificateOf(frontend, host);
    if (protocol === 'tls' && certificate === undefined && !this.#ordered.has(host))
      return { ...failed('https', 'the host has no certificate'), source: route.source };
    const securePort = protocol === 'http' ? redirectedPort(frontend, route) : undefined;
    if (securePort !== undefined) {
      const secure = { ...frontend, port: securePort, protocol: 'tls' } as const;
      return { source: route.source, ...this.of({ frontend: secure, host, ...(wanted && { rule: wanted }) }) };
    }
    return { ...this.#through(frontend, route), rule, certificateProblem: this.#rejection(certificate, host) };
  }

  /** What the status of a route would say about this backend. */
  backendProblems(service: ServicePortReference): readonly RouteProblem[] {
    const source = { kind: '', namespace: service.namespace, name: '' };
    return this.#problems.ofBackends({
      kind: 'route',
      source,
      action: { type: 'forward', targets: [{ weight: 1, service }] },
    });
  }

  #through(frontend: ProxyFrontend, route: ProxyRoute): RequestOutcome {
    const { action, source } = route;
    const targets = action.type === 'forward' ? action.targets.filter(({ weight }) => weight > 0) : [];
    const outcome = { source, targets, filters: route.filters, protections: protectionsOf(frontend, route) };
    const isInvalid =
      action.type === 'forward' &&
      (targets.length === 0 || targets.some(({ external, service }) => (external ?? service) === undefined));
    const status = action.type === 'respond' ? action.status : isInvalid ? 500 : 200;
    if (status >= 500)
      return { ...outcome, failure: { stage: 'refused', message: `the proxy responds with ${status}` } };
    if (!this.#hasProxy)
      return { ...outcome, failure: { stage: 'backend', message: 'no ready node runs the ingress proxy' } };
    const { emptyService, message } =
      this.#problems.ofBackends(route).find(({ isUncertain }) => isUncertain !== true) ?? {};
    return message === undefined
      ? outcome
      : { ...outcome, failure: { stage: 'backend', message, ...(emptyService && { emptyService }) } };
  }

  #rejection(certificate: string | undefined, host: HostPattern): string | undefined {
    const secret = certificate?.slice(certificatePrefix.length);
    if (secret === undefined || !this.#options.isKnownSecret(secret)) return undefined;
    const text = certificateProblems(this.#view, secret, [host], this.#options.nowMs).rejected;
    return text && `Secret ${secret} ${text}`;
  }

  #route(key: string | undefined): ProxyRoute | undefined {
    const entry = key === undefined ? undefined : this.#entries.get(key);
    return entry?.kind === 'route' ? entry : undefined;
  }

  #certificateOf(
    { defaultCertificate, gateway, port, protocol }: ProxyFrontend,
    host: HostPattern,
  ): string | undefined {
    if (protocol === 'http') return undefined;
    const entry = this.#lookUp<ProxyTlsHost>('tls', frontendKey(gateway, port), host);
    return entry === undefined ? defaultCertificate : entry.certificate;
  }

  #lookUp<T extends ProxyHost | ProxyTlsHost>(
    prefix: 'host' | 'tls',
    frontend: string,
    host: HostPattern,
  ): T | undefined {
    return coveringPatterns(host)
      .flatMap((pattern) => (this.#entries.get(`${prefix} ${frontend} ${pattern}`) as T | undefined) ?? [])
      .find((entry) => !('singleLabel' in entry) || [host, ingressWildcardOf(host)].includes(entry.host));
  }

  /** Undefined for a regular expression that matches none of the paths that are tried. */
  #sampleOf(path: PathMatch): string | undefined {
    if (path.type === 'exact') return path.value;
    const start = (path.type === 'prefix' ? path.value : literalStart(path.value)).replace(/\/$/, '');
    return [`${start}/${otherSegment}`, `${start}/1`, start].find((sample) => this.#matches(path, sample));
  }

  #receives(
    { headers = [], method, path, query = [] }: ProxyRule,
    wanted: ProxyRule,
    sample: string | undefined,
  ): boolean {
    const isMet =
      (method ?? wanted.method) === wanted.method &&
      headers.every((match) => wanted.headers?.some((each) => deepEqual(each, match))) &&
      query.every((match) => wanted.query?.some((each) => deepEqual(each, match)));
    if (!isMet || sample !== undefined) return isMet && this.#matches(path, sample ?? '');
    return deepEqual(path, wanted.path) || this.#matches(path, `${literalStart(wanted.path.value)}${otherSegment}`);
  }

  #matches({ ignoreCase, type, value }: PathMatch, sample: string): boolean {
    if (type === 'exact') return value === sample;
    if (type === 'prefix') return `${sample}/`.startsWith(`${value.replace(/\/$/, '')}/`);
    const text = `${ignoreCase === true ? '(?i)' : ''}^(?:${value})$`;
    const pattern = linearPattern(text);
    return !('error' in pattern) && pattern.test(sample);
  }
}

/** The port to which a route sends the clients of plain HTTP, if it keeps their host and path. */
function redirectedPort({ trustedProxies = [] }: ProxyFrontend, route: ProxyRoute): number | undefined {
  const { action } = route;
  if (action.type === 'redirect' && action.scheme === 'https' && (action.host ?? action.path) === undefined)
    return action.port ?? 443;
  // A trusted proxy may have ended TLS.
  const filter = trustedProxies.length > 0 ? undefined : route.filters?.find((each) => each.type === 'redirectScheme');
  return filter?.scheme === 'https' ? (filter.port ?? 443) : undefined;
}

function protectionsOf({ allowSources }: ProxyFrontend, route: ProxyRoute): readonly RouteProtection[] {
  const filters = route.filters ?? [];
  const lists = [allowSources, ...filters.map((filter) => (filter.type === 'sources' ? filter.allow : undefined))];
  return [
    ...(filters.some(({ type }) => type === 'basicAuth' || type === 'forwardAuth')
      ? (['authentication'] as const)
      : []),
    ...(lists.some((list) => list?.includes('0.0.0.0/0') === false) ? (['allow-list'] as const) : []),
  ];
}
