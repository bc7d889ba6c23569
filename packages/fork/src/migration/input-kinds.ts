import type { ApiObject } from '@berth/api';

/** What the objects of a kind mean for a migration. */
export type KindRole =
  /** Berth serves it, and it gets a verdict. */
  | { readonly role: 'route' }
  /** Admission or the route compiler reads it. */
  | { readonly role: 'context' }
  /** It shows the labels of pods, or the settings of a controller. */
  | { readonly role: 'workload' }
  /** It shows that cert-manager issues the certificates. */
  | { readonly role: 'certManager' }
  /** Traefik's Middleware, whose `spec` a RouteMiddleware can have. */
  | { readonly role: 'middleware' }
  /** Berth ignores it. A `foreignRoute` counts as a refused route. */
  | { readonly role: 'foreignRoute' | 'foreignSetting'; readonly remedy: string }
  /** Its controller creates objects that the files do not show. */
  | { readonly role: 'chart' };

const httpRoute: KindRole = { role: 'foreignRoute', remedy: 'write an Ingress or an HTTPRoute for it' };
const stream: KindRole = {
  role: 'foreignRoute',
  remedy: 'publish the port with a LoadBalancer Service, or write a TLSRoute',
};
const policy: KindRole = {
  role: 'foreignSetting',
  remedy: 'use a RouteMiddleware or an Entrance that does the same, or do it in the application',
};

const traefik: Readonly<Record<string, KindRole>> = {
  IngressRoute: httpRoute,
  'IngressRouteTCP|IngressRouteUDP': stream,
  Middleware: { role: 'middleware' },
  'MiddlewareTCP|TLSOption|TLSStore|ServersTransport|TraefikService': policy,
};

/** By group, and then by an expression for kinds. */
const roles: Readonly<Record<string, Readonly<Record<string, KindRole>>>> = {
  '': { 'Namespace|Service|ConfigMap|Secret': { role: 'context' } },
  apps: { 'Deployment|DaemonSet|StatefulSet': { role: 'workload' } },
  extensions: { Ingress: { role: 'route' } },
  'networking.k8s.io': { Ingress: { role: 'route' }, 'IngressClass|NetworkPolicy': { role: 'context' } },
  'gateway.networking.k8s.io': {
    'HTTPRoute|GRPCRoute|TLSRoute': { role: 'route' },
    'TCPRoute|UDPRoute': stream,
    'Gateway|GatewayClass|ListenerSet|ReferenceGrant|BackendTLSPolicy': { role: 'context' },
  },
  'gateway.networking.x-k8s.io': { '.+': policy },
  'berth.dev': { 'Entrance|RouteMiddleware': { role: 'context' } },
  'cert-manager.io': { 'Certificate|Issuer|ClusterIssuer': { role: 'certManager' } },
  'traefik.io': traefik,
  'traefik.containo.us': traefik,
  'gateway.envoyproxy.io': { '.+Policy|HTTPRouteFilter|Backend': policy },
  'gateway.kgateway.dev': { '.+Policy': policy },
  'gateway.nginx.org': { '.+Policy|.+Filter': policy },
  'kuadrant.io': { '.+Policy': policy },
  'security.istio.io': { 'AuthorizationPolicy|RequestAuthentication': policy },
  'networking.istio.io': { VirtualService: httpRoute, 'Gateway|EnvoyFilter': policy },
  'k8s.nginx.org': { 'VirtualServer|VirtualServerRoute': httpRoute, TransportServer: stream, Policy: policy },
  'configuration.konghq.com': { 'TCPIngress|UDPIngress': stream, 'KongPlugin|KongClusterPlugin': policy },
  'projectcontour.io': { HTTPProxy: httpRoute },
  'route.openshift.io': { Route: httpRoute },
  'getambassador.io': { Mapping: httpRoute, TCPMapping: stream, 'AuthService|FilterPolicy': policy },
  'apisix.apache.org': { ApisixRoute: httpRoute, 'ApisixGlobalRule|ApisixPluginConfig': policy },
  'helm.toolkit.fluxcd.io': { HelmRelease: { role: 'chart' } },
  'helm.cattle.io': { 'HelmChart|HelmChartConfig': { role: 'chart' } },
  'argoproj.io': { 'Application|ApplicationSet': { role: 'chart' } },
};

/** The API groups that have a kind with a role. The core group is the empty name. */
export const migrationGroups: readonly string[] = Object.keys(roles);

export function groupOf({ apiVersion = '' }: Pick<ApiObject, 'apiVersion'>): string {
  return apiVersion.slice(0, Math.max(apiVersion.indexOf('/'), 0));
}

/** Undefined if the kind has nothing to do with routes. */
export function kindRole(object: Pick<ApiObject, 'apiVersion' | 'kind'>): KindRole | undefined {
  const group = groupOf(object);
  const rows = Object.hasOwn(roles, group) ? Object.entries(roles[group] ?? {}) : [];
  return rows.find(([kinds]) => new RegExp(`^(?:${kinds})$`).test(object.kind ?? ''))?.[1];
}

/** A field of an object that no schema has checked. */
export function fieldAt(value: unknown, path: string): unknown {
  return path.split('.').reduce((inner, name) => (inner as Record<string, unknown> | null | undefined)?.[name], value);
}

/** The entries of such a field that have a plain value, as text. */
export function textsAt(value: unknown, path: string): Readonly<Record<string, string>> {
  const entries = Object.entries(Object(fieldAt(value, path)) as object);
  return Object.fromEntries(entries.flatMap(([key, each]) => (typeof each === 'object' ? [] : [[key, `${each}`]])));
}

export function listAt(value: unknown, path: string): readonly unknown[] {
  const list = fieldAt(value, path);
  return Array.isArray(list) ? list : [];
}

export function keyOf({ metadata: { name, namespace } }: ApiObject): string {
  return namespace === undefined ? `${name}` : `${namespace}/${name}`;
}
