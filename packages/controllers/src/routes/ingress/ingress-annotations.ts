import {
  type CorsPolicy,
  checkDnsSubdomain,
  type HeaderValue,
  type HostPattern,
  type ProxyRoute,
  type RouteAction,
  type RouteFilter,
} from '@berth/api';
import { traefikAnnotationPrefix } from '@berth/api/ingress';
import { AnnotationReader, sizeBytes } from '../annotations/annotation-reader.ts';
import { nginxPrefix } from '../annotations/annotation-row.ts';
import { type BasicAuthOptions, basicAuthOf, type ForwardAuthOptions, forwardAuthOf } from '../nginx/nginx-auth.ts';
import { affinityOf, limitsOf } from '../nginx/nginx-balancing.ts';
import { type Snippet, snippetOf } from '../nginx/nginx-snippets.ts';
import { redirectTo, type SnippetLocation } from '../nginx/snippet-responses.ts';

type Annotations = Readonly<Record<string, string>>;

/** What the ingress-nginx annotations of an Ingress ask for. */
export interface IngressOptions {
  /** Applies to every route of the Ingress. */
  readonly route: Pick<ProxyRoute, 'affinity' | 'keepPath' | 'timeoutMs'>;
  /** They run before access control. */
  readonly filters: readonly RouteFilter[];
  readonly sources: RouteFilter | undefined;
  readonly bodyBytesMax: number | undefined;
  readonly cors: CorsPolicy | undefined;
  /** An empty value removes the header. */
  readonly requestHeaders: readonly HeaderValue[];
  readonly upstreamHost: string | undefined;
  readonly auth: ForwardAuthOptions | undefined;
  readonly basicAuth: BasicAuthOptions | undefined;
  /** The ConfigMap with response headers. */
  readonly customHeaders: string | undefined;
  /** Some requests are denied. */
  readonly isRestricted: boolean;
  readonly backendProtocol: 'HTTP' | 'HTTPS' | 'GRPC' | 'GRPCS' | undefined;
  readonly redirect: RouteAction | undefined;
  readonly sslRedirect: 'never' | 'withCertificate' | 'always';
  readonly isPassthrough: boolean;
  readonly usesRegex: boolean;
  readonly redirectsWww: boolean;
  readonly rewriteTarget: string | undefined;
  readonly forwardedPrefix: string | undefined;
  readonly appRoot: string | undefined;
  readonly aliases: readonly HostPattern[];
  readonly locations: readonly SnippetLocation[];
  /** What else in `server-snippet` is meant for all Ingresses of a host. */
  readonly hostWide: 'responses' | 'headers' | undefined;
  /** A canary has the paths of another Ingress, which must keep them. */
  readonly isCanary: boolean;
  /** Why the Ingress cannot be served. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
  /** About annotations that change no response. */
  readonly notes: readonly string[];
  /** The work of reading the annotations. */
  readonly steps: number;
}

export function ingressOptions(annotations: Annotations = {}): IngressOptions {
  const read = new AnnotationReader(annotations);
  const [server, location] = [snippetOf(read, 'server-snippet'), snippetOf(read, 'configuration-snippet')];
  const access = accessOf(read, location);
  const connection = connectionOf(read);
  const [temporal, permanent] = [
    redirectOf(read, 'temporal-redirect', 302),
    redirectOf(read, 'permanent-redirect', 301),
  ];
  const redirect = temporal ?? permanent;
  const responses = [...server.responses, ...location.responses];
  const isRestricted = (access.auth ?? access.basicAuth ?? access.sources ?? responses[0]) !== undefined;
  const options = {
    ...access,
    ...connection,
    ...pathOptions(read),
    ...routeOptions(read, annotations, connection.backendProtocol),
    requestHeaders: location.requestHeaders,
    filters: [
      ...headerFilters(annotations, server, location),
      ...responses,
      ...(redirect?.filter === undefined ? [] : [redirect.filter]),
      ...read.optional(() => limitsOf(read)),
    ],
    customHeaders: read.optional(() => read.reference('custom-headers')),
    isRestricted,
    redirect: redirect?.action,
    locations: server.locations,
    hostWide: server.responses.length > 0 ? 'responses' : Object.values(server.responseHeaders).flat()[0] && 'headers',
    isCanary: /^\s*(?:true|t|1)\s*$/i.test(annotations[`${nginxPrefix}canary`] ?? ''),
  } as const;
  read.finish();
  const { errors, notes, warnings } = read;
  const passthrough = `annotation ${nginxPrefix}ssl-passthrough`;
  if (
    options.isPassthrough &&
    (isRestricted || server.locations.length > 0 || annotations[`${traefikAnnotationPrefix}router.middlewares`])
  )
    errors.push(`${passthrough} cannot be combined with access control; use backend-protocol: HTTPS instead`);
  else if (options.isPassthrough && options.filters.length > 0)
    warnings.push(`with ${passthrough}, headers and limits do not apply; use backend-protocol: HTTPS instead`);
  return { ...options, errors, warnings, notes, steps: read.steps };
}

