import { type AnnotationRow, nginxPrefix, rowsOf } from './annotation-row.ts';

const { applied, ignored, refused, tuning } = rowsOf('ingress-nginx', nginxPrefix);
const authUrl = 'https://auth.example.com/verify';
const signIn = 'https://auth.example.com/?rm=$request_method';
const forward = { 'auth-url': authUrl };
const basic = { 'auth-type': 'basic', 'auth-secret': 'users' };
const cors = { 'enable-cors': 'true' };
const cookie = { affinity: 'cookie' };
const limit = { 'limit-rps': '10' };
const target = 'https://example.com$request_uri';
const inApplication = 'configure this in the application';

/** Such an annotation causes a warning, but no difference. */
export const unknownToNginx = 'ingress-nginx does not know it either, so correct its name or remove it';

export const nginxRows: readonly AnnotationRow[] = [
  applied('ssl-redirect', 'false', 'With `false`, HTTP is not redirected to HTTPS.'),
  applied('force-ssl-redirect', 'true', 'Redirects to HTTPS even without a certificate.'),
  applied(
    'ssl-passthrough',
    'true',
    'Passes TLS connections to the backend. It needs an exact host, and excludes access control.',
  ),
  applied(
    'backend-protocol',
    'HTTPS',
    "`HTTP`, `HTTPS`, `GRPC` or `GRPCS`. The backend's certificate is not verified.",
  ),
  applied(
    'use-regex',
    'true',
    'Paths are regular expressions (RE2) that match the beginning of the path, in any case.',
  ),
  applied(
    'rewrite-target',
    '/app/$1',
    'The path that the backend receives, unless it equals the path of the rule. It implies `use-regex`.',
  ),
  applied('x-forwarded-prefix', '/app', 'The header `X-Forwarded-Prefix` of a rewritten request.', {
    'rewrite-target': '/$1',
  }),
  applied('upstream-vhost', 'app.example.com', 'The `Host` header that the backend receives.'),
  applied('server-alias', 'alias.example.com', 'Further hosts for the paths of the first host.'),
  applied('app-root', '/app', 'Redirects `/` to this path.'),
  applied(
    'from-to-www-redirect',
    'true',
    'Redirects `www.HOST` to `HOST`, or the reverse if the host begins with `www.`.',
  ),
  applied('permanent-redirect temporal-redirect', target, 'Redirects every request, with 301 or 302.'),
  applied('permanent-redirect-code', '308', 'The status of the redirect.', { 'permanent-redirect': target }),
  applied('temporal-redirect-code', '307', 'The status of the redirect.', { 'temporal-redirect': target }),
  applied(
    'proxy-body-size',
    '8m',
    'The largest request body. With HAProxy 2.4, [chunked bodies](ingress-proxy.md#requests) can exceed it. The default is that of the [Entrance](entrances.md#fields), or no limit.',
  ),
  applied('proxy-read-timeout', '300', 'How many seconds the backend may stay silent. The default is 60.'),
  applied('proxy-send-timeout', '300', 'Extends `proxy-read-timeout` if it is larger.'),
  applied('allowlist-source-range whitelist-source-range', '10.0.0.0/8', 'Other clients get 403.'),
  applied('denylist-source-range', '192.0.2.0/24', 'These clients get 403.'),
  applied('satisfy', 'any', 'With `any`, the allowed ranges need no authentication, and other clients do.', {
    ...forward,
    'allowlist-source-range': '10.0.0.0/8',
  }),
  applied('auth-type', 'basic', 'Basic authentication.', basic),
  applied('auth-secret', 'users', 'A Secret of the namespace, with an htpasswd file in the key `auth`.', basic),
  applied(
    'auth-secret-type',
    'auth-map',
    'With `auth-map`, the keys of the Secret are users, and its values are hashes.',
    basic,
  ),
  applied('auth-realm', 'Staff', 'The realm of basic authentication.', basic),
  applied('auth-url', authUrl, 'Asks this server first: 2xx admits the request, and 401 or 403 denies it.'),
  applied('auth-signin', signIn, 'Where a client is redirected after 401.', forward),
  applied('auth-signin-redirect-param', 'next', 'The parameter for the original URL. The default is `rd`.', {
    ...forward,
    'auth-signin': signIn,
  }),
  applied('auth-method', 'POST', 'The method of the authentication request.', forward),
  applied(
    'auth-response-headers',
    'Remote-User',
    "Headers that are copied from the server's response to the request.",
    forward,
  ),
  applied(
    'auth-request-redirect',
    '/app',
    'The header `X-Auth-Request-Redirect` of the authentication request.',
    forward,
  ),
  applied(
    'auth-proxy-set-headers',
    'headers',
    'A ConfigMap of the namespace, with headers for the authentication request.',
    forward,
  ),
  applied('auth-always-set-cookie', 'true', "Passes the server's cookies on with error responses too.", forward),
  applied(
    'auth-snippet',
    'proxy_set_header X-Forwarded-Host $http_host;',
    'Headers for the authentication request.',
    forward,
  ),
  applied(
    'configuration-snippet server-snippet',
    'more_set_headers "X-Frame-Options: DENY";',
    'Applied if all its directives are supported.',
  ),
  applied('custom-headers', 'headers', 'A ConfigMap of the namespace, with response headers.'),
  applied('enable-cors', 'true', 'Sets CORS headers, and responds to preflight requests.'),
  applied('cors-allow-origin', 'https://example.com', 'The allowed origins. The default is `*`.', cors),
  applied('cors-allow-methods', 'GET, POST', 'The allowed methods.', cors),
  applied(
    'cors-allow-headers cors-expose-headers',
    'X-Token',
    'The headers that scripts may send, and may read.',
    cors,
  ),
  applied('cors-allow-credentials', 'false', 'Credentials are allowed by default, but only for named origins.', {
    ...cors,
    'cors-allow-origin': 'https://example.com',
  }),
  applied('cors-max-age', '600', 'How many seconds a browser keeps the response to a preflight request.', cors),
  applied('affinity', 'cookie', 'A cookie keeps a client on one pod.'),
  applied('session-cookie-name', 'route', 'The name of the cookie. The default is `INGRESSCOOKIE`.', cookie),
  applied('session-cookie-path', '/app', 'The path of the cookie. The default is the path of the rule.', cookie),
  applied('session-cookie-domain', 'example.com', 'The domain of the cookie.', cookie),
  applied('session-cookie-max-age session-cookie-expires', '3600', 'The lifetime of the cookie in seconds.', cookie),
  applied('session-cookie-samesite', 'Lax', '`None`, `Lax` or `Strict`.', cookie),
  applied('session-cookie-secure', 'true', 'Marks the cookie as `Secure`.', cookie),
  applied('upstream-hash-by', '$request_uri', 'Requests with the same value reach the same pod.'),
  applied(
    'limit-rps limit-rpm',
    '10',
    'Requests per second, or per minute, of one client at each proxy. Further requests get 503.',
  ),
  applied('limit-burst-multiplier', '2', 'A burst may be this many times the rate. The default is 5.', limit),
  applied('limit-connections', '10', 'Concurrent requests of one client at each proxy.'),
  applied('limit-allowlist limit-whitelist', '10.0.0.0/8', 'Clients to which the limits do not apply.', limit),
  refused('canary', 'use the weights or header matches of an HTTPRoute'),
  refused('auth-tls-*', 'use ssl-passthrough, and verify client certificates in the application'),
  refused('proxy-ssl-secret proxy-ssl-verify', 'use an HTTPRoute with a BackendTLSPolicy'),
  refused(
    'enable-modsecurity enable-owasp-core-rules modsecurity-snippet',
    'run the firewall as a proxy in front of the application',
  ),
  refused('stream-snippet', 'use a Service of type LoadBalancer'),
  refused('enable-global-auth', 'set auth-url, or give the Entrance a middleware'),
  ignored('canary-* affinity-canary-behavior', 'use the weights or header matches of an HTTPRoute'),
  ignored('proxy-ssl-*', 'use an HTTPRoute with a BackendTLSPolicy', ['off']),
  ignored('custom-http-errors default-backend', 'serve error pages from the application', ['']),
  ignored('proxy-cookie-domain proxy-cookie-path proxy-redirect-from proxy-redirect-to', inApplication, ['off']),
  ignored('limit-rate limit-rate-after', inApplication, ['0']),
  ignored('global-rate-limit*', 'use limit-rps, which counts at each proxy'),
  ignored('mirror-*', 'copy the requests in a proxy in front of the application'),
  ignored('fastcgi-*', 'add a web server to the pod'),
  ignored('ssl-ciphers', 'use ssl-passthrough if the application needs particular ciphers'),
  ignored('secure-backends grpc-backend', 'use backend-protocol', ['false']),
  ignored('add-base-url base-url-scheme', inApplication, ['false']),
  ignored('hsts*', 'use the annotation berth.dev/hsts', ['false']),
  ignored('upstream-hash-by-subset*', 'remove it; each value is sent to one pod', ['false']),
  ignored('session-cookie-conditional-samesite-none', 'remove it; all browsers get the same cookie', ['false']),
  ignored('relative-redirects use-port-in-redirects', 'write the whole URL in the redirect', ['false']),
  tuning(`affinity-mode auth-cache-* auth-keepalive* client-body-buffer-size connection-proxy-header
    disable-proxy-intercept-errors enable-access-log enable-influxdb enable-opentelemetry enable-opentracing
    enable-rewrite-log http2-push-preload influxdb-* load-balance modsecurity-transaction-id opentelemetry-*
    opentracing-* preserve-trailing-slash proxy-buffer* proxy-busy-buffers-size proxy-connect-timeout
    proxy-http-version proxy-max-temp-file-size proxy-next-upstream* proxy-request-buffering service-upstream
    session-cookie-change-on-failure session-cookie-hash ssl-prefer-server-ciphers`),
  ignored('*', unknownToNginx),
].flat();
