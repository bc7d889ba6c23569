import { type GatewayReference, type GatewayRoute, gatewayResources, type HostPattern, type Stored } from '@berth/api';
import type { Resource } from '../controller.ts';
import type { BackendPolicies } from './backend-tls.ts';
import type { CompiledGateway, Listener, ListenerOwner } from './gateway-listeners.ts';
import { allowsNamespace, parentKey, referencedParent } from './gateway-references.ts';
import { type CompiledRules, compileRules, type RankedRule } from './gateway-rules.ts';
import { coveringPatterns, intersection } from './host-patterns.ts';
import { comparePrecedence, type Fault, frontendKey, type RouteView, type TableDraft } from './route-inputs.ts';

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
}

/** The routes of each listener, the oldest first, with the hosts that they have in common. */
export type Attachments = ReadonlyMap<Listener, ReadonlyMap<CompiledRules, readonly HostPattern[]>>;

const routeResources = [gatewayResources.httpRoutes, gatewayResources.grpcRoutes, gatewayResources.tlsRoutes];

/** Attaches all routes to the listeners that accept them. */
export function attachRoutes(
  view: RouteView,
  gateways: readonly CompiledGateway[],
  policies: BackendPolicies,
): { readonly routes: readonly CompiledRoute[]; readonly attachments: Attachments } {
  const owners = new Map(
    gateways.flatMap((gateway) =>
      [gateway.gateway, ...gateway.sets].map((owner) => [parentKey(owner.object), { gateway, owner }] as const),
    ),
  );
  const attachments = new Map<Listener, Map<CompiledRules, readonly HostPattern[]>>();
  const all = routeResources
    .flatMap((resource) =>
      view
        .of(resource)
        .list()
        .map((route: Stored<GatewayRoute>) => ({ resource, route })),
    )
    .sort((left, right) => comparePrecedence(left.route, right.route));
  const routes = all.map(({ resource, route }): CompiledRoute => {
    const { hostnames = [], parentRefs = [] } = route.spec ?? {};
    const own = parentRefs.flatMap((reference) => {
      const found = owners.get(referencedParent(route, reference));
      return found === undefined ? [] : [{ ...found, reference }];
    });
    if (own.length === 0) return { resource, route, parents: [], rules: undefined };
    const rules = compileRules(view, policies, route);
    const isUnusable = rules.invalid.length > 0 && rules.invalid.length === route.spec?.rules?.length;
    const parents = own.map(({ gateway, owner, reference }): RouteParent => {
      const listeners = listenersFor(view, owner, route, reference);
      if ('reason' in listeners) return { reference, gateway, rejection: listeners };
      for (const listener of listeners) {
        const attached = attachments.get(listener) ?? new Map<CompiledRules, readonly HostPattern[]>();
        attachments.set(listener, attached.set(rules, intersection(listener.host, hostnames)));
      }
      const rejection = isUnusable ? { reason: 'UnsupportedValue', message: rules.invalid.join('; ') } : undefined;
      return { reference, gateway, rejection };
    });
    return { resource, route, parents, rules };
  });
  return { routes, attachments };
}

function listenersFor(
  view: RouteView,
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

/** Adds the ports, hosts and routes of a Gateway to the table. */
export function addGateway(table: TableDraft, { key, listeners }: CompiledGateway, attachments: Attachments): void {
  const accepted = listeners.filter(({ rejection }) => rejection === undefined);
  for (const [port, onPort] of Map.groupBy(accepted, ({ spec }) => spec.port)) {
    const frontend = frontendKey(key, port);
    const byHost = new Map(onPort.map((listener) => [listener.host, listener]));
    // Listener isolation: a host belongs to the most specific listener that matches it.
    const ownerOf = (host: HostPattern): Listener | undefined =>
      byHost.get(coveringPatterns(host).find((pattern) => byHost.has(pattern)) ?? '');
    const isOpen = onPort.some(({ isServed }) => isServed);
    for (const listener of onPort) {
      const isPlain = listener.spec.protocol === 'HTTP';
      if (listener.isServed)
        table[frontend] = { kind: 'frontend', gateway: key, port, protocol: isPlain ? 'http' : 'tls' };
      const attached = [...(listener.isServed ? (attachments.get(listener) ?? []) : [])].flatMap(([rules, hosts]) =>
        hosts.filter((host) => ownerOf(host) === listener).map((host) => ({ host, rules })),
      );
      for (const { rules } of attached) for (const [routeKey, route] of rules.routes) table[routeKey] = route;
      if (listener.spec.protocol === 'TLS') addStreams(table, frontend, listener, attached);
      else if (isOpen) addHosts(table, frontend, listener, attached);
    }
  }
}

interface AttachedHost {
  readonly host: HostPattern;
  readonly rules: CompiledRules;
}

function addStreams(
  table: TableDraft,
  frontend: string,
  { certificate }: Listener,
  attached: readonly AttachedHost[],
): void {
  for (const { host, rules } of attached)
    for (const route of rules.routes.keys())
      table[`tls ${frontend} ${host}`] ??= {
        kind: 'tlsHost',
        frontend,
        host,
        route,
        ...(certificate && { certificate }),
      };
}

function addHosts(table: TableDraft, frontend: string, owner: Listener, attached: readonly AttachedHost[]): void {
  // The hostname identifies a listener on its port.
  const { certificate, host: listener } = owner;
  if (certificate !== undefined)
    table[`tls ${frontend} ${listener}`] = { kind: 'tlsHost', frontend, host: listener, certificate, listener };
  const byHost = Map.groupBy(attached, ({ host }) => host);
  const rulesOf = (host: HostPattern): readonly RankedRule[] =>
    (byHost.get(host) ?? []).flatMap(({ rules }) => rules.rules).sort(compareRanks);
  for (const host of new Set([listener, ...byHost.keys()])) {
    // Routes with a more specific hostname come first. A request that none of them matches tries the others.
    const rules = [...new Set(coveringPatterns(host).flatMap(rulesOf))].map(({ rule }) => rule);
    table[`host ${frontend} ${host}`] = { kind: 'host', frontend, host, listener, rules };
  }
}

/** The sort is stable, so equal ranks keep the order of age and position. */
function compareRanks(left: RankedRule, right: RankedRule): number {
  return left.rank.map((value, at) => (right.rank[at] ?? 0) - value).find((difference) => difference !== 0) ?? 0;
}