function accessOf(read: AnnotationReader, snippet: Snippet) {
  const earlierName = read.ranges('whitelist-source-range');
  const allowed = read.ranges('allowlist-source-range') ?? earlierName;
  const deny = read.ranges('denylist-source-range');
  const [auth, basicAuth] = [forwardAuthOf(read, snippet), basicAuthOf(read)];
  const isAny = read.optional(() => read.matching('satisfy', '"all" or "any"', /^(?:all|any)$/)) === 'any';
  const checks = [auth, basicAuth].filter((each) => each !== undefined).length;
  const isAmbiguous = checks === 2 || (checks === 1 && deny !== undefined);
  if (isAny && isAmbiguous)
    read.warnings.push(
      `annotation ${nginxPrefix}satisfy is ignored, so a request must pass all checks; use one kind of authentication, and no denylist`,
    );
  const exempt = isAny && checks === 1 && !isAmbiguous && allowed && { exempt: allowed };
  const allow = exempt ? undefined : allowed;
  return {
    auth: auth && { ...auth, ...exempt },
    basicAuth: basicAuth && { ...basicAuth, ...exempt },
    sources: (allow ?? deny) && ({ type: 'sources', ...(allow && { allow }), ...(deny && { deny }) } as const),
  };
}

function connectionOf(
  read: AnnotationReader,
): Pick<IngressOptions, 'backendProtocol' | 'isPassthrough' | 'sslRedirect'> {
  const protocol = read
    .matching('backend-protocol', 'HTTP, HTTPS, GRPC or GRPCS', /^(?:(?:AUTO_)?HTTP|HTTPS|GRPCS?)$/i)
    ?.toUpperCase();
  if (protocol === 'AUTO_HTTP')
    read.warnings.push(
      `annotation ${nginxPrefix}backend-protocol is AUTO_HTTP, which is applied as HTTP; set HTTP or HTTPS`,
    );
  const [redirects, isForced] = [read.flag('ssl-redirect'), read.flag('force-ssl-redirect')];
  return {
    backendProtocol: protocol?.replace('AUTO_', '') as IngressOptions['backendProtocol'],
    sslRedirect: isForced === true ? 'always' : redirects === false ? 'never' : 'withCertificate',
    isPassthrough: read.flag('ssl-passthrough') === true,
  };
}

