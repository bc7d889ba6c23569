import {
  type CorsPolicy,
  checkCidr,
  checkDnsSubdomain,
  isIpAddress,
  type ProxyRoute,
  type RouteAction,
} from '@berth/api';

const prefix = 'nginx.ingress.kubernetes.io/';

/** What the ingress-nginx annotations of an Ingress ask for. */
export interface IngressOptions {
  /** Applies to every route of the Ingress. */
  readonly route: Pick<ProxyRoute, 'allowSources' | 'denySources' | 'bodyBytesMax' | 'cors' | 'timeoutMs'>;
  /** The URLs may contain `$host`. */
  readonly auth: ProxyRoute['auth'];
  readonly backendProtocol: 'HTTP' | 'HTTPS' | 'GRPC' | 'GRPCS';
  readonly redirect: RouteAction | undefined;
  readonly sslRedirect: 'never' | 'withCertificate' | 'always';
  readonly isPassthrough: boolean;
  readonly usesRegex: boolean;
  readonly redirectsWww: boolean;
  readonly rewriteTarget: string | undefined;
  readonly upstreamHost: string | undefined;
  readonly appRoot: string | undefined;
  /** A canary has the paths of another Ingress, which must keep them. */
  readonly isCanary: boolean;
  /** Why the Ingress cannot be served. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

/** Ignoring one of these could publish a protected application. */
const protective =
  /^(?:nginx\.)?ingress\.kubernetes\.io\/(?:.*-snippet|auth-(?!cache-|keepalive|realm).*|(?:white|allow|deny)list-source-range|enable-(?:modsecurity|owasp-core-rules)|proxy-ssl-(?:verify|secret))$|^traefik\.ingress\.kubernetes\.io\/router\.(?:middlewares|tls\.options)$|^(?:haproxy\.org|haproxy-ingress\.github\.io|nginx\.(?:org|com))\/.*(?:auth|jwt|snippet|(?:allow|deny|white|black)-?list)/;

/** Reads annotations by their short names, and remembers which were read and which were invalid. */
class AnnotationReader {
  readonly errors: string[] = [];
  readonly unread: Map<string, string>;

  constructor(annotations: Readonly<Record<string, string>>) {
    this.unread = new Map(Object.entries(annotations));
  }

  /** `parse` returns undefined for an invalid value. */
  value<T>(name: string, expected: string, parse: (text: string) => T | undefined): T | undefined {
    const text = this.unread.get(prefix + name);
    if (text === undefined) return undefined;
    this.unread.delete(prefix + name);
    const parsed = parse(text.trim());
    if (parsed === undefined)
      this.errors.push(`annotation ${prefix}${name} is ${JSON.stringify(text.slice(0, 200))}, but must be ${expected}`);
    return parsed;
  }

  matching(name: string, expected: string, pattern: RegExp): string | undefined {
    return this.value(name, expected, (text) => (pattern.test(text) ? text : undefined));
  }

  flag(name: string): boolean | undefined {
    const text = this.matching(name, '"true" or "false"', /^(?:true|false)$/i);
    return text === undefined ? undefined : text.toLowerCase() === 'true';
  }

  seconds(name: string): number | undefined {
    return this.value(name, 'a number of seconds', (text) =>
      /^\d{1,9}s?$/.test(text) ? Number.parseInt(text, 10) : undefined,
    );
  }

  list(name: string, expected: string, isValid: (item: string) => boolean): readonly string[] | undefined {
    return this.value(name, `${expected}, separated by commas`, (text) => {
      const items = text.split(/[,\s]+/).filter((item) => item !== '');
      return items.length > 0 && items.every(isValid) ? items : undefined;
    });
  }

