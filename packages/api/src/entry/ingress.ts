// `@berth/api/ingress`: ingress, the Gateway API, HTTPS and public DNS.
export { defaultEntranceName, type Entrance, type EntranceSpec, sharesDefaultPorts } from '../berth/v1/entrance.ts';
export type { RouteMiddleware } from '../berth/v1/route-middleware.ts';
export { gatewayDefinitions } from '../gateway/gateway-definitions.ts';
export {
  type AllowedNamespaces,
  type BackendTlsPolicy,
  type Gateway,
  type GatewayBackendReference,
  type GatewayClass,
  type GatewayListener,
  type GatewayParentStatus,
  type GatewayPathModifier,
  type GatewayReference,
  type GatewayRoute,
  type GatewayRouteFilter,
  type GatewayRouteMatch,
  type GatewayRouteRule,
  type GatewayValueMatch,
  gatewayGroup,
  gatewayResources,
  type ListenerSet,
  type ReferenceGrant,
} from '../gateway/gateway-objects.ts';
export {
  type AcmeSettings,
  acmeObjectNames,
  acmeSettingsOf,
  type PendingChallenge,
  tlsAcmeAnnotation,
} from '../ingress/acme-settings.ts';
export {
  checkMiddlewareSpec,
  type MiddlewareOption,
  type MiddlewareSpec,
  middlewareDurationMs,
  middlewareOptions,
} from '../ingress/middleware-spec.ts';
export {
  judgesBackend,
  type ProxyDemand,
  type ProxyEndpoint,
  type ProxyEndpoints,
  type ProxyReport,
  type ProxySectionEntry,
  proxySection,
  type RevisionReading,
  type RouteTraffic,
  type ServiceDemand,
} from '../ingress/proxy-section.ts';
export {
  checkedProxyStatus,
  isChallengeServed,
  type ProxyStatus,
  proxiesWithoutHolding,
  proxyAddressOf,
  proxyNodeLabel,
  proxyNodes,
  proxyStatusAnnotation,
  proxyStatusOf,
  servingProxyOf,
} from '../ingress/proxy-status.ts';
export {
  literalPattern,
  parseRequestMatch,
  type RequestMatch,
  requestMatchAnnotation,
  wholeTextPattern,
} from '../ingress/request-match.ts';
export {
  type HttpsOffer,
  isLocalHost,
  type RouteCertificate,
  type RouteCertificateList,
  routeCertificatesPath,
} from '../ingress/route-certificates.ts';
export {
  degradedCondition,
  type IngressState,
  ingressStatusAnnotation,
  ingressStatusOf,
  isProblemCondition,
} from '../ingress/route-status.ts';
export { acmeSettingRules, checkSettings, type ValueRule } from '../ingress/setting-rules.ts';
export {
  emptyMiddleware,
  middlewareObjectName,
  refusedRouterAnnotation,
  traefikAnnotationPrefix,
  traefikFlag,
  usualEntryPoint,
} from '../ingress/traefik-names.ts';
export {
  addressesInZone,
  challengeName,
  dnsLabelOf,
  isInZone,
  isNameServer,
  isReservedName,
  type NameServer,
  type PublicDnsEntry,
  type PublicDnsReport,
  type PublicHost,
  type PublicProxy,
  type PublicRoute,
  type PublicZone,
  publicDnsLabel,
  publicDnsPort,
  publicDnsSection,
  publicDnsTtlSeconds,
  zoneServers,
} from '../network/public-dns.ts';
export { ingressClassAnnotation } from '../networking/v1/ingress.ts';
