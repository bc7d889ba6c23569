import { type Condition, sameValue } from '@berth/api';
import {
  degradedCondition,
  type GatewayParentStatus,
  type GatewayReference,
  gatewayGroup,
  gatewayResources,
  isProblemCondition,
} from '@berth/api/ingress';
import { findCondition } from '../../conditions.ts';
import type { AnyObject, Resource, Write } from '../../controller.ts';
import type { ProxyAddresses } from '../../proxy/proxy-addresses.ts';
import {
  type CompiledGateway,
  classRejection,
  type Listener,
  type ListenerOwner,
  ownGatewayClasses,
} from '../gateway/gateway-listeners.ts';
import type { CompiledRoute, RouteParent } from '../gateway/gateway-routes.ts';
import { controllerName, type Fault, namespaceOf, type RouteProblem, type RouteView } from '../inputs/route-inputs.ts';
import type { Compilation } from '../table/route-compiler.ts';
import { listenerNeeds, listenersOf, parentNeeds } from './route-needs.ts';
import type { RouteProblems } from './route-problems.ts';

/** Sorted, as Gateway API requires. */
const supportedFeatures = [
  'BackendTLSPolicy',
  'GRPCRoute',
  'GRPCRouteNamedRouteRule',
  'Gateway',
  'GatewayAddressEmpty',
  'GatewayHTTPListenerIsolation',
  'GatewayHTTPSListenerDetectMisdirectedRequests',
  'GatewayPort8080',
  'HTTPRoute',
  'HTTPRoute303RedirectStatusCode',
  'HTTPRoute307RedirectStatusCode',
  'HTTPRoute308RedirectStatusCode',
  'HTTPRouteBackendProtocolH2C',
  'HTTPRouteBackendProtocolWebSocket',
  'HTTPRouteBackendRequestHeaderModification',
  'HTTPRouteBackendTimeout',
  'HTTPRouteCORS',
  'HTTPRouteDestinationPortMatching',
  'HTTPRouteHostRewrite',
  'HTTPRouteMethodMatching',
  'HTTPRouteNamedRouteRule',
  'HTTPRouteParentRefPort',
  'HTTPRoutePathRedirect',
  'HTTPRoutePathRewrite',
  'HTTPRoutePortRedirect',
  'HTTPRouteQueryParamMatching',
  'HTTPRouteRequestTimeout',
  'HTTPRouteResponseHeaderModification',
  'HTTPRouteSchemeRedirect',
  'ListenerSet',
  'ReferenceGrant',
  'TLSRoute',
  'TLSRouteModeMixed',
  'TLSRouteModeTerminate',
].map((name) => ({ name }));

/** The limits of the status schemas. */
const addressesMax = 16;
const ancestorsMax = 16;
const messageLengthMax = 4_096;

/** Where the proxies of a Gateway or of the Ingresses can be reached. Empty until a proxy listens. */
export type ProxyReach = ProxyAddresses;

export interface StatusContext {
  readonly view: RouteView;
  readonly compilation: Compilation;
  readonly problems: RouteProblems;
  /** RFC 3339. */
  readonly at: string;
  reachOf(gateway: string | undefined): ProxyReach;
}

type Verdict = Pick<Condition, 'type' | 'status' | 'reason' | 'message'>;

/** A condition that holds unless there is a fault. */
function unless(type: string, fault: Fault | undefined): Verdict {
  return fault === undefined
    ? { type, status: 'True', reason: type, message: '' }
    : { type, status: 'False', ...fault };
}

/** No condition without a problem. */
function degraded(problems: readonly RouteProblem[]): readonly Verdict[] {
  const first = problems.find(({ isUncertain }) => !isUncertain) ?? problems[0];
  if (first === undefined) return [];
  const message = problems.map((problem) => problem.message).join('; ');
  return [{ type: degradedCondition, status: first.isUncertain ? 'Unknown' : 'True', reason: first.reason, message }];
}

function dated(
  at: string,
  { metadata }: AnyObject,
  before: readonly Condition[] | undefined,
  verdicts: readonly Verdict[],
): readonly Condition[] {
  return verdicts.map(({ message, reason, status, type }) => {
    const old = findCondition(before, type);
    const lastTransitionTime = (old?.status === status ? old.lastTransitionTime : undefined) ?? at;
    const observedGeneration = metadata.generation ?? 1;
    return {
      type,
      status,
      reason,
      message: message.slice(0, messageLengthMax),
      observedGeneration,
      lastTransitionTime,
    };
  });
}

/** The write carries a warning for the first of the verdicts that reports a problem. */
function statusWrite(
  resource: Resource,
  about: AnyObject,
  status: object,
  verdicts: readonly Verdict[],
): readonly Write[] {
  if (sameValue((about as { readonly status?: object }).status, status)) return [];
  const { message = '', reason } = verdicts.find(isProblemCondition) ?? {};
  const event = reason !== undefined && { event: { about, type: 'Warning' as const, reason, message } };
  return [{ kind: 'updateStatus', resource, object: { ...about, ...{ status } }, ...event }];
}

