import type { HostPattern, Stored } from '@berth/api';
import { type GatewayReference, type GatewayRoute, gatewayResources } from '@berth/api/ingress';
import type { Resource } from '../../controller.ts';
import { intersection } from '../inputs/host-patterns.ts';
import type { Fault } from '../inputs/route-inputs.ts';
import { hostPaths, type Metered, metered, RouteMeter } from '../inputs/route-meter.ts';
import { type StepView, stoppable } from '../inputs/step-cache.ts';
import { foreignProtection, type PolicyParent } from './attached-policies.ts';
import { type CompiledGateway, gatewayOf, type Listener, type ListenerOwner } from './gateway-listeners.ts';
import { allowsNamespace, referencedParent } from './gateway-references.ts';
import { type CompiledRules, closedRules, compileRules } from './gateway-rules.ts';

export interface RouteParent {
  readonly reference: GatewayReference;
  readonly gateway: CompiledGateway;
  /** Why the parent does not accept the route. */
  readonly rejection: Fault | undefined;
}

export interface CompiledRoute {
  readonly resource: Resource;
  readonly route: Stored<GatewayRoute>;
  /** The parents that belong to the built-in controller. */
  readonly parents: readonly RouteParent[];
  /** Undefined without such a parent. */
  readonly rules: CompiledRules | undefined;
  /** The listeners that accept the route, with the hosts that they have in common with it. */
  readonly hosts: ReadonlyMap<Listener, readonly HostPattern[]>;
}

export const routeResources: readonly Resource[] = [
  gatewayResources.httpRoutes,
  gatewayResources.grpcRoutes,
  gatewayResources.tlsRoutes,
];
/** The entries of a host in the maps of a frontend. */
const hostLines = 4;
const comparisonsPerStep = 2;

/** `key` is the resource, a space, and the key of the object. */
function routeAt(view: StepView, key: string): Pick<CompiledRoute, 'resource' | 'route'> {
  const [resource = '', objectKey = ''] = key.split(' ');
  return { resource, route: view.of(resource).get(objectKey) as Stored<GatewayRoute> };
}

/** The parents that belong to the built-in controller. */
export function ownParents(
  view: StepView,
  route: Stored<GatewayRoute>,
): readonly (RouteParent & { readonly owner: ListenerOwner })[] {
  return (route.spec?.parentRefs ?? []).flatMap((reference) => {
    const parent = referencedParent(route, reference);
    const gateway = view.result(gatewayOf, parent);
    const owner = gateway?.owners.get(parent);
    return gateway === undefined || owner === undefined ? [] : [{ reference, gateway, owner, rejection: undefined }];
  });
}

/** A step of its own, so that a change of a Gateway does not compile the rules of its routes again. */
function rulesOf(view: StepView, key: string): Metered<CompiledRules> {
  return metered(view, (meter) => compileRules(view, meter, routeAt(view, key).route));
}

const closedRulesOf = stoppable(
  (view, key) => closedRules(routeAt(view, key).route, new RouteMeter(view)),
  (view, key) => closedRules(routeAt(view, key).route),
);

/** Compiles a route of the built-in controller, and attaches it to the listeners that accept it. */
export function compileRoute(view: StepView, key: string): Metered<CompiledRoute> {
  const { resource, route } = routeAt(view, key);
  const compiled = view.result(rulesOf, key);
  if ('excess' in compiled) return compiled;
  const { cost, value: rules } = compiled;
  const isUnusable = rules.invalid.length > 0 && rules.invalid.length === route.spec?.rules?.length;
  return metered(view, (meter) => {
    meter.charge(cost);
    const attached = { resource, route, rules, ...attach(view, meter, route) };
    chargeHosts(meter, attached.hosts, rules);
    // Each Entrance with filters has its own copies of the routes.
    const filterLines = new Map(
      attached.parents.map(({ gateway: { entrance } }) => [entrance.name, entrance.effects.filterLines]),
    );
    for (const lines of filterLines.values())
      if (lines > 0) meter.charge({ lines: cost.lines + lines * rules.routes.size });
    const protection = foreignProtection(view, meter, route, policyParents(attached));
    if (protection !== undefined) return rejectedRoute(closedRoute(view, key), protection);
    return isUnusable ? rejectedRoute(attached, rules.invalid.join('; ')) : attached;
  });
}

