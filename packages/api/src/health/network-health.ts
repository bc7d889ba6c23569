import type { Entrance } from '../berth/v1/entrance.ts';
import type { Service } from '../core/v1/service.ts';
import { type Gateway, type GatewayRoute, gatewayGroup } from '../gateway/gateway-objects.ts';
import type { RouteTraffic } from '../ingress/proxy-section.ts';
import { ingressStatusOf, isProblemCondition } from '../ingress/route-status.ts';
import type { ApiObject } from '../kind/api-object.ts';
import type { Kind } from '../kind/kind.ts';
import type { Condition } from '../meta/v1/condition.ts';
import { gatewayOfService } from '../network/balancer-owner.ts';
import { policyExcesses } from '../network-policy/policy-budget.ts';
import type { RouteFailures } from '../requests/node-requests.ts';
import * as resources from '../resources.ts';
import { sumOfRequests } from '../rollout/step-traffic.ts';
import { type HealthProblem, healthProblem, type ListObjects, type ProblemSubject } from './health-problem.ts';
import { isPodReady } from './pod-health.ts';
import { siteVerdict } from './site-health.ts';
import { guestsMax, lostHosts } from './wildcard-health.ts';

/** These kinds have no entry in `resources`. The result has only what is needed to list their objects. */
function gatewayKind<T extends ApiObject>(kind: string): Kind<T> {
  const [group, plural, version] = [gatewayGroup, `${kind.toLowerCase()}s`, 'v1'];
  return {
    kind,
    group,
    plural,
    version,
    apiVersion: `${group}/${version}`,
    resource: `${plural}.${group}`,
    namespaced: true,
  } as Kind<T>;
}

const listenerKinds = ['Gateway', 'ListenerSet'].map(gatewayKind<Gateway>);
const routeKinds = ['HTTPRoute', 'GRPCRoute', 'TLSRoute'].map(gatewayKind<GatewayRoute>);
const balancerConditions: ReadonlySet<string> = new Set([
  'LoadBalancerPoolError',
  'LoadBalancerPortsError',
  'LoadBalancerWarning',
]);
/** The object's status has the others. */
const messagesMax = 3;

export const networkHealthKinds: readonly Kind[] = [
  resources.entrances,
  resources.ingresses,
  resources.networkPolicies,
  resources.services,
  ...listenerKinds,
  ...routeKinds,
];

/** The problems that controllers have recorded on routes and load balancers, and the policies that are over the limit. */
export function networkProblems(list: ListObjects): readonly HealthProblem[] {
  const gateways = listenerKinds.flatMap((kind) => list(kind));
  return [
    ...list(resources.entrances).flatMap(entranceProblems),
    ...list(resources.ingresses).flatMap(ingressProblems),
    ...foreignWildcardProblems(list),
    ...[...lostHosts(list, gateways)].map(([ingress, text]) =>
      healthProblem('RouteDegraded', subjectOf(ingress), text),
    ),
    ...gateways.flatMap(gatewayProblems),
    ...routeKinds.flatMap((kind) => list(kind).flatMap(routeProblems)),
    ...list(resources.services).flatMap(balancerProblems),
    ...[...policyExcesses(list(resources.networkPolicies))].map(([policy, excess]) =>
      healthProblem('PolicyOverLimit', subjectOf(policy), `the policy allows nothing: ${excess}`),
    ),
  ];
}

const failedRequestsMin = 5;
const failedShareMin = 0.01;

/**
 * The routes whose requests fail although the pods are ready. Other pods have their own problems, and a pod that was
 * replaced no longer counts. The counters of the last seconds show a busy site's errors first, and the request logs add
 * quiet sites and single paths. `list` also decides which traffic a user sees.
 */
export function trafficProblems(
  list: ListObjects,
  traffic: readonly RouteTraffic[],
  failures: readonly RouteFailures[],
  nowMs: number,
): readonly HealthProblem[] {
  if (failures.length === 0 && !traffic.some(({ errors }) => errors > 0)) return [];
  const reports = Map.groupBy(failures, ({ source }) => `${source.kind} ${source.namespace}/${source.name}`);
  const releases = Map.groupBy(list(resources.stackReleases), ({ metadata }) => metadata.namespace);
  const keyOf = ({ metadata }: ApiObject) => `${metadata.namespace}/${metadata.name}`;
  const ready = new Set(
    list(resources.pods)
      .filter((pod) => isPodReady(pod) && pod.metadata.deletionTimestamp === undefined)
      .map(keyOf),
  );
  const byRoute = Map.groupBy(
    traffic.filter(({ pod, serviceNamespace }) => ready.has(`${serviceNamespace}/${pod}`)),
    ({ kind, namespace, route }) => `${kind} ${namespace}/${route}`,
  );
  return [...list(resources.ingresses), ...routeKinds.flatMap((kind) => list(kind))].flatMap((route) => {
    const byService = Map.groupBy(byRoute.get(`${route.kind} ${keyOf(route)}`) ?? [], ({ service }) => service);
    const messages = [...byService].flatMap(([service, rows]) => {
      const { errors, requests } = sumOfRequests(rows);
      if (errors < failedRequestsMin || errors < requests * failedShareMin) return [];
      return `ready pods of Service ${service} failed ${Math.round(errors)} of ${Math.round(requests)} requests in the last 30 s`;
    });
    const own = reports.get(`${route.kind} ${keyOf(route)}`) ?? [];
    if (messages.length + own.length === 0) return [];
    const { failure, isExplained, pathsText } = siteVerdict(
      route,
      own,
      releases.get(route.metadata.namespace) ?? [],
      nowMs,
    );
    const message = failure?.message ?? summaryOf(messages);
    if (isExplained || message === '') return [];
    return healthProblem('RequestsFailing', subjectOf(route), message + pathsText, failure?.since);
  });
}

