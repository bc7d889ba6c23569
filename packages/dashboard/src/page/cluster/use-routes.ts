import type { Ingress } from '@berth/api';
import { type Gateway, type GatewayRoute, gatewayResources } from '@berth/api/ingress';
import { useMemo } from 'react';
import { objectRoute } from '../model/api-kind.ts';
import { byName } from '../model/fleet.ts';
import { healths } from '../model/health.ts';
import { allKnown, isForbidden, type Known, known, mapKnown } from '../model/known.ts';
import { gatewayRoute, ingressRoute, type NetworkRoute } from '../model/routes.ts';
import { useListable } from './listable.ts';
import { useViewing } from './viewing.ts';

/** The Ingresses and Gateway API routes that the user may list, the failing ones first. */
export function useRoutes(): Known<readonly NetworkRoute[]> {
  const { namespace } = useViewing();
  const { grpcRoutes, httpRoutes, tlsRoutes } = gatewayResources;
  const ingresses = useListable<Ingress>('ingresses.networking.k8s.io', namespace);
  const gateways = useListable<Gateway>(gatewayResources.gateways, namespace);
  const http = useListable<GatewayRoute>(httpRoutes, namespace);
  const grpc = useListable<GatewayRoute>(grpcRoutes, namespace);
  const tls = useListable<GatewayRoute>(tlsRoutes, namespace);
  return useMemo(() => {
    const lists = allKnown({
      ingresses: permitted(ingresses),
      gateways: permitted(gateways),
      http: permitted(http),
      grpc: permitted(grpc),
      tls: permitted(tls),
    });
    const routes = mapKnown(lists, (all) =>
      [
        ...all.ingresses.map(ingressRoute),
        ...all.http.map((route) => gatewayRoute({ id: httpRoutes, kind: 'HTTPRoute' }, route, all.gateways)),
        ...all.grpc.map((route) => gatewayRoute({ id: grpcRoutes, kind: 'GRPCRoute' }, route, all.gateways)),
        ...all.tls.map((route) => gatewayRoute({ id: tlsRoutes, kind: 'TLSRoute' }, route, all.gateways)),
      ].sort((a, b) => healths.indexOf(a.health) - healths.indexOf(b.health) || byName(routeKey(a), routeKey(b))),
    );
    // Only a user who may list every kind of route can know that there is none.
    const hidden = [ingresses, http, grpc, tls].find(isForbidden);
    return routes.state === 'known' && routes.value.length === 0 && hidden?.state === 'unknown' ? hidden : routes;
  }, [ingresses, gateways, http, grpc, tls]);
}

function permitted<T>(list: Known<readonly T[]>): Known<readonly T[]> {
  return isForbidden(list) ? known([]) : list;
}

export function routeKey({ kindId, name, namespace }: NetworkRoute): string {
  return objectRoute(kindId, namespace, name).join('/');
}
