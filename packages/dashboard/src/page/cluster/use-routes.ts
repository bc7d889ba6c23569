import type { Ingress } from '@berth/api';
import { type Gateway, type GatewayRoute, gatewayResources } from '@berth/api/ingress';
import { useMemo } from 'react';
import { objectRoute } from '../model/api-kind.ts';
import { byName } from '../model/fleet.ts';
import { healths } from '../model/health.ts';
import { gatewayRoute, ingressRoute, type NetworkRoute } from '../model/routes.ts';
import { useListable } from './listable.ts';
import type { Objects } from './object-source.ts';
import { useViewing } from './viewing.ts';

/** Ingresses and Gateway API routes, the failing ones first. */
export function useRoutes(): Objects<NetworkRoute> {
  const { namespace } = useViewing();
  const { grpcRoutes, httpRoutes, tlsRoutes } = gatewayResources;
  const ingresses = useListable<Ingress>('ingresses.networking.k8s.io', namespace);
  const gateways = useListable<Gateway>(gatewayResources.gateways, namespace).items;
  const http = useListable<GatewayRoute>(httpRoutes, namespace).items;
  const grpc = useListable<GatewayRoute>(grpcRoutes, namespace).items;
  const tls = useListable<GatewayRoute>(tlsRoutes, namespace).items;
  return useMemo(() => {
    const items = [
      ...ingresses.items.map(ingressRoute),
      ...http.map((route) => gatewayRoute({ id: httpRoutes, kind: 'HTTPRoute' }, route, gateways)),
      ...grpc.map((route) => gatewayRoute({ id: grpcRoutes, kind: 'GRPCRoute' }, route, gateways)),
      ...tls.map((route) => gatewayRoute({ id: tlsRoutes, kind: 'TLSRoute' }, route, gateways)),
    ].sort((a, b) => healths.indexOf(a.health) - healths.indexOf(b.health) || byName(routeKey(a), routeKey(b)));
    return { ...ingresses, items };
  }, [ingresses, gateways, http, grpc, tls]);
}

export function routeKey({ kindId, name, namespace }: NetworkRoute): string {
  return objectRoute(kindId, namespace, name).join('/');
}
