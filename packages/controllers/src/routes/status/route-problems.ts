import { type Node, resources, type ServicePortReference } from '@berth/api';
import { type ExpiringCertificate, expiryMessage } from '@berth/api/health';
import { proxiesWithoutHolding, proxyNodes, servingProxyOf } from '@berth/api/ingress';
import { externalFailure, tlsFailure } from '@berth/proxy';
import type { View } from '../../controller.ts';
import type { ProxyAddresses } from '../../proxy/proxy-addresses.ts';
import { oncePerVersion } from '../../watch-filters.ts';
import { expiringCertificate } from '../certificates/certificate-expiry.ts';
import { certificateProblems } from '../certificates/certificate-problems.ts';
import { ProxyAccess } from '../inputs/proxy-access.ts';
import { certificatePrefix, type RouteProblem } from '../inputs/route-inputs.ts';
import { compileRoutes } from '../table/route-compiler.ts';
import { backendProblem } from './backend-problems.ts';
import { entryKeysOf, type RouteNeeds, servicesOf } from './route-needs.ts';

export const endpointsPrefix = '+endpoints/';

/** Finds why clients do not get through compiled objects, in one state of the cluster and at one time. */
export class RouteProblems {
  /** Changes with the inputs that concern all objects. */
  readonly identity: string;
  readonly #view: Pick<View, 'of'>;
  readonly #entries: ReturnType<typeof compileRoutes>['entries'];
  readonly #nowMs: number;
  readonly #access: ProxyAccess;
  readonly #faults: ReadonlyMap<string, string>;
  readonly #isStale: boolean;
  readonly #backends = new Map<string, readonly RouteProblem[]>();
  #ordered: ReadonlySet<string> | undefined;

  constructor(view: Pick<View, 'of'>, nowMs: number) {
    const { faults, holds, isStale } = proxySummary(view.of(resources.nodes).list());
    this.#view = view;
    this.#entries = compileRoutes(view).entries;
    this.#nowMs = nowMs;
    this.#access = new ProxyAccess(view);
    this.#faults = faults;
    this.#isStale = isStale;
    this.identity = `${holds} ${this.#isStale} ${this.#access.identity}`;
  }

  /** The certain problems come first. */
  of(needs: RouteNeeds, reach: ProxyAddresses): readonly RouteProblem[] {
    // A route whose paths all belong to other objects is not in the table.
    const services = needs.routes.flatMap(([key, route]) => (this.#entries.has(key) ? servicesOf(route) : []));
    const problems = [
      ...this.#ofProxies(needs, reach),
      ...this.#ofCertificates(needs),
      ...services.flatMap((service) => this.#ofBackend(service)),
    ];
    const distinct = [...new Map(problems.map((problem) => [problem.message, problem])).values()];
    return distinct.sort((left, right) => Number(left.isUncertain === true) - Number(right.isUncertain === true));
  }

  /** Of the certificates that expire soon and that nothing renews, the first. Clients still get through until then. */
  expiring(needs: RouteNeeds): ExpiringCertificate | undefined {
    const found = [...new Set(needs.certificates.map(([, key]) => key))].flatMap((key): ExpiringCertificate[] => {
      const secretKey = key.slice(certificatePrefix.length);
      const own = expiringCertificate(this.#view, secretKey, this.#nowMs, () => this.#isOrdered(secretKey));
      const isShared = !secretKey.startsWith(`${needs.namespace}/`);
      return own ? [{ title: secretText(needs, key), ...own, ...(isShared && { origin: 'shared' }) }] : [];
    });
    return found.sort((left, right) => (left.notAfter < right.notAfter ? -1 : 1))[0];
  }

  /** For a listener, whose conditions have no other place for it. */
  ofExpiry(needs: RouteNeeds): readonly RouteProblem[] {
    const found = this.expiring(needs);
    return found ? [{ reason: 'CertificateExpiring', message: expiryMessage(found, this.#nowMs) }] : [];
  }

  #isOrdered(secretKey: string): boolean {
    this.#ordered ??= new Set(
      compileRoutes(this.#view).requests.map(({ about, secretName }) => `${about.metadata.namespace}/${secretName}`),
    );
    return this.#ordered.has(secretKey);
  }

  ofBackends(route: RouteNeeds['routes'][number][1]): readonly RouteProblem[] {
    return servicesOf(route).flatMap((service) => this.#ofBackend(service));
  }

  *#ofProxies(needs: RouteNeeds, { lostPorts, problem }: ProxyAddresses): Iterable<RouteProblem> {
    const isSpared = lostPorts !== undefined && !needs.ports.some((port) => lostPorts.includes(port));
    if (problem !== undefined)
      yield { reason: 'ProxyUnavailable', message: problem, ...(isSpared && { isUncertain: true }) };
    // The cause can name the objects of other namespaces.
    if (this.#isStale)
      yield {
        reason: 'ProxyFault',
        message:
          'a proxy cannot apply changes and serves earlier routes; the annotation berth.dev/ingress-proxy of its Node has the cause',
      };
    for (const key of entryKeysOf(needs)) {
      const [entry, fault] = [this.#entries.get(key), this.#faults.get(key)];
      if (entry === undefined) continue;
      const subject =
        entry.kind === 'certificate' ? secretText(needs, key) : `a ${entry.kind === 'route' ? 'rule' : 'port'}`;
      if (fault === tlsFailure || fault === externalFailure) yield { reason: 'ProxyFault', message: fault };
      else if (fault !== undefined) yield { reason: 'ProxyFault', message: `a proxy rejects ${subject}: ${fault}` };
    }
  }

  *#ofCertificates(needs: RouteNeeds): Iterable<RouteProblem> {
    for (const [key, uses] of Map.groupBy(needs.certificates, ([, each]) => each)) {
      const hosts = uses.map(([host]) => host);
      const { held, rejected } = certificateProblems(
        this.#view,
        key.slice(certificatePrefix.length),
        hosts,
        this.#nowMs,
      );
      for (const text of [held, rejected].filter((each) => each !== undefined))
        yield { reason: 'InvalidCertificate', message: `${secretText(needs, key)} ${text}` };
    }
  }

  #ofBackend(service: ServicePortReference): readonly RouteProblem[] {
    const name = `${service.namespace}/${service.name}`;
    const key = `${endpointsPrefix}${name}:${service.port}`;
    const known = this.#backends.get(key);
    if (known !== undefined) return known;
    const [own, fault] = [backendProblem(this.#view, this.#access, service), this.#faults.get(key)];
    const problems: RouteProblem[] = own === undefined ? [] : [{ ...own, message: `Service ${name} ${own.message}` }];
    if (fault !== undefined && problems.every(({ isUncertain }) => isUncertain))
      problems.push({
        reason: 'ProxyFault',
        message: `Service ${name}, port ${service.port}: ${fault}; check that the pods listen on its targetPort`,
      });
    this.#backends.set(key, problems);
    return problems;
  }
}

/** Readers of one namespace must not learn the names of another. */
function secretText({ namespace }: RouteNeeds, key: string): string {
  const secretKey = key.slice(certificatePrefix.length);
  return secretKey.startsWith(`${namespace}/`) ? `Secret ${secretKey}` : 'the shared TLS Secret';
}

const proxySummary = oncePerVersion((all: readonly Node[]) => {
  const nodes = proxyNodes(all);
  const proxies = nodes.flatMap((node) => servingProxyOf(node) ?? []);
  return {
    faults: new Map(proxies.flatMap(({ faults = {} }) => Object.entries(faults))),
    isStale: proxies.some(({ stale }) => stale !== undefined),
    holds: proxiesWithoutHolding(all).length === 0,
  };
});