  headerNames(name: string): readonly string[] | undefined {
    return this.list(name, 'names', (item) => /^[\w!#$%&'*+.^`|~-]+$/.test(item));
  }

  ranges(name: string): readonly string[] | undefined {
    return this.list(name, 'IP addresses or CIDRs', (item) => isIpAddress(item) || checkCidr(item) === undefined)?.map(
      (item) => (item.includes('/') ? item : `${item}/${item.includes(':') ? 128 : 32}`),
    );
  }
}

export function ingressOptions(annotations: Readonly<Record<string, string>> = {}): IngressOptions {
  const read = new AnnotationReader(annotations);
  const protocol = read.matching(
    'backend-protocol',
    'HTTP, HTTPS, GRPC or GRPCS',
    /^(?:(?:AUTO_)?HTTP|HTTPS|GRPCS?)$/i,
  );
  const rewriteTarget = read.matching(
    'rewrite-target',
    'a path, with $1 to $9 for groups',
    /^(?:\/|\$\d)(?:[^\s$?#]|\$[1-9])*$/,
  );
  const [redirects, isForced] = [read.flag('ssl-redirect'), read.flag('force-ssl-redirect')];
  const options = {
    route: routeOptions(read),
    auth: externalAuth(read),
    backendProtocol: (protocol?.toUpperCase().replace('AUTO_', '') ?? 'HTTP') as IngressOptions['backendProtocol'],
    redirect: redirectOf(read, 'temporal-redirect', 302) ?? redirectOf(read, 'permanent-redirect', 301),
    sslRedirect: isForced === true ? 'always' : redirects === false ? 'never' : 'withCertificate',
    isPassthrough: read.flag('ssl-passthrough') === true,
    usesRegex: read.flag('use-regex') === true || rewriteTarget !== undefined,
    redirectsWww: read.flag('from-to-www-redirect') === true,
    rewriteTarget,
    upstreamHost: read.matching('upstream-vhost', 'a host name', /^[\w.-]+(?::\d+)?$/),
    appRoot: read.matching('app-root', 'a path other than /', /^\/[^\s?#]+$/),
    isCanary: read.flag('canary') === true,
  } as const;
  const errors = [...read.errors];
  if (options.isCanary) errors.push(`annotation ${prefix}canary is not supported; use the weights of an HTTPRoute`);
  if (options.isPassthrough && (options.auth ?? options.route.allowSources ?? options.route.denySources) !== undefined)
    errors.push(`annotation ${prefix}ssl-passthrough cannot be combined with access control`);
  const warnings: string[] = [];
  for (const [key, value] of read.unread)
    if (protective.test(key) && !['', 'false', 'off'].includes(value))
      errors.push(`annotation ${key} is not supported, and ignoring it could expose the application`);
    else if (key.startsWith(prefix)) warnings.push(`annotation ${key} is not supported, and is ignored`);
  return { ...options, errors, warnings };
}

/** The longest timeout that the proxy accepts is about 24 days. */
const timeoutSecondsMax = 2_000_000;

function routeOptions(read: AnnotationReader): IngressOptions['route'] {
  const earlierName = read.ranges('whitelist-source-range');
  const allowSources = read.ranges('allowlist-source-range') ?? earlierName;
  const denySources = read.ranges('denylist-source-range');
  const bodyBytesMax = read.value('proxy-body-size', 'a size such as 8m', (text) => {
    const [, number, unit = ''] = /^(\d{1,10})([kmg]?)$/.exec(text.toLowerCase()) ?? [];
    return number === undefined ? undefined : Number(number) * 1_024 ** ['', 'k', 'm', 'g'].indexOf(unit);
  });
  const timeouts = ['proxy-read-timeout', 'proxy-send-timeout'].flatMap((name) => read.seconds(name) ?? []);
  const cors = corsOf(read);
  return {
    ...(allowSources && { allowSources }),
    ...(denySources && { denySources }),
    ...(bodyBytesMax ? { bodyBytesMax } : {}),
    ...(cors && { cors }),
    ...(timeouts.length > 0 && { timeoutMs: Math.min(Math.max(...timeouts), timeoutSecondsMax) * 1_000 }),
  };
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

function externalAuth(read: AnnotationReader): IngressOptions['auth'] {
  const urlOf = (name: string): string | undefined =>
    read.value(name, 'an http or https URL with no other variable than $host', (text) => {
      // The proxy appends `rd` itself.
      const url = text.replace(/[?&]rd=[^&]*\$[^&]*$/, '').replaceAll(/\$(?:best_)?http_host/g, '$host');
      return /^https?:\/\/[^\s$]+$/.test(url.replaceAll('$host', 'host')) ? url : undefined;
    });
  const [url, signInUrl] = [urlOf('auth-url'), urlOf('auth-signin')];
  const responseHeaders = read.headerNames('auth-response-headers');
  if (url === undefined) return undefined;
  return { url, ...(signInUrl !== undefined && { signInUrl }), ...(responseHeaders && { responseHeaders }) };
}

function redirectOf(read: AnnotationReader, name: string, defaultStatus: 301 | 302): RouteAction | undefined {
  const code = read.matching(`${name}-code`, '301, 302, 303, 307 or 308', /^30[12378]$/);
  return read.value(name, 'an http or https URL without a query, optionally ending in $request_uri', (text) => {
    const [, scheme, host = '', port, path = '', keepsPath] =
      /^(https?):\/\/([^/:$]+)(?::(\d{1,5}))?(\/[^\s$?#]*)?(\$request_uri)?$/.exec(text) ?? [];
    if (scheme === undefined || checkDnsSubdomain(host.toLowerCase()) !== undefined) return undefined;
    return {
      type: 'redirect',
      status: Number(code ?? defaultStatus) as 301,
      scheme: scheme as 'http',
      host: host.toLowerCase(),
      ...(port !== undefined && { port: Number(port) }),
      path:
        keepsPath === undefined
          ? { type: 'full', value: path || '/' }
          : { type: 'prefix', from: '/', value: path || '/' },
    };
  });
}