/** The writes that bring the statuses of the Gateway API objects other than routes up to date. */
export function gatewayStatusWrites(context: StatusContext): readonly Write[] {
  const { at, compilation, view } = context;
  return [
    ...ownGatewayClasses(view).flatMap((object) => {
      const verdicts = [unless('Accepted', classRejection(view, object))];
      const conditions = dated(at, object, object.status?.conditions, verdicts);
      return statusWrite(gatewayResources.gatewayClasses, object, { conditions, supportedFeatures }, verdicts);
    }),
    ...compilation.gateways.flatMap((gateway) => gatewayWrites(context, gateway)),
    ...policyWrites(context),
  ];
}

function gatewayWrites(
  context: StatusContext,
  { entrance, gateway, key, listeners, sets }: CompiledGateway,
): readonly Write[] {
  const { addresses, problem } = context.reachOf(key);
  const waiting: Fault | undefined =
    addresses.length > 0
      ? undefined
      : {
          reason: problem === undefined ? 'Pending' : 'NoResources',
          message: problem ?? 'waiting for the ingress proxy',
        };
  const write = (
    resource: Resource,
    owner: ListenerOwner,
    verdicts: readonly Verdict[],
    more = {},
  ): readonly Write[] => {
    const { object } = owner;
    const conditions = dated(context.at, object, object.status?.conditions, verdicts);
    const statuses = owner.listeners.map((listener) => listenerStatus(context, key, listener, waiting));
    const all = [...verdicts, ...statuses.flatMap((status) => status.conditions)];
    return statusWrite(resource, object, { ...more, conditions, listeners: statuses }, all);
  };
  const [firstInvalid] = listenerFaults(gateway.listeners);
  const noneAccepted = listeners.every(({ rejection }) => rejection !== undefined) ? firstInvalid : undefined;
  const rejection = gateway.rejection ?? noneAccepted;
  const unserved = listeners.some(({ isServed }) => isServed) ? undefined : (rejection ?? firstInvalid);
  const programmed = unless('Programmed', unserved === undefined ? waiting : { ...unserved, reason: 'Invalid' });
  const verdicts = [
    {
      ...unless('Accepted', rejection),
      ...(rejection === undefined && (firstInvalid ?? { message: entrance.warning ?? '' })),
    },
    { ...programmed, message: programmed.message || (problem ?? '') },
  ];
  const setFaults = sets.map(
    (set) =>
      set.rejection ?? (set.listeners.some(({ isServed }) => isServed) ? undefined : listenerFaults(set.listeners)[0]),
  );
  return [
    ...write(gatewayResources.gateways, gateway, verdicts, {
      addresses: addresses.slice(0, addressesMax).map((value) => ({ type: 'IPAddress', value })),
      attachedListenerSets: setFaults.filter((fault) => fault === undefined).length,
    }),
    ...sets.flatMap((set, at) =>
      write(gatewayResources.listenerSets, set, [
        unless('Accepted', setFaults[at]),
        unless('Programmed', setFaults[at] ?? waiting),
      ]),
    ),
  ];
}

function listenerFaults(listeners: readonly Listener[]): readonly Fault[] {
  return listeners
    .filter(({ isServed }) => !isServed)
    .map(({ rejection, spec, unresolved }) => ({
      reason: 'ListenersNotValid',
      message: `listener ${spec.name}: ${(rejection ?? unresolved)?.message}`,
    }));
}

function listenerStatus(
  { at, compilation, problems, reachOf }: StatusContext,
  gateway: string,
  listener: Listener,
  waiting: Fault | undefined,
) {
  const { isServed, issuer, kinds, owner, rejection, spec, unresolved } = listener;
  const conflict = rejection?.reason.endsWith('Conflict') === true ? rejection : undefined;
  const invalid = { reason: 'Invalid', message: (rejection ?? unresolved)?.message ?? '' };
  const refusal = compilation.refusedCertificates.get(owner)?.get(listener.host);
  const message = refusal ?? unresolved?.message ?? (issuer ? `the issuer of the certificate is ${issuer}` : '');
  const verdicts = [
    unless('Accepted', rejection),
    unless('Programmed', conflict ?? (isServed ? waiting && { ...waiting, reason: 'Pending' } : invalid)),
    { ...unless('ResolvedRefs', unresolved), message },
    {
      type: 'Conflicted',
      status: conflict ? 'True' : 'False',
      ...(conflict ?? { reason: 'NoConflicts', message: '' }),
    },
    ...degraded([
      ...(refusal === undefined ? [] : [{ reason: 'InvalidCertificate', message: refusal }]),
      ...(isServed ? problems.of(listenerNeeds(gateway, listener), reachOf(gateway)) : []),
      ...(isServed ? problems.ofExpiry(listenerNeeds(gateway, listener)) : []),
    ]),
  ];
  return {
    name: spec.name,
    supportedKinds: kinds.map((kind) => ({ group: gatewayGroup, kind })),
    attachedRoutes: compilation.attachments.get(listener)?.length ?? 0,
    conditions: dated(at, owner, owner.status?.listeners?.find(({ name }) => name === spec.name)?.conditions, verdicts),
  };
}

