import type { HostPattern } from '@berth/api';
import { gatewayResources, isInZone } from '@berth/api/ingress';
import { objectKey } from '../../object-key.ts';
import { type CompiledGateway, compileGateway, type Listener } from '../gateway/gateway-listeners.ts';
import type { CompiledRoute } from '../gateway/gateway-routes.ts';
import type { HostClaim } from '../inputs/host-claims.ts';
import { everyHost, isWildcard } from '../inputs/host-patterns.ts';
import { comparePrecedence, dnsZone, namespaceOf, oldestFirst } from '../inputs/route-inputs.ts';
import type { StepView } from '../inputs/step-cache.ts';
import { allRoutes } from './cluster-fragments.ts';

export interface GatewayHost {
  readonly host: HostPattern;
  /** That of the listener, which holds the certificate and decides whose routes may attach. */
  readonly namespace: string;
  readonly gateway: CompiledGateway;
  /** Absent for the listener's own host name. */
  readonly route?: CompiledRoute;
}

export function allGateways(view: StepView): readonly CompiledGateway[] {
  return oldestFirst(view, gatewayResources.gateways).flatMap(
    (gateway) => view.result(compileGateway, objectKey(gateway)) ?? [],
  );
}

/** The routes of each listener, the oldest first. */
export function allAttachments(view: StepView): ReadonlyMap<Listener, readonly CompiledRoute[]> {
  const attachments = new Map(
    view.result(allGateways).flatMap(({ listeners }) => listeners.map((each) => [each, [] as CompiledRoute[]])),
  );
  for (const route of view.result(allRoutes).toSorted((left, right) => comparePrecedence(left.route, right.route)))
    for (const listener of route.hosts.keys()) attachments.get(listener)?.push(route);
  return attachments;
}

/**
 * The hosts that Gateways claim, in the order of precedence. With public DNS, a claim directs clients and passes
 * challenges, so the wildcards of listeners and the hosts of routes in the zone need an owner too.
 */
export function gatewayHosts(view: StepView): readonly GatewayHost[] {
  const zone = dnsZone(view);
  const accepted = view
    .result(allGateways)
    .flatMap((gateway) =>
      gateway.listeners
        .filter(({ rejection }) => rejection === undefined)
        .map((listener) => ({ gateway, listener, host: listener.host, namespace: namespaceOf(listener.owner) })),
    );
  if (zone === undefined) return accepted.filter(({ host }) => !isWildcard(host));
  const attachments = view.result(allAttachments);
  const ofRoutes = accepted.flatMap(({ gateway, listener, namespace }) =>
    (attachments.get(listener) ?? []).flatMap((route) =>
      (route.hosts.get(listener) ?? [])
        .filter((host) => isInZone(zone, host))
        .map((host) => ({ host, namespace, gateway, route })),
    ),
  );
  ofRoutes.sort((left, right) => comparePrecedence(left.route.route, right.route.route));
  return [...accepted.filter(({ host }) => host !== everyHost), ...ofRoutes];
}

export function listenerClaims(view: StepView): ReadonlyMap<HostPattern, readonly HostClaim[]> {
  const requests = view.result(allGateways).flatMap((gateway) => gateway.requests);
  const ordered = new Set(requests.flatMap(({ about, hosts }) => hosts.map((host) => `${namespaceOf(about)} ${host}`)));
  const claims = view.result(gatewayHosts).map(
    ({ host, namespace }): HostClaim => ({
      host,
      namespace,
      by: 'listener',
      orders: ordered.has(`${namespace} ${host}`),
    }),
  );
  return Map.groupBy(claims, ({ host }) => host);
}