function subjectOf({ kind, metadata: { name = '', namespace = '' } }: ApiObject): ProblemSubject {
  return { kind, namespace, name };
}

function summaryOf(messages: readonly string[]): string {
  return [...new Set(messages)].slice(0, messagesMax).join('; ');
}

function entranceProblems({ kind, metadata: { name = '' }, status }: Entrance): readonly HealthProblem[] {
  return (status?.conditions ?? [])
    .filter(({ reason }) => reason === 'InvalidSettings' || reason === 'Degraded')
    .map(({ lastTransitionTime, message }) =>
      healthProblem('RouteDegraded', { kind, name }, message, lastTransitionTime),
    );
}

function ingressProblems(ingress: ApiObject): readonly HealthProblem[] {
  const { problems, state } = ingressStatusOf(ingress);
  if (state === 'Served' || problems.length === 0) return [];
  const code = state === 'ServedWithErrors' ? 'RouteDegraded' : 'RouteNotServed';
  return [healthProblem(code, subjectOf(ingress), summaryOf(problems))];
}

/**
 * Earlier releases served these hosts with the wildcard certificate of another namespace. The status of an Ingress must
 * not depend on other namespaces, so only a user who may list them sees this problem.
 */
function foreignWildcardProblems(list: ListObjects): readonly HealthProblem[] {
  if (list(resources.entrances).some(({ spec }) => spec?.defaultCertificate ?? spec?.https?.acme)) return [];
  const served = list(resources.ingresses).filter((each) => ingressStatusOf(each).state === 'Served');
  /** By host or wildcard: the namespaces that may use a certificate for it. */
  const users = new Map<string, Set<string | undefined>>();
  for (const { metadata, spec } of list(resources.ingresses).filter((each) => ingressStatusOf(each).state)) {
    const guests = metadata.namespace === 'kube-system' ? '*' : (metadata.annotations?.['berth.dev/share-hosts'] ?? '');
    const names = [metadata.namespace, ...guests.split(',', guestsMax).map((name) => name.trim())];
    const entries = (spec?.tls ?? []).filter(({ secretName }) => secretName);
    const hosts = entries.flatMap(({ hosts: own = [] }) => own);
    if (entries.some(({ hosts: own = [] }) => own.length === 0))
      hosts.push(...(spec?.rules?.map(({ host }) => host || '*') ?? ['*']));
    for (const host of hosts) {
      const own = users.get(host) ?? new Set();
      for (const name of names) own.add(name);
      users.set(host, own);
    }
  }
  return served.flatMap((ingress) => {
    const { host } =
      ingress.spec?.rules?.find(({ host: name = '*' }) => {
        const covering = [name, name.replace(/^[^.]+/, '*'), '*'].flatMap((each) => users.get(each) ?? []);
        return (
          covering.length > 0 && !covering.some((names) => names.has(ingress.metadata.namespace) || names.has('*'))
        );
      }) ?? {};
    const message = `host ${host} has no HTTPS, because only a wildcard certificate of another namespace covers it; give it a certificate, share the wildcard with berth.dev/share-hosts, or set defaultCertificate in the Entrance`;
    return host === undefined ? [] : healthProblem('RouteDegraded', subjectOf(ingress), message);
  });
}

function conditionProblems(
  object: ApiObject,
  conditions: readonly Condition[],
  servedType: string,
): readonly HealthProblem[] {
  const failing = conditions.filter(isProblemCondition);
  if (failing.length === 0) return [];
  const isServed = conditions.some(({ status, type }) => type === servedType && status === 'True');
  const message = summaryOf(failing.map((each) => each.message || each.reason));
  return [
    healthProblem(
      isServed ? 'RouteDegraded' : 'RouteNotServed',
      subjectOf(object),
      message,
      failing[0]?.lastTransitionTime,
    ),
  ];
}

function gatewayProblems(gateway: Gateway): readonly HealthProblem[] {
  const { conditions = [], listeners = [] } = gateway.status ?? {};
  const ofListeners = listeners.flatMap(({ conditions: own = [], name }) =>
    own.map((each) => ({ ...each, message: `listener ${name}: ${each.message}` })),
  );
  return conditionProblems(gateway, [...conditions, ...ofListeners], 'Programmed');
}

function routeProblems(route: GatewayRoute): readonly HealthProblem[] {
  const conditions = route.status?.parents?.flatMap((parent) => parent.conditions ?? []) ?? [];
  return conditionProblems(route, conditions, 'Accepted');
}

function balancerProblems(service: Service): readonly HealthProblem[] {
  const [namespace = '', name] = gatewayOfService(service)?.split('/') ?? [];
  const subject = name === undefined ? subjectOf(service) : { kind: 'Gateway', namespace, name };
  return (service.status?.conditions ?? [])
    .filter(({ status, type }) => status === 'True' && balancerConditions.has(type))
    .map(({ lastTransitionTime, message }) =>
      healthProblem('LoadBalancerCondition', subject, message, lastTransitionTime),
    );
}
