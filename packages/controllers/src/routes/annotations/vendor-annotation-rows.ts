import { type AnnotationRow, nginxPrefix, rowsOf } from './annotation-row.ts';

const ranges = '10.0.0.0/8';
const use = (name: string): string => `use ${nginxPrefix}${name}`;
const equivalent = 'use an annotation of ingress-nginx or a RouteMiddleware instead';
const internal = 'remove it, and use the IngressClass of an internal Entrance';
const certificate = 'name a Secret in spec.tls';
const httpsOnly = use('force-ssl-redirect');

const legacy = rowsOf('Legacy prefix', 'ingress.kubernetes.io/');
const f5 = rowsOf('NGINX Inc.', 'nginx.org/');
const plus = rowsOf('NGINX Inc.', 'nginx.com/');
const community = rowsOf('HAProxy Ingress', 'haproxy-ingress.github.io/');
const openShift = rowsOf('OpenShift', 'haproxy.router.openshift.io/');
const kong = rowsOf('Kong', 'konghq.com/');
const contour = rowsOf('Contour', 'projectcontour.io/');
const aws = rowsOf('AWS', 'alb.ingress.kubernetes.io/');
const azure = rowsOf('Azure', 'appgw.ingress.kubernetes.io/');
const google = rowsOf('Google Cloud', '');
const others = rowsOf('Other controllers', '');

function haproxyRows(prefix: string): AnnotationRow[] {
  const { ignored, refused, sameAs, tuning } = rowsOf('HAProxy', prefix);
  return [
    sameAs('allow-list whitelist', ranges, 'allowlist-source-range'),
    sameAs('deny-list blacklist', ranges, 'denylist-source-range'),
    refused('client-ca server-ca route-acl cr-backend', equivalent),
    ignored('ssl-redirect', use('ssl-redirect'), ['true']),
    tuning('check* load-balance pod-maxconn scale-server-slots timeout-check timeout-connect'),
    ignored('*', equivalent),
  ].flat();
}

/** A name that matches only a prefix's `*` is refused if it suggests access control. */
export const vendorRows: readonly AnnotationRow[] = [
  legacy.sameAs('allowlist-source-range whitelist-source-range', ranges, 'allowlist-source-range'),
  legacy.sameAs('denylist-source-range', ranges, 'denylist-source-range'),
  legacy.refused('allowed-hosts proxy-ssl-secret proxy-ssl-verify config-backend', equivalent),
  legacy.ignored('ssl-redirect', use('ssl-redirect'), ['true']),
  legacy.ignored('proxy-body-size', use('proxy-body-size'), ['0']),
  legacy.tuning(`auth-cache-* auth-keepalive* auth-realm backends forwarding-rule https-forwarding-rule
    https-target-proxy proxy-buffer* target-proxy url-map`),
  legacy.ignored('*', `use the prefix ${nginxPrefix}`),
  f5.refused('policies listen-ports*', equivalent),
  f5.refused('mergeable-ingress-type', 'remove it, and copy the annotations of the master to each minion'),
  f5.ignored('client-max-body-size', use('proxy-body-size'), ['0', '0m']),
  f5.ignored('hsts*', 'use the annotation berth.dev/hsts', ['false']),
  f5.ignored('ssl-services grpc-services', use('backend-protocol')),
  f5.ignored('rewrites', use('rewrite-target')),
  f5.ignored('redirect-to-https', httpsOnly, ['false']),
  f5.tuning(`fail-timeout keepalive max-fails proxy-buffer* proxy-connect-timeout proxy-max-temp-file-size
    server-tokens upstream-zone-size websocket-services`),
  f5.ignored('*', equivalent),
  plus.refused('policies', equivalent),
  plus.tuning('health-checks* slow-start'),
  plus.ignored('*', equivalent),
  haproxyRows('haproxy.org/'),
  haproxyRows('haproxy.com/'),
  community.sameAs('allowlist-source-range whitelist-source-range', ranges, 'allowlist-source-range'),
  community.sameAs('denylist-source-range', ranges, 'denylist-source-range'),
  community.refused('config-* secure-verify-*', equivalent),
  community.tuning('health-check-* maxconn-server timeout-connect'),
  community.ignored('*', equivalent),
  openShift.sameAs('ip_allowlist ip_whitelist', ranges, 'allowlist-source-range'),
  openShift.ignored('*', equivalent),
  kong.refused('plugins override', equivalent),
  kong.refused('methods headers.* snis', 'use the matches of an HTTPRoute'),
  kong.ignored('strip-path', use('rewrite-target'), ['false']),
  kong.ignored('preserve-host', use('upstream-vhost'), ['true']),
  kong.ignored('protocols https-redirect-status-code', httpsOnly, ['http,https']),
  kong.tuning('request-buffering response-buffering tags'),
  kong.ignored('*', equivalent),
  contour.ignored('response-timeout', use('proxy-read-timeout')),
  contour.tuning('num-retries per-try-timeout retry-on websocket-routes'),
  contour.ignored('*', equivalent),
  aws.refused('scheme', internal, ['internet-facing']),
  aws.refused('inbound-cidrs security-group*', use('allowlist-source-range'), ['0.0.0.0/0']),
  aws.refused('auth-type', use('auth-url'), ['none']),
  aws.refused('conditions.*', 'use the matches of an HTTPRoute'),
  aws.ignored('certificate-arn', certificate),
  aws.tuning('group.* healthcheck-* healthy-* load-balancer-name subnets success-codes tags target-type unhealthy-*'),
  aws.ignored('*', equivalent),
  azure.refused('use-private-ip', internal),
  azure.ignored('appgw-ssl-certificate', certificate),
  azure.refused('appgw-ssl-profile', 'use ssl-passthrough, and verify client certificates in the application'),
  azure.tuning('connection-draining* health-probe-*'),
  azure.ignored('*', equivalent),
  google.ignored('kubernetes.io/ingress.allow-http', httpsOnly, ['true']),
  google.ignored(
    'kubernetes.io/ingress.global-static-ip-name kubernetes.io/ingress.regional-static-ip-name',
    'give the Entrance an address',
  ),
  google.ignored('networking.gke.io/managed-certificates ingress.gcp.kubernetes.io/pre-shared-cert', certificate),
  google.ignored('networking.gke.io/* ingress.gcp.kubernetes.io/*', equivalent),
  others.refused(
    `appprotect.f5.com/* appprotectdos.f5.com/* ingress.pomerium.io/* plugins.konghq.com
    configuration.konghq.com zalando.org/skipper-* k8s.ngrok.com/modules getambassador.io/config`,
    equivalent,
  ),
  others.refused('tailscale.com/*', internal, []),
  others.ignored(
    `bunkerweb.io/* caddy.ingress.kubernetes.io/* contour.heptio.com/* higress.io/* ingress.appscode.com/*
    ingress.bluemix.net/* ingress.cilium.io/* ingress.citrix.com/* k8s.apisix.apache.org/* k8s.ngrok.com/*
    octavia.ingress.kubernetes.io/* oci-native-ingress.oraclecloud.com/* route.openshift.io/* virtual-server.f5.com/*`,
    equivalent,
  ),
].flat();
