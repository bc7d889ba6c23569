import {
  deepEqual,
  type HostPattern,
  mapResumably,
  PersistentMap,
  type Resumable,
  type RouteTableEntry,
} from '@berth/api';
import { withEffects } from '../entrances/entrance-effects.ts';
import type { CompiledGateway, Listener } from '../gateway/gateway-listeners.ts';
import type { CompiledRoute } from '../gateway/gateway-routes.ts';
import { compareRanks } from '../gateway/gateway-rules.ts';
import { hasRight, isFreeFor } from '../inputs/host-claims.ts';
import { coveringPatterns, isWildcard } from '../inputs/host-patterns.ts';
import { frontendKey, namespaceOf, type TableDraft } from '../inputs/route-inputs.ts';
import { namespaceExcess, noCost, type RouteCost, sumOf } from '../inputs/route-meter.ts';
import { comparedByValue, resumable, type Step } from '../inputs/step-cache.ts';
import { allHostOwners } from './claim-state.ts';
import { allAttachments, allGateways, gatewayHosts } from './gateway-hosts.ts';

export interface MergedGateways {
  /** The routes of each listener, the oldest first. */
  readonly attachments: ReadonlyMap<Listener, readonly CompiledRoute[]>;
  /** Why a host of a route lacks the rules of less specific host names. */
  readonly omissions: ReadonlyMap<CompiledRoute, string>;
}

interface Merge extends MergedGateways {
  readonly before: PersistentMap<RouteTableEntry>;
  readonly table: TableDraft;
  readonly refused: ReadonlySet<string>;
  readonly omissions: Map<CompiledRoute, string>;
  /** By namespace: the cost of the rules that its hosts have copied from less specific host names. */
  readonly copied: Map<string, RouteCost>;
}

function useKey(listenerNamespace: string, { route }: CompiledRoute, host: HostPattern): string {
  return `${listenerNamespace} ${namespaceOf(route)} ${host}`;
}

/**
 * The `useKey` of each host in the zone of public DNS that neither its listener nor its route may serve. Outside the
 * zone, Gateway API lets unrelated Gateways have equal host names.
 */
const refusedUses: Step<readonly string[]> = comparedByValue((view) =>
  view.result(gatewayHosts).flatMap(({ host, namespace, route }) => {
    if (route === undefined) return [];
    const owners = view.result(allHostOwners);
    const mayRoute = (each: string) => hasRight(owners, each, 'route', host) || isFreeFor(owners, each, host);
    return mayRoute(namespace) || mayRoute(namespaceOf(route.route)) ? [] : useKey(namespace, route, host);
  }),
);

/** An entry that equals the last one keeps its identity, so that it is not sent again. */
export const mergedGateways: Step<MergedGateways & { readonly entries: PersistentMap<RouteTableEntry> }> = resumable(
  function* (view, previous) {
    const table: TableDraft = {};
    const merged = { attachments: view.result(allAttachments), omissions: new Map<CompiledRoute, string>() };
    const before = previous?.entries ?? new PersistentMap<RouteTableEntry>();
    const merge: Merge = { ...merged, before, table, refused: new Set(view.result(refusedUses)), copied: new Map() };
    for (const gateway of view.result(allGateways)) yield* addGateway(merge, gateway);
    const removed = before.keys().filter((key) => !Object.hasOwn(table, key));
    const replaced = Object.keys(table).filter((key) => before.get(key) !== table[key]);
    const changed = (yield* mapResumably(replaced, (key) =>
      deepEqual(before.get(key), table[key]) ? [] : key,
    )).flat();
    return {
      ...merged,
      entries: yield* before.withResumably([...removed, ...changed].map((key) => [key, table[key]])),
    };
  },
);

/** Adds the ports, hosts and routes of a Gateway to the table. */
function* addGateway(merge: Merge, { certificates, entrance, key, listeners }: CompiledGateway): Resumable<void> {
  yield;
  const { attachments, table } = merge;
  const { effects } = entrance;
  // A route can have parents with different Entrances.
  const keyPrefix = effects.filters.length + effects.errors.length > 0 ? `entrance ${entrance.name} ` : '';
  Object.assign(table, certificates);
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
        table[frontend] = {
          kind: 'frontend',
          gateway: key,
          port,
          protocol: isPlain ? 'http' : 'tls',
          ...entrance.frontend,
        };
      const named = (listener.isServed ? (attachments.get(listener) ?? []) : []).flatMap((source) =>
        attachedHosts(source, listener, ownerOf),
      );
      const { attached = [], refused = [] } = Object.groupBy(named, ({ host, source }) =>
        merge.refused.size > 0 && merge.refused.has(useKey(namespaceOf(listener.owner), source, host))
          ? 'refused'
          : 'attached',
      );
      const isStream = listener.spec.protocol === 'TLS';
      for (const source of new Set(attached.map((each) => each.source)))
        for (const [routeKey, route] of source.rules?.routes ?? [])
          if (isStream) table[routeKey] = route;
          else table[keyPrefix + routeKey] ??= withEffects(route, effects);
      if (isStream) addStreams(table, frontend, listener, attached);
      else if (isOpen) yield* addHosts(merge, { frontend, keyPrefix }, listener, attached);
      for (const { host } of refused) closeHost(table, frontend, listener, host);
      for (const [host, [certificate = '', ...others]] of listener.certificatesByName ?? [])
        if (ownerOf(host) === listener)
          table[`tls ${frontend} ${host}`] = {
            kind: 'tlsHost',
            frontend,
            host,
            certificate,
            listener: listener.host,
            ...(others.length > 0 && { otherCertificates: others }),
          };
      // The wildcard listener of another namespace must not serve the host while it has no certificate or route.
      const above = coveringPatterns(listener.host).flatMap((pattern) => byHost.get(pattern) ?? []);
      if (isOpen && !isPlain && above.some(({ owner }) => namespaceOf(owner) !== namespaceOf(listener.owner)))
        table[`tls ${frontend} ${listener.host}`] ??= { kind: 'tlsHost', frontend, host: listener.host };
    }
  }
}

