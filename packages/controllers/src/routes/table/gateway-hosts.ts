import { type HostPattern, isInZone } from '@berth/api';
import type { CompiledGateway } from '../gateway/gateway-listeners.ts';
import type { CompiledRoute } from '../gateway/gateway-routes.ts';
import { everyHost, isWildcard } from '../inputs/host-patterns.ts';
import { comparePrecedence, dnsZone, namespaceOf } from '../inputs/route-inputs.ts';
import type { StepView } from '../inputs/step-cache.ts';
import { allGateways, mergedGateways } from './gateway-merge.ts';

export interface GatewayHost {
  readonly host: HostPattern;
  /** That of the listener, which holds the certificate and decides whose routes may attach. */
  readonly namespace: string;
  readonly gateway: CompiledGateway;
  /** Absent for the listener's own host name. */
  readonly route?: CompiledRoute;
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
  const { attachments } = view.result(mergedGateways);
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
