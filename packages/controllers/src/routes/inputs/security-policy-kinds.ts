/**
 * The policies of other Gateway API controllers, by resource, with the fields of `spec` that restrict access. Without
 * fields, every policy of the resource does.
 */
export const securityPolicyFields: Readonly<Record<string, readonly string[]>> = {
  'securitypolicies.gateway.envoyproxy.io': ['apiKeyAuth', 'authorization', 'basicAuth', 'extAuth', 'jwt', 'oidc'],
  'clienttrafficpolicies.gateway.envoyproxy.io': ['tls.clientValidation'],
  'envoyextensionpolicies.gateway.envoyproxy.io': [],
  'authorizationpolicies.security.istio.io': [],
  'requestauthentications.security.istio.io': [],
  'authpolicies.kuadrant.io': [],
  'trafficpolicies.gateway.kgateway.dev': ['apiKeyAuth', 'basicAuth', 'extAuth', 'jwt', 'jwtAuth', 'oauth2', 'rbac'],
};