function policyParents({ hosts, parents }: CompiledRoute): readonly PolicyParent[] {
  const byOwner = Map.groupBy(hosts.keys(), ({ owner }) => owner);
  // The policy of a Gateway also covers its ListenerSets.
  const gateways = parents.flatMap(({ gateway, rejection }) => (rejection === undefined ? gateway.gateway.object : []));
  return [...new Set([...byOwner.keys(), ...gateways])].map((owner) => [
    owner,
    new Set(byOwner.get(owner)?.map(({ spec }) => spec.name)),
  ]);
}

/** A route that is over a limit keeps its paths, which respond with 503. */
export function closedRoute(view: StepView, key: string): CompiledRoute {
  const { resource, route } = routeAt(view, key);
  const [each, common] = view.result(closedRulesOf, key);
  const attached = metered(view, (meter) => attach(view, meter, route));
  // Only a TLSRoute can have this many host names, and it has no paths to protect.
  if ('excess' in attached)
    return { resource, route, rules: common, parents: ownParents(view, route), hosts: new Map() };
  const isLarge = 'excess' in metered(view, (meter) => chargeHosts(meter, attached.value.hosts, each));
  return { resource, route, rules: isLarge ? common : each, ...attached.value };
}

export function rejectedRoute(compiled: CompiledRoute, message: string): CompiledRoute {
  const rejection = { reason: 'UnsupportedValue', message };
  return {
    ...compiled,
    parents: compiled.parents.map((each) => ({ ...each, rejection: each.rejection ?? rejection })),
  };
}

function attach(
  view: StepView,
  meter: RouteMeter,
  route: Stored<GatewayRoute>,
): Pick<CompiledRoute, 'hosts' | 'parents'> {
  const { hostnames = [] } = route.spec ?? {};
  const hosts = new Map<Listener, readonly HostPattern[]>();
  const parents = ownParents(view, route).map(({ gateway, owner, reference }): RouteParent => {
    meter.charge({ steps: Math.ceil((owner.listeners.length * Math.max(hostnames.length, 1)) / comparisonsPerStep) });
    const listeners = listenersFor(view, owner, route, reference);
    if ('reason' in listeners) return { reference, gateway, rejection: listeners };
    for (const listener of listeners) hosts.set(listener, intersection(listener.host, hostnames));
    return { reference, gateway, rejection: undefined };
  });
  return { hosts, parents };
}

function chargeHosts(meter: RouteMeter, hosts: CompiledRoute['hosts'], { hostCost }: CompiledRules): void {
  for (const { length } of hosts.values())
    meter.charge({
      lines: length * (hostLines + hostCost.lines),
      paths: length * (hostPaths + hostCost.paths),
      // Each host has the match, and the check of its limit.
      instructions: 2 * length * hostCost.instructions,
    });
}

function listenersFor(
  view: StepView,
  owner: ListenerOwner,
  route: Stored<GatewayRoute>,
  { port, sectionName }: GatewayReference,
): readonly Listener[] | Fault {
  if (owner.rejection !== undefined) return { reason: 'NoMatchingParent', message: 'the parent is not accepted' };
  const named = owner.listeners.filter(
    ({ spec }) => (sectionName ?? spec.name) === spec.name && (port ?? spec.port) === spec.port,
  );
  if (named.length === 0) return { reason: 'NoMatchingParent', message: 'no listener has this sectionName and port' };
  const allowing = named.filter(
    ({ kinds, spec }) =>
      kinds.includes(route.kind) &&
      allowsNamespace(view, owner.object, { from: 'Same', ...spec.allowedRoutes?.namespaces }, route),
  );
  if (allowing.length === 0)
    return { reason: 'NotAllowedByListeners', message: `no listener allows a ${route.kind} from this namespace` };
  const matching = allowing.filter(({ host }) => intersection(host, route.spec?.hostnames ?? []).length > 0);
  if (matching.length > 0) return matching;
  return {
    reason: 'NoMatchingListenerHostname',
    message: 'no listener has a hostname that matches those of the route',
  };
}
