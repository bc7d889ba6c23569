import type { ApiObject } from '../kind/api-object.ts';
import type { Condition } from '../meta/v1/condition.ts';
import type { LabelSelector } from '../meta/v1/label-selector.ts';

// The fields of Gateway API objects that Berth reads and writes. Fields with a default are optional here, because a
// cluster may use the definitions of another Gateway API version.

export const gatewayGroup = 'gateway.networking.k8s.io';

type GatewayPlural =
  | 'backendTlsPolicies'
  | 'gatewayClasses'
  | 'gateways'
  | 'grpcRoutes'
  | 'httpRoutes'
  | 'listenerSets'
  | 'referenceGrants'
  | 'tlsRoutes';

/** The resources that the built-in ingress implements. */
export const gatewayResources: Readonly<Record<GatewayPlural, string>> = {
  backendTlsPolicies: `backendtlspolicies.${gatewayGroup}`,
  gatewayClasses: `gatewayclasses.${gatewayGroup}`,
  gateways: `gateways.${gatewayGroup}`,
  grpcRoutes: `grpcroutes.${gatewayGroup}`,
  httpRoutes: `httproutes.${gatewayGroup}`,
  listenerSets: `listenersets.${gatewayGroup}`,
  referenceGrants: `referencegrants.${gatewayGroup}`,
  tlsRoutes: `tlsroutes.${gatewayGroup}`,
};

export interface GatewayReference {
  readonly group?: string;
  readonly kind?: string;
  readonly namespace?: string;
  readonly name: string;
  readonly sectionName?: string;
  readonly port?: number;
}

export interface GatewayClass extends ApiObject {
  readonly spec: { readonly controllerName: string; readonly parametersRef?: GatewayReference };
  readonly status?: { readonly conditions?: readonly Condition[] };
}

export interface AllowedNamespaces {
  readonly from?: string;
  readonly selector?: LabelSelector;
}

export interface GatewayListener {
  readonly name: string;
  readonly hostname?: string;
  readonly port: number;
  readonly protocol: string;
  readonly tls?: { readonly mode?: string; readonly certificateRefs?: readonly GatewayReference[] };
  readonly allowedRoutes?: {
    readonly namespaces?: AllowedNamespaces;
    readonly kinds?: readonly { readonly group?: string; readonly kind: string }[];
  };
}

interface ListenerOwnerStatus {
  readonly conditions?: readonly Condition[];
  readonly listeners?: readonly { readonly name: string; readonly conditions?: readonly Condition[] }[];
}

export interface Gateway extends ApiObject {
  readonly spec: {
    readonly gatewayClassName: string;
    readonly listeners: readonly GatewayListener[];
    readonly addresses?: readonly { readonly type?: string; readonly value?: string }[];
    readonly allowedListeners?: { readonly namespaces?: AllowedNamespaces };
    readonly infrastructure?: {
      readonly annotations?: Readonly<Record<string, string>>;
      readonly parametersRef?: GatewayReference;
    };
    readonly tls?: { readonly frontend?: object; readonly backend?: object };
  };
  readonly status?: ListenerOwnerStatus;
}

export interface ListenerSet extends ApiObject {
  readonly spec: { readonly parentRef: GatewayReference; readonly listeners: readonly GatewayListener[] };
  readonly status?: ListenerOwnerStatus;
}

export interface ReferenceGrant extends ApiObject {
  readonly spec?: {
    readonly from: readonly { readonly group: string; readonly kind: string; readonly namespace: string }[];
    readonly to: readonly { readonly group: string; readonly kind: string; readonly name?: string }[];
  };
}

export interface GatewayValueMatch {
  readonly type?: string;
  readonly name: string;
  readonly value: string;
}

export interface GatewayRouteMatch {
  readonly path?: { readonly type?: string; readonly value?: string };
  /** Text in an HTTPRoute, an object in a GRPCRoute. */
  readonly method?: string | { readonly type?: string; readonly service?: string; readonly method?: string };
  readonly headers?: readonly GatewayValueMatch[];
  readonly queryParams?: readonly GatewayValueMatch[];
}

export interface GatewayPathModifier {
  readonly type: string;
  readonly replaceFullPath?: string;
  readonly replacePrefixMatch?: string;
}

interface HeaderModifier {
  readonly set?: readonly { readonly name: string; readonly value: string }[];
  readonly add?: readonly { readonly name: string; readonly value: string }[];
  readonly remove?: readonly string[];
}

export interface GatewayRouteFilter {
  readonly type: string;
  readonly extensionRef?: GatewayReference;
  readonly requestHeaderModifier?: HeaderModifier;
  readonly responseHeaderModifier?: HeaderModifier;
  readonly requestRedirect?: {
    readonly scheme?: 'http' | 'https';
    readonly hostname?: string;
    readonly path?: GatewayPathModifier;
    readonly port?: number;
    readonly statusCode?: 301 | 302 | 303 | 307 | 308;
  };
  readonly urlRewrite?: { readonly hostname?: string; readonly path?: GatewayPathModifier };
  readonly cors?: {
    readonly allowOrigins?: readonly string[];
    readonly allowMethods?: readonly string[];
    readonly allowHeaders?: readonly string[];
    readonly exposeHeaders?: readonly string[];
    readonly allowCredentials?: boolean;
    readonly maxAge?: number;
  };
}

export interface GatewayBackendReference extends GatewayReference {
  readonly weight?: number;
  readonly filters?: readonly GatewayRouteFilter[];
}

export interface GatewayRouteRule {
  readonly matches?: readonly GatewayRouteMatch[];
  readonly filters?: readonly GatewayRouteFilter[];
  readonly backendRefs?: readonly GatewayBackendReference[];
  readonly timeouts?: { readonly request?: string; readonly backendRequest?: string };
}

/** The part of a route's or policy's status that one controller writes for one parent. */
export interface GatewayParentStatus {
  readonly parentRef?: GatewayReference;
  readonly ancestorRef?: GatewayReference;
  readonly controllerName: string;
  readonly conditions?: readonly Condition[];
}

/** An HTTPRoute, GRPCRoute or TLSRoute. */
export interface GatewayRoute extends ApiObject {
  readonly spec?: {
    readonly parentRefs?: readonly GatewayReference[];
    readonly hostnames?: readonly string[];
    readonly rules?: readonly GatewayRouteRule[];
  };
  readonly status?: { readonly parents?: readonly GatewayParentStatus[] };
}

export interface BackendTlsPolicy extends ApiObject {
  readonly spec: {
    readonly targetRefs?: readonly GatewayReference[];
    readonly validation?: {
      readonly hostname: string;
      readonly caCertificateRefs?: readonly GatewayReference[];
      readonly subjectAltNames?: readonly object[];
    };
  };
  readonly status?: { readonly ancestors?: readonly GatewayParentStatus[] };
}
