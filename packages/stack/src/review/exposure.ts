// What visitors can reach, and what protects it.
import type { ApiObject, Ingress, Service } from '@berth/api';
import {
  middlewareObjectName,
  type RouteMiddleware,
  refusedRouterAnnotation,
  traefikAnnotationPrefix,
} from '@berth/api/ingress';
import { contentKey } from '../cluster/content-versions.ts';
import { serviceOf } from '../planning/stack-transition.ts';
import { containersIn, distinct } from './comparison.ts';

export interface Route {
  readonly service: string | undefined;
  /** `*` for every host. */
  readonly host: string;
  /** It ends with a slash. */
  readonly path: string;
  /** Such as `password`. Undefined if the route refuses every request. */
  readonly protections: readonly string[] | undefined;
}

const middlewareProtections = new Map([
  ['basicAuth', 'password'],
  ['forwardAuth', 'login'],
  ['ipAllowList', 'source range'],
  ['ipWhiteList', 'source range'],
]);

export function routesIn(objects: readonly ApiObject[]): readonly Route[] {
  const protectionsOf = (references: readonly string[], depth = 0): readonly string[] =>
    references.flatMap((reference) => {
      const name = middlewareObjectName(reference);
      const own = objects.find((each) => contentKey(each) === `RouteMiddleware/${name}`);
      // One from outside the stack may be a protection.
      if (own === undefined) return /@(?:file|docker|swarm)$/.test(reference) ? `middleware ${reference}` : [];
      const { chain, ...types } = (own as RouteMiddleware).spec;
      const members = depth < 10 ? (chain?.middlewares ?? []).map((each) => each.name) : [];
      return [
        ...Object.keys(types).flatMap((type) => middlewareProtections.get(type) ?? []),
        ...protectionsOf(members, depth + 1),
      ];
    });
  return (objects.filter(({ kind }) => kind === 'Ingress') as readonly Ingress[]).flatMap((ingress) => {
    const {
      metadata: { annotations = {} },
      spec: { rules = [], tls = [] } = {},
    } = ingress;
    const own = [
      ...(annotations['nginx.ingress.kubernetes.io/auth-type'] ? ['password'] : []),
      ...protectionsOf(annotations[`${traefikAnnotationPrefix}router.middlewares`]?.split(',') ?? []),
    ];
    return rules.flatMap(({ host = '*', http }) => {
      const all = tls.some(({ hosts }) => hosts?.includes(host)) ? [...own, 'HTTPS'] : own;
      const protections = annotations[refusedRouterAnnotation] ? undefined : all;
      const service = serviceOf(ingress);
      return (http?.paths ?? []).map(({ path = '/' }) => ({
        service,
        host,
        path: path.replace(/\/*$/, '/'),
        protections,
      }));
    });
  });
}

export const hostsIn = (routes: readonly Route[]): readonly string[] =>
  distinct(routes.flatMap(({ host }) => (host === '*' ? [] : host)));

/** The protections that a place such as `shop.example.com/admin` has in `before`, and is served without in `after`. */
export function lostProtections(
  before: readonly Route[],
  after: readonly Route[],
): readonly Record<'place' | 'protection', string>[] {
  const [old, next] = [Map.groupBy(before, ({ host }) => host), Map.groupBy(after, ({ host }) => host)];
  const places = new Map([...before, ...after].map((route) => [route.host + route.path.slice(0, -1), route]));
  return [...places].flatMap(([place, { host, path }]) => {
    const [had = [], has] = [old, next].map((routes) => protectionsAt(routes.get(host) ?? [], path));
    return distinct(had).flatMap((protection) => (has?.includes(protection) === false ? { place, protection } : []));
  });
}

/** The proxy chooses the longest path. Several routes with that path differ in their scheme. */
function protectionsAt(routes: readonly Route[], wanted: string): readonly string[] | undefined {
  const matching = routes.filter(({ path }) => wanted.startsWith(path));
  const longest = Math.max(...matching.map(({ path }) => path.length));
  const served = matching.filter(({ path, protections }) => path.length === longest && protections);
  return served.length === 0 ? undefined : served.flatMap(({ protections = [] }) => protections);
}

export interface Port {
  readonly service: string | undefined;
  /** Such as `53/udp`, or `any-80` if Berth chooses the number. */
  readonly number: string;
  /** Empty for every address. */
  readonly address: string;
  readonly target: number | string;
  /** Such as `port 3306 of db`. */
  readonly text: string;
}

export const isPublic = ({ address }: Port): boolean => !address.startsWith('127.');

export function portsIn(objects: readonly ApiObject[]): readonly Port[] {
  const port = (
    service: string | undefined,
    at: number | undefined,
    target: number | string,
    protocol = 'TCP',
    address = '',
  ): Port => {
    const suffix = protocol === 'TCP' ? '' : `/${protocol.toLowerCase()}`;
    const name = at === undefined ? `a random port for ${target}` : `port ${address && `${address}:`}${at}`;
    return {
      service,
      number: `${at ?? `any-${target}`}${suffix}`,
      address,
      target,
      text: `${name}${suffix} of ${service}`,
    };
  };
  const ofNodes = containersIn(objects).flatMap(({ name, ports = [] }) =>
    ports.flatMap((each) =>
      each.hostPort ? port(name, each.hostPort, each.containerPort, each.protocol, each.hostIP) : [],
    ),
  );
  const ofServices = objects.flatMap((object) => {
    const { ports = [], type } = (object.kind === 'Service' && (object as Service).spec) || {};
    return (type === 'NodePort' || type === 'LoadBalancer' ? ports : []).map((each) =>
      port(serviceOf(object), type === 'NodePort' ? undefined : each.port, each.targetPort ?? each.port, each.protocol),
    );
  });
  return [...ofServices, ...ofNodes];
}

/** A port opens only if its number and protocol were not published at that address, by whichever service. */
export function openedPorts(before: readonly Port[], after: readonly Port[]): readonly Port[] {
  const open = new Set(before.map(({ address, number }) => `${address}:${number}`));
  return after.filter(({ address, number }) => !open.has(`:${number}`) && !open.has(`${address}:${number}`));
}
