import { gatewayGroup } from '@berth/api/ingress';
import { type RequestFlags, type RequestScope, showRequests } from './request-commands.ts';

export interface RouteRequestFlags extends RequestFlags {
  readonly namespace?: string;
  readonly unrouted?: boolean;
}

const routeKinds = [
  { kind: 'Ingress', names: ['ingress', 'ingresses', 'ing'], group: 'networking.k8s.io' },
  { kind: 'HTTPRoute', names: ['httproute', 'httproutes'], group: gatewayGroup },
  { kind: 'GRPCRoute', names: ['grpcroute', 'grpcroutes'], group: gatewayGroup },
] as const;

/** `berth network requests`: those of one route, of all routes of a namespace, or of none. */
export async function showRouteRequests(
  ports: Pick<RequestScope, 'client' | 'terminal' | 'world'>,
  target: string | undefined,
  flags: RouteRequestFlags,
): Promise<number> {
  const { client } = ports;
  if (flags.unrouted && (target ?? flags.namespace) !== undefined)
    throw new Error('--unrouted shows the requests that belong to no namespace, so it takes no route and no -n');
  const namespace = flags.unrouted ? undefined : (flags.namespace ?? client.namespace);
  if (target === undefined) return await showRequests({ ...ports, namespace }, flags);
  const [, type = 'ingress', name] = /^(?:(\w+)\/)?([a-z\d.-]+)$/.exec(target) ?? [];
  const route = routeKinds.find(({ names }) => names.some((each) => each === type.toLowerCase()));
  if (route === undefined || name === undefined)
    throw new Error(`expected ingress/NAME, httproute/NAME or grpcroute/NAME, got ${JSON.stringify(target)}`);
  const requireSite = () =>
    client.json({ path: `/apis/${route.group}/v1/namespaces/${namespace}/${route.names[1]}/${name}` });
  return await showRequests({ ...ports, namespace, route: `${route.kind}/${name}`, requireSite }, flags);
}