function pathOptions(read: AnnotationReader) {
  const rewriteTarget =
    read.matching('rewrite-target', 'a path, with $1 to $9 for groups', /^$|^(?:\/|\$\d)(?:[^\s$?#]|\$[1-9])*$/) ||
    undefined;
  const isHost = (item: string): boolean => checkDnsSubdomain(item.replace(/^\*\./, '')) === undefined;
  return {
    rewriteTarget,
    usesRegex: read.flag('use-regex') === true || rewriteTarget !== undefined,
    forwardedPrefix:
      rewriteTarget &&
      read.optional(() => read.matching('x-forwarded-prefix', 'a path without variables', /^[!-#%-~]{1,1024}$/)),
    redirectsWww: read.flag('from-to-www-redirect') === true,
    appRoot: read.matching('app-root', 'a path other than /', /^\/[^\s?#]+$/),
    aliases: [...new Set(read.optional(() => read.list('server-alias', 'lower-case host names', isHost)))],
  };
}

/** Traefik passes the client's escapes on, so its routes do by default. */
function keepsPath(annotations: Annotations): boolean {
  const own = annotations['berth.dev/keep-path'];
  return own === undefined
    ? Object.keys(annotations).some((key) => key.startsWith(traefikAnnotationPrefix))
    : own === 'true';
}

function headerFilters(
  annotations: Annotations,
  { responseHeaders: outer }: Snippet,
  { responseHeaders: inner }: Snippet,
): readonly RouteFilter[] {
  // In nginx, a location inherits these directives only if it has none of the same name.
  const inherited = (kind: 'hidden' | 'added') => (inner[kind].length > 0 ? inner : outer)[kind];
  const filters = [...inherited('hidden'), ...inherited('added'), ...outer.replaced, ...inner.replaced];
  const value = annotations['berth.dev/hsts'] ?? '';
  if (value !== '')
    filters.push({ type: 'responseHeaders', set: [{ name: 'Strict-Transport-Security', value }], httpsOnly: true });
  // A response passes the filters in reverse order.
  return filters.reverse();
}

/** The longest timeout that the proxy accepts is about 24 days. */
const timeoutSecondsMax = 2_000_000;
const defaultTimeoutSeconds = 60;

function routeOptions(read: AnnotationReader, annotations: Annotations, protocol: string | undefined) {
  const bodyBytesMax = read.value('proxy-body-size', 'a size such as 8m', sizeBytes);
  // The proxy has one timeout for both directions.
  const [reading, sending = 0] = ['proxy-read-timeout', 'proxy-send-timeout'].map((name) => read.seconds(name));
  const seconds = sending > (reading ?? defaultTimeoutSeconds) ? sending : reading;
  const cors = corsOf(read);
  const affinity = read.optional(() => affinityOf(read));
  const upstreamHost = read.template('upstream-vhost', 'a host name', /^[\w.$-]+(?::\d+)?$/);
  const route = {
    // A gRPC stream may be silent for any time.
    ...(protocol?.startsWith('GRPC') && { timeoutMs: 0 }),
    ...(seconds !== undefined && { timeoutMs: Math.min(seconds, timeoutSecondsMax) * 1_000 }),
    ...(affinity && { affinity }),
    ...(keepsPath(annotations) && { keepPath: true }),
  };
  return { route, bodyBytesMax, cors, upstreamHost };
}

/** The defaults are those of ingress-nginx. */
function corsOf(read: AnnotationReader): CorsPolicy | undefined {
  if (read.flag('enable-cors') !== true) return undefined;
  const isOrigin = (item: string): boolean => /^(?:\*|https?:\/\/(?:\*\.)?[\w.-]+(?::\d+)?)$/.test(item);
  const allowOrigins = read.list('cors-allow-origin', 'origins', isOrigin) ?? ['*'];
  const headers =
    'DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization';
  return {
    allowOrigins,
    allowMethods: read.headerNames('cors-allow-methods') ?? ['GET', 'PUT', 'POST', 'DELETE', 'PATCH', 'OPTIONS'],
    allowHeaders: read.headerNames('cors-allow-headers') ?? headers.split(','),
    exposeHeaders: read.headerNames('cors-expose-headers') ?? [],
    // With credentials, the proxy would echo any origin. ingress-nginx sends `*`, for which browsers send none.
    allowCredentials: read.flag('cors-allow-credentials') !== false && !allowOrigins.includes('*'),
    maxAgeSeconds: read.seconds('cors-max-age') ?? 1_728_000,
  };
}

interface Redirect {
  readonly action: RouteAction;
  /** For a URL that the action cannot express. */
  readonly filter?: RouteFilter;
}

function redirectOf(read: AnnotationReader, name: string, defaultStatus: 301 | 302): Redirect | undefined {
  const status = Number(read.matching(`${name}-code`, '301, 302, 303, 307 or 308', /^30[12378]$/) ?? defaultStatus);
  return read.value<Redirect>(name, 'a URL with only request variables such as $request_uri', (text) => {
    const [, scheme, host = '', port, path = '', uri] =
      /^(https?):\/\/([^/:$]+)(?::(\d{1,5}))?(\/[^\s$?#]*)?(\$request_uri)?$/.exec(text) ?? [];
    if (scheme === undefined || checkDnsSubdomain(host.toLowerCase()) !== undefined) {
      const filter = redirectTo(text, status);
      return filter && { filter, action: { type: 'respond', status: 404 } };
    }
    const action: RouteAction = {
      type: 'redirect',
      status: status as 301,
      scheme: scheme as 'http',
      host: host.toLowerCase(),
      ...(port !== undefined && { port: Number(port) }),
      path:
        uri === undefined ? { type: 'full', value: path || '/' } : { type: 'prefix', from: '/', value: path || '/' },
    };
    return { action };
  });
}
