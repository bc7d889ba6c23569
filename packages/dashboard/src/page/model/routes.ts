import { formatDuration, type Ingress, type IngressBackend, type Service, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import {
  degradedCondition,
  type Gateway,
  type GatewayRoute,
  ingressStatusOf,
  isProblemCondition,
  type RouteCertificate,
} from '@berth/api/ingress';
import type { Condition } from './health.ts';

export interface RouteBackend {
  /** The host and path, or the match, whose requests it gets. */
  readonly match: string;
  /** The hosts with their paths, such as `shop.example.com/api`. The host `*` stands for all hosts. */
  readonly locations: readonly string[];
  readonly namespace: string;
  readonly service: string;
  /** `web:8080`, with the namespace if it is another one, and with the weight if there are several. */
  readonly text: string;
}

/** An Ingress, HTTPRoute, GRPCRoute or TLSRoute. */
export interface NetworkRoute extends Condition {
  readonly kind: string;
  readonly kindId: string;
  readonly namespace: string;
  readonly name: string;
  readonly hosts: readonly string[];
  readonly backends: readonly RouteBackend[];
  readonly problems: readonly string[];
  /** The Secrets with its certificates, as `namespace/name`. Undefined if the user cannot see its Gateway. */
  readonly secrets: readonly string[] | undefined;
}

const ingressStates: Readonly<Record<string, Condition>> = {
  Served: { health: 'good', label: 'Served' },
  ServedWithErrors: { health: 'bad', label: 'Served with errors' },
  Pending: { health: 'waiting', label: 'Pending' },
  NotServed: { health: 'bad', label: 'Not served' },
};
const withProblems: Condition = { health: 'waiting', label: 'Served with problems' };

export function ingressRoute(ingress: Stored<Ingress>): NetworkRoute {
  const { metadata, spec, status } = ingress;
  const { name, namespace = '' } = metadata;
  const { problems, state } = ingressStatusOf(ingress);
  const backendOf = (match: string, { service }: IngressBackend = {}): readonly RouteBackend[] =>
    service === undefined
      ? []
      : [
          {
            match,
            locations: match.includes('/') ? [match] : [],
            namespace,
            service: service.name,
            text: `${service.name}:${service.port?.number ?? service.port?.name}`,
          },
        ];
  const hasAddress = (status?.loadBalancer?.ingress?.length ?? 0) > 0;
  const foreign: Condition = { health: 'unknown', label: hasAddress ? 'Other controller' : 'No controller' };
  const own = Object.hasOwn(ingressStates, state) ? ingressStates[state] : undefined;
  const rules = spec?.rules ?? [];
  return {
    ...(state === 'Served' && problems.length > 0 ? withProblems : (own ?? foreign)),
    ...{ kind: 'Ingress', kindId: 'ingresses.networking.k8s.io', namespace, name, problems },
    hosts: [...new Set(rules.flatMap(({ host }) => host || []))],
    backends: [
      ...rules.flatMap(
        ({ host, http }) =>
          http?.paths.flatMap(({ backend, path = '/' }) => backendOf(`${host || '*'}${path}`, backend)) ?? [],
      ),
      ...backendOf('all other requests', spec?.defaultBackend),
    ],
    secrets: [...new Set(spec?.tls?.flatMap(({ secretName }) => (secretName ? `${namespace}/${secretName}` : [])))],
  };
}

export function gatewayRoute(
  { id: kindId, kind }: { readonly id: string; readonly kind: string },
  route: Stored<GatewayRoute>,
  gateways: readonly Gateway[],
): NetworkRoute {
  const { name, namespace = '' } = route.metadata;
  const { hostnames: hosts = [], rules = [] } = route.spec ?? {};
  const conditions = route.status?.parents?.flatMap((parent) => parent.conditions ?? []) ?? [];
  const problems = conditions
    .filter((each) => isProblemCondition(each) || each.type === degradedCondition)
    .map(({ message, reason }) => message || reason);
  const isAccepted = conditions.some(({ status, type }) => type === 'Accepted' && status === 'True');
  // A route's own status does not say whether its Gateway listens, so it is not called served.
  const accepted: Condition =
    problems.length > 0
      ? { health: 'waiting', label: 'Accepted with problems' }
      : { health: 'good', label: 'Accepted' };
  const rejected: Condition =
    conditions.length === 0 ? { health: 'waiting', label: 'Pending' } : { health: 'bad', label: 'Not accepted' };
  const backends = rules.flatMap(({ backendRefs = [], matches = [] }) => {
    const total = backendRefs.reduce((sum, { weight = 1 }) => sum + weight, 0);
    const match = matches.map(({ headers = [], path }) =>
      [path?.value ?? '/', ...headers.map((each) => `${each.name}: ${each.value}`)].join(', '),
    );
    const paths = matches.length === 0 ? ['/'] : matches.map(({ path }) => path?.value ?? '/');
    const locations = hosts.flatMap((host) => (kind === 'HTTPRoute' ? paths.map((path) => host + path) : host));
    return backendRefs.map(({ name: service, namespace: own = namespace, port, weight = 1 }) => {
      const share = backendRefs.length > 1 && total > 0 ? ` (${Math.round((100 * weight) / total)}%)` : '';
      const text = `${own === namespace ? '' : `${own}/`}${service}${port === undefined ? '' : `:${port}`}${share}`;
      return { match: match.join(' or ') || 'all requests', locations, namespace: own, service, text };
    });
  });
  return {
    ...(isAccepted ? accepted : rejected),
    ...{ kind, kindId, namespace, name, hosts, backends },
    problems: [...new Set(problems)],
    secrets: listenerSecrets(route, gateways),
  };
}

/** The first certificate of each listener that the route attaches to. */
function listenerSecrets({ metadata, spec }: GatewayRoute, gateways: readonly Gateway[]): NetworkRoute['secrets'] {
  const { hostnames = [], parentRefs = [] } = spec ?? {};
  const covers = (pattern: string, host: string): boolean =>
    pattern === host || (pattern.startsWith('*.') && host.endsWith(pattern.slice(1)));
  const secrets = new Set<string>();
  for (const { kind = 'Gateway', name, namespace = metadata.namespace, port, sectionName } of parentRefs) {
    const gateway = gateways.find((each) => each.metadata.name === name && each.metadata.namespace === namespace);
    if (kind !== 'Gateway' || gateway === undefined) return undefined;
    for (const { hostname, tls, ...listener } of gateway.spec.listeners) {
      const [reference] = tls?.certificateRefs ?? [];
      const isNamed = listener.name === (sectionName ?? listener.name) && listener.port === (port ?? listener.port);
      const hasHost =
        hostname === undefined ||
        hostnames.length === 0 ||
        hostnames.some((host) => covers(hostname, host) || covers(host, hostname));
      if (reference !== undefined && isNamed && hasHost)
        secrets.add(`${reference.namespace ?? namespace}/${reference.name}`);
    }
  }
  return [...secrets];
}

const dayMs = 86_400_000;

/** Automatic renewal begins 30 days before a certificate of 90 days expires, so 14 days indicate a fault. */
export function certificateCondition(certificate: RouteCertificate | undefined, nowMs: number): Condition {
  if (certificate === undefined) return { health: 'bad', label: 'Missing or invalid' };
  const leftMs = (parseTime(certificate.notAfter) ?? 0) - nowMs;
  if (leftMs <= 0) return { health: 'bad', label: `Expired ${formatDuration(-leftMs)} ago` };
  const health = leftMs < 3 * dayMs ? 'bad' : leftMs < 14 * dayMs ? 'waiting' : 'good';
  return { health, label: `Expires in ${formatDuration(leftMs)}` };
}

/** The addresses of a Service of the type LoadBalancer, or why it has none that works. */
export function loadBalancerState({
  status,
}: Service): Condition & { readonly addresses: readonly string[]; readonly message: string } {
  const addresses = status?.loadBalancer?.ingress?.flatMap(({ hostname, ip }) => ip ?? hostname ?? []) ?? [];
  const error = status?.conditions?.find(
    ({ status: is, type }) => type.startsWith('LoadBalancer') && type.endsWith('Error') && is === 'True',
  );
  if (error !== undefined) return { health: 'bad', label: error.reason, addresses, message: error.message };
  return {
    ...(addresses.length > 0 ? { health: 'good', label: 'Assigned' } : { health: 'waiting', label: 'Pending' }),
    addresses,
    message: '',
  };
}
