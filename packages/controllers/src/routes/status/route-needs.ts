import type { HostPattern, RouteTableEntry, ServicePortReference } from '@berth/api';
import { routeServices } from '@berth/proxy';
import type { Listener } from '../gateway/gateway-listeners.ts';
import { referencedParent } from '../gateway/gateway-references.ts';
import type { CompiledRoute, RouteParent } from '../gateway/gateway-routes.ts';
import { ingressWildcardOf } from '../inputs/host-patterns.ts';
import { frontendKey, namespaceOf } from '../inputs/route-inputs.ts';
import type { IngressReport, NamespaceResult } from '../table/namespace-results.ts';
import type { Compilation } from '../table/route-compiler.ts';

/** What must work so that clients get through an Ingress, a listener, or a route at one of its parents. */
export interface RouteNeeds {
  readonly namespace: string;
  /** As in `frontendKey`. */
  readonly gateway: string | undefined;
  readonly ports: readonly number[];
  /** By their keys in the table. */
  readonly routes: readonly (readonly [string, RouteTableEntry])[];
  /** The hosts, each with the key of its certificate in the table. */
  readonly certificates: readonly (readonly [HostPattern, string])[];
}

export type RouteObject = IngressReport | CompiledRoute;

/** The keys of what objects depend on, besides those of table entries. */
export const dependencyKeys = {
  service: (serviceKey: string): string => `service ${serviceKey}`,
  policies: (namespace: string): string => `policies ${namespace}`,
  addresses: (gateway: string | undefined): string => `addresses ${gateway ?? ''}`,
};

export function ingressNeeds({ certificates, source }: IngressReport): RouteNeeds {
  const { entrance, entries, namespace, options } = source;
  const { gateway, ports } = entrance;
  return {
    namespace,
    gateway,
    ports: certificates.size > 0 || options.isPassthrough ? [ports.http, ports.https] : [ports.http],
    routes: Object.entries(entries).filter(([, { kind }]) => kind === 'route'),
    certificates: [...certificates],
  };
}

function certificatesFor({ certificate, certificatesByName }: Listener, host: HostPattern): RouteNeeds['certificates'] {
  const further = certificatesByName?.get(host) ?? certificatesByName?.get(ingressWildcardOf(host) ?? host);
  return [further ?? certificate ?? []].flat().map((key) => [host, key]);
}

export function listenerNeeds(
  gateway: string,
  listener: Listener,
  hosts: readonly HostPattern[] = [listener.host, ...(listener.certificatesByName?.keys() ?? [])],
): RouteNeeds {
  const { owner, spec } = listener;
  const certificates = hosts.flatMap((each) => certificatesFor(listener, each));
  return { namespace: namespaceOf(owner), gateway, ports: [spec.port], routes: [], certificates };
}

/** The listeners of one parent that accept the route. */
export function listenersOf({ hosts, route }: CompiledRoute, { gateway, reference }: RouteParent): readonly Listener[] {
  const { port, sectionName } = reference;
  return (gateway.owners.get(referencedParent(route, reference))?.listeners ?? []).filter(
    (each) =>
      hosts.has(each) &&
      (sectionName ?? each.spec.name) === each.spec.name &&
      (port ?? each.spec.port) === each.spec.port,
  );
}

export function parentNeeds(compiled: CompiledRoute, parent: RouteParent): RouteNeeds {
  const listeners = listenersOf(compiled, parent);
  return {
    namespace: namespaceOf(compiled.route),
    gateway: parent.gateway.key,
    ports: listeners.map(({ spec }) => spec.port),
    routes: [...(compiled.rules?.routes ?? [])],
    certificates: listeners.flatMap((listener) =>
      (compiled.hosts.get(listener) ?? []).flatMap((host) => certificatesFor(listener, host)),
    ),
  };
}

export function needsOf(object: RouteObject): readonly RouteNeeds[] {
  return 'ingress' in object ? [ingressNeeds(object)] : object.parents.map((parent) => parentNeeds(object, parent));
}

/** The Service ports that receive requests of a route. */
export function servicesOf(entry: RouteTableEntry): readonly ServicePortReference[] {
  if (entry.kind !== 'route') return [];
  const idle = entry.action.type === 'forward' ? entry.action.targets.filter(({ weight }) => weight === 0) : [];
  return routeServices(entry).filter((service) => !idle.some((target) => target.service === service));
}

export function entryKeysOf({ certificates, gateway, ports, routes }: RouteNeeds): readonly string[] {
  return [
    ...new Set([
      ...ports.map((port) => frontendKey(gateway, port)),
      ...certificates.map(([, key]) => key),
      ...routes.map(([key]) => key),
    ]),
  ];
}

function dependenciesOf(needs: RouteNeeds): readonly string[] {
  const ofServices = needs.routes
    .flatMap(([, route]) => servicesOf(route))
    .flatMap(({ name, namespace }) => [
      dependencyKeys.service(`${namespace}/${name}`),
      dependencyKeys.policies(namespace),
    ]);
  return [dependencyKeys.addresses(needs.gateway), ...entryKeysOf(needs), ...ofServices];
}

const indexes = new WeakMap<NamespaceResult, ReadonlyMap<string, ReadonlySet<RouteObject>>>();

function indexOf(result: NamespaceResult): ReadonlyMap<string, ReadonlySet<RouteObject>> {
  const known = indexes.get(result);
  if (known !== undefined) return known;
  const index = new Map<string, Set<RouteObject>>();
  for (const object of [...result.reports, ...result.routes])
    for (const key of needsOf(object).flatMap(dependenciesOf))
      index.set(key, (index.get(key) ?? new Set<RouteObject>()).add(object));
  indexes.set(result, index);
  return index;
}

/** Every change of a pod asks for the dependents of its Services, and routes change far less often. */
const knownDependents = new WeakMap<Compilation['namespaces'], Map<string, readonly RouteObject[]>>();
const knownDependentsMax = 10_000;

/** The Ingresses and routes that depend on a table entry or on one of the `dependencyKeys`. The first call for a key takes one lookup for each namespace. */
export function dependentsOf({ namespaces }: Compilation, key: string): readonly RouteObject[] {
  const known = knownDependents.get(namespaces) ?? new Map<string, readonly RouteObject[]>();
  const found = known.get(key) ?? [...namespaces.values()].flatMap((result) => [...(indexOf(result).get(key) ?? [])]);
  if (known.size >= knownDependentsMax) known.clear();
  knownDependents.set(namespaces, known.set(key, found));
  return found;
}