/** Keeps the requests for a refused host from the listener's wildcard routes. */
function closeHost(table: TableDraft, frontend: string, listener: Listener, host: HostPattern): void {
  if (listener.spec.protocol === 'TLS') table[`tls ${frontend} ${host}`] ??= { kind: 'tlsHost', frontend, host };
  else table[`host ${frontend} ${host}`] ??= { kind: 'host', frontend, host, listener: listener.host, rules: [] };
}

interface AttachedHost {
  readonly host: HostPattern;
  readonly source: CompiledRoute;
  /** The wildcards that cover the host, the most specific first. */
  readonly wildcards: readonly HostPattern[];
  /** The key and the entry of the host while no other route has rules for it. */
  alone?: readonly [string, RouteTableEntry];
}

/** Each change of a route starts the merge again. A change of its Gateway compiles a route again, so these stay valid. */
const hostsOfRoutes = new WeakMap<CompiledRoute, Map<Listener, readonly AttachedHost[]>>();

function attachedHosts(
  source: CompiledRoute,
  listener: Listener,
  ownerOf: (host: HostPattern) => Listener | undefined,
): readonly AttachedHost[] {
  const known = hostsOfRoutes.get(source) ?? new Map<Listener, readonly AttachedHost[]>();
  const hosts =
    known.get(listener) ??
    (source.hosts.get(listener) ?? [])
      .filter((host) => ownerOf(host) === listener)
      .map((host) => ({ host, source, wildcards: coveringPatterns(host).slice(1) }));
  hostsOfRoutes.set(source, known.set(listener, hosts));
  return hosts;
}

function rulesOfHost(attached: readonly AttachedHost[]) {
  const sources = attached.map(({ source }) => source);
  const ranked = sources.flatMap(({ rules }) => rules?.rules ?? []).sort(compareRanks);
  return { sources, ranked, cost: sumOf(sources.map(({ rules }) => rules?.hostCost ?? noCost)) };
}

function addStreams(
  table: TableDraft,
  frontend: string,
  { certificate }: Listener,
  attached: readonly AttachedHost[],
): void {
  for (const { host, source } of attached)
    for (const route of source.rules?.routes.keys() ?? [])
      table[`tls ${frontend} ${host}`] ??= {
        kind: 'tlsHost',
        frontend,
        host,
        route,
        ...(certificate && { certificate }),
      };
}

function* addHosts(
  merge: Merge,
  { frontend, keyPrefix }: { readonly frontend: string; readonly keyPrefix: string },
  owner: Listener,
  attached: readonly AttachedHost[],
): Resumable<void> {
  const { table } = merge;
  // The hostname identifies a listener on its port.
  const { certificate, host: listener } = owner;
  if (certificate !== undefined)
    table[`tls ${frontend} ${listener}`] = { kind: 'tlsHost', frontend, host: listener, certificate, listener };
  const byHost = Map.groupBy(attached, ({ host }) => host);
  const byWildcard = new Map(
    [...byHost].filter(([host]) => isWildcard(host)).map(([host, each]) => [host, rulesOfHost(each)]),
  );
  table[`host ${frontend} ${listener}`] = { kind: 'host', frontend, host: listener, listener, rules: [] };
  for (const [host, onHost] of byHost) {
    const first = onHost[0] as AttachedHost;
    const isAlone = onHost.length === 1 && !first.wildcards.some((pattern) => byWildcard.has(pattern));
    if (isAlone && first.alone !== undefined) {
      table[first.alone[0]] = first.alone[1];
      continue;
    }
    yield;
    // Routes with a more specific hostname come first. A request that none of them matches tries the others.
    const own = rulesOfHost(onHost);
    const others = first.wildcards.flatMap((pattern) => byWildcard.get(pattern) ?? []);
    const groups = mayCopy(
      merge,
      host,
      own.sources,
      others.map(({ cost }) => cost),
    )
      ? [own, ...others]
      : [own];
    const rules = [...new Set(groups.flatMap(({ ranked }) => ranked))].map(({ rule }) =>
      keyPrefix === '' ? rule : { ...rule, route: keyPrefix + rule.route },
    );
    const key = `host ${frontend} ${host}`;
    const entry = { kind: 'host', frontend, host, listener, rules } as const;
    const before = merge.before.get(key);
    table[key] = before !== undefined && deepEqual(before, entry) ? before : entry;
    if (isAlone) first.alone = [key, table[key]];
  }
}

/**
 * The copies count for the namespace of the host's oldest route, against a second budget of the usual size. Beyond it,
 * the host keeps its own rules, so neither many hosts nor many wildcard rules stop another namespace's route.
 */
function mayCopy(
  { copied, omissions }: Merge,
  host: HostPattern,
  sources: readonly CompiledRoute[],
  costs: readonly RouteCost[],
): boolean {
  const namespace = namespaceOf((sources[0] as CompiledRoute).route);
  const total = sumOf([copied.get(namespace) ?? noCost, ...costs]);
  if (namespaceExcess(total) === undefined) {
    copied.set(namespace, total);
    return true;
  }
  const message = `of routes with wildcard host names on host ${host}: their copies for all hosts exceed the limit of the namespace; give those routes exact host names`;
  for (const source of sources) omissions.set(source, message);
  return false;
}