/** Replaces the entries of the built-in controller, and keeps those of other controllers. Undefined if nothing changes. */
function ownEntries(
  at: string,
  object: AnyObject,
  field: 'parentRef' | 'ancestorRef',
  before: readonly GatewayParentStatus[] = [],
  wanted: readonly (readonly [GatewayReference, readonly Verdict[]])[] = [],
): readonly GatewayParentStatus[] | undefined {
  const own = before.filter((entry) => entry.controllerName === controllerName);
  const entries = wanted.map(([reference, verdicts]) => {
    const { conditions } = own.find((entry) => sameValue(entry[field], reference)) ?? {};
    return { [field]: reference, controllerName, conditions: dated(at, object, conditions, verdicts) };
  });
  return sameValue(own, entries) ? undefined : [...before.filter((entry) => !own.includes(entry)), ...entries];
}

function parentProblems(
  { compilation: { owners }, problems, reachOf }: StatusContext,
  compiled: CompiledRoute,
  parent: RouteParent,
): readonly RouteProblem[] {
  const unserved = listenersOf(compiled, parent)
    .filter(({ isServed }) => !isServed)
    .map(({ owner, rejection, spec, unresolved }) => {
      const isOwn = namespaceOf(owner) === namespaceOf(compiled.route);
      const cause = isOwn ? (rejection ?? unresolved)?.message : `the status of its ${owner.kind} has the cause`;
      return { reason: 'ListenerNotServed', message: `listener ${spec.name} is not served: ${cause}` };
    });
  const warnings = [...(compiled.rules?.warnings ?? [])].map(
    (message): RouteProblem => ({ reason: 'IgnoredSetting', message, isUncertain: true }),
  );
  const refusals = listenersOf(compiled, parent)
    .filter(({ rejection }) => rejection === undefined)
    .flatMap((listener) =>
      (compiled.hosts.get(listener) ?? []).flatMap(
        (host) => owners.dnsRefusal(namespaceOf(listener.owner), host) ?? [],
      ),
    );
  const unpublished = [...new Set(refusals)].map((message) => ({ reason: 'HostNotPublished', message }));
  return [
    ...unserved,
    ...unpublished,
    ...problems.of(parentNeeds(compiled, parent), reachOf(parent.gateway.key)),
    ...warnings,
  ];
}

export function routeWrites(context: StatusContext, compiled: CompiledRoute): readonly Write[] {
  const { at, compilation } = context;
  const { parents, resource, route, rules } = compiled;
  const invalid = [rules?.invalid ?? [], rules?.rejected ?? [], compilation.omissions.get(compiled) ?? []].flat();
  const message = `Dropped Rule ${invalid.join('; ')}`;
  const partly: Verdict = { type: 'PartiallyInvalid', status: 'True', reason: 'UnsupportedValue', message };
  const wanted = parents.map((parent) => {
    const { reference, rejection } = parent;
    const verdicts = [unless('Accepted', rejection), unless('ResolvedRefs', rules?.unresolved[0])];
    if (rejection === undefined)
      verdicts.push(...(invalid.length > 0 ? [partly] : []), ...degraded(parentProblems(context, compiled, parent)));
    return [reference, verdicts] as const;
  });
  const entries = ownEntries(at, route, 'parentRef', route.status?.parents, wanted);
  const verdicts = wanted.flatMap(([, each]) => each);
  return entries === undefined ? [] : statusWrite(resource, route, { parents: entries }, verdicts);
}

/** The ancestors of a policy are the Gateways whose routes lead to its Services. */
function policyWrites({ at, compilation: { policies, routes } }: StatusContext): readonly Write[] {
  if (policies.length === 0) return [];
  const users = Map.groupBy(
    routes.flatMap(({ parents, rules }) => [...(rules?.policies ?? [])].map((policy) => ({ policy, parents }))),
    ({ policy }) => policy,
  );
  return policies.flatMap((compiled) => {
    const { policy, rejection, unresolved } = compiled;
    const gateways = (users.get(compiled) ?? [])
      .flatMap(({ parents }) => parents.filter((parent) => parent.rejection === undefined))
      .map(({ gateway }) => gateway.gateway.object);
    const verdicts = [unless('Accepted', rejection), unless('ResolvedRefs', unresolved)];
    const wanted = [...new Set(gateways)].slice(0, ancestorsMax).map((gateway) => {
      const reference = {
        group: gatewayGroup,
        kind: 'Gateway',
        namespace: namespaceOf(gateway),
        name: gateway.metadata.name,
      };
      return [reference, verdicts] as const;
    });
    const ancestors = ownEntries(at, policy, 'ancestorRef', policy.status?.ancestors, wanted);
    return ancestors === undefined
      ? []
      : statusWrite(gatewayResources.backendTlsPolicies, policy, { ancestors }, verdicts);
  });
}
