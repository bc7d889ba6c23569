import { deepEqual, type HostPattern, isPrivateRange, PersistentMap, type RouteTableEntry } from '@berth/api';
import { isInZone, isReservedName, type PublicHost, type PublicRoute } from '@berth/api/ingress';
import type { EntranceSettings } from '../entrances/entrances.ts';
import { coveringPatterns, isWildcard } from '../inputs/host-patterns.ts';
import { dnsZone } from '../inputs/route-inputs.ts';
import { resumable, type Step, type StepView } from '../inputs/step-cache.ts';
import { type GatewayHost, gatewayHosts } from './gateway-hosts.ts';
import type { HostRefusals } from './host-refusals.ts';
import { type MergedIngresses, mergedIngresses } from './ingress-merge.ts';
import { allHostRefusals } from './namespace-results.ts';

/** The key of the default Entrance in `PublicZone.targets`. The others have the `gateway` of their frontends. */
export const defaultTarget = 'ingress';
/** A site without a server judges a host by this many of its backends. */
const servicesMax = 16;

interface Inputs {
  readonly owners: HostRefusals;
  readonly ofIngresses: MergedIngresses['hosts'];
  readonly ofGateways: ReadonlyMap<HostPattern, readonly GatewayHost[]>;
}

interface ZoneHosts {
  readonly inputs?: Inputs;
  readonly hosts: PersistentMap<PublicHost>;
}

/** One Ingress, listener or route for a host. */
interface Use {
  readonly namespace: string;
  /** Undefined if its Entrance does not serve it. */
  readonly target: string | undefined;
  readonly entrance: EntranceSettings;
  readonly entries: readonly (RouteTableEntry | undefined)[];
}

const noHosts: ZoneHosts = { hosts: new PersistentMap() };

function gatewaysByHost(view: StepView): Inputs['ofGateways'] {
  return Map.groupBy(view.result(gatewayHosts), ({ host }) => host);
}

/** The hosts in the zone of public DNS. Only those whose routes or owners have changed are computed again. */
export const zoneHosts: Step<ZoneHosts> = resumable(function* (view, previous) {
  const zone = dnsZone(view);
  if (zone === undefined) return noHosts;
  const { hosts, inputs: before } = previous?.inputs?.owners.zone === zone ? previous : noHosts;
  const [owners, ofGateways] = [view.result(allHostRefusals), view.result(gatewaysByHost)];
  const inputs = { owners, ofGateways, ofIngresses: view.result(mergedIngresses).hosts };
  yield;
  const names = new Set([
    ...inputs.ofIngresses.changedKeys(before?.ofIngresses),
    ...owners.changedHosts(before?.owners),
    ...(owners.byHost.changedKeys(before?.owners.byHost).some(isWildcard) ? owners.byHost.keys() : []),
    ...(ofGateways === before?.ofGateways ? [] : [...ofGateways.keys(), ...(before?.ofGateways.keys() ?? [])]),
  ]);
  const changes = names
    .values()
    .filter((name) => isInZone(zone, name) && !isReservedName(zone, name))
    .map((name) => [name, publicHost(inputs, name)] as const)
    .filter(([name, host]) => !deepEqual(hosts.get(name), host));
  return { inputs, hosts: yield* hosts.withResumably(changes) };
});

function publicHost(inputs: Inputs, name: HostPattern): PublicHost | undefined {
  const { owners } = inputs;
  const owner = owners.byHost.get(name)?.namespace;
  const rankOf = ({ namespace, target }: Use): number =>
    (namespace === owner ? 0 : 2) + (target === defaultTarget ? 0 : 1);
  const uses = usesOf(inputs, name)
    .filter(({ namespace }) => owners.dnsRefusal(namespace, name) === undefined)
    .sort((left, right) => rankOf(left) - rankOf(right));
  const routes = [...Map.groupBy(uses, ({ target }) => target)].flatMap(([target, own]): PublicRoute | [] =>
    target === undefined ? [] : { target, isInternal: own.every(isInternal), services: servicesOf(own) },
  );
  // Without an entry, the name would get the addresses of another namespace's wildcard.
  const isForeign = (wider: HostPattern) => (owners.byHost.get(wider)?.namespace ?? owner) !== owner;
  const isClosed = () => owner !== undefined && !isWildcard(name) && coveringPatterns(name).some(isForeign);
  return uses.length > 0 || isClosed() ? { kind: 'host', name, routes } : undefined;
}

function usesOf({ ofGateways, ofIngresses }: Inputs, name: HostPattern): readonly Use[] {
  const routed = ofIngresses.get(name)?.uses.filter(({ part }) => part.isRouted) ?? [];
  return [
    ...routed.map(({ part, source: { entrance, entries, namespace } }) => ({
      namespace,
      entrance,
      target: entrance.errors.length > 0 ? undefined : (entrance.gateway ?? defaultTarget),
      entries: part.paths.map(({ rule }) => entries[rule.route]),
    })),
    ...(ofGateways.get(name) ?? []).map(({ gateway: { entrance, key }, namespace, route }) => ({
      namespace,
      entrance,
      target: key,
      entries: [...(route?.rules?.routes.values() ?? [])],
    })),
  ];
}

function isInternal({ entrance }: Use): boolean {
  const { sourceRanges = [] } = entrance.spec;
  return sourceRanges.length > 0 && sourceRanges.every(isPrivateRange);
}

function servicesOf(uses: readonly Use[]): readonly string[] {
  const keys = uses
    .flatMap(({ entries }) => entries)
    .flatMap((entry) => (entry?.kind === 'route' && entry.action.type === 'forward' ? entry.action.targets : []))
    .flatMap(({ service, weight }) => (service && weight > 0 ? `${service.namespace}/${service.name}` : []));
  return [...new Set(keys)].slice(0, servicesMax);
}
