import { given, type HeaderChanges, type RouteFilter } from '@berth/api';
import { patternError } from '../inputs/path-patterns.ts';
import type { MiddlewareContext, OptionsOf } from './middleware-context.ts';

type Options = OptionsOf<'headers'>;

/** Traefik keeps the method of every request other than GET. */
export function redirectStatuses({ permanent }: { readonly permanent?: boolean }): {
  readonly status: 301 | 302;
  readonly otherMethodsStatus: 307 | 308;
} {
  return permanent ? { status: 301, otherMethodsStatus: 308 } : { status: 302, otherMethodsStatus: 307 };
}

/** In Traefik's order: a preflight gets no other headers, and a custom header replaces a security header. */
export function headerFilters(options: Options, context: MiddlewareContext): readonly RouteFilter[] {
  const changing = (type: 'requestHeaders' | 'responseHeaders', headers: Readonly<Record<string, string>> = {}) =>
    Object.keys(headers).length === 0 ? [] : [{ type, ...changesOf(headers) }];
  // A middleware that sets one of its own sslProxyHeaders treats every request as HTTPS.
  const isSecure = Object.entries(options.sslProxyHeaders ?? {}).some(
    ([name, value]) => options.customRequestHeaders?.[name] === value,
  );
  const tls = isSecure ? { ...options, forceSTSHeader: true, sslRedirect: false } : options;
  return [
    ...corsFilters(options, context),
    ...changing('requestHeaders', options.customRequestHeaders),
    ...changing('responseHeaders', options.customResponseHeaders),
    ...(options.isDevelopment ? [] : [...redirectFilters(tls, context), ...hstsFilters(tls)]),
    ...changing('responseHeaders', securityHeaders(options)),
  ];
}

/** An empty value removes the header. Line breaks of a YAML block become spaces, as in Go. */
function changesOf(headers: Readonly<Record<string, string>>): HeaderChanges {
  const all = Object.entries(headers).map(([name, value]) => ({
    name,
    value: value.replaceAll(/[\r\n]/g, ' ').trim(),
  }));
  return {
    set: all.filter(({ value }) => value !== ''),
    remove: all.flatMap(({ name, value }) => (value === '' ? name : [])),
  };
}

function corsFilters(options: Options, { meter, refuse }: MiddlewareContext): readonly RouteFilter[] {
  const allowOriginPatterns = options.accessControlAllowOriginListRegex;
  const [error] = allowOriginPatterns?.flatMap((pattern) => patternError(meter, pattern) ?? []) ?? [];
  if (error !== undefined) return refuse(`accessControlAllowOriginListRegex ${error}`);
  const policy = given({
    allowOrigins: options.accessControlAllowOriginList,
    allowOriginPatterns,
    allowMethods: options.accessControlAllowMethods,
    allowHeaders: options.accessControlAllowHeaders,
    exposeHeaders: options.accessControlExposeHeaders,
    allowCredentials: options.accessControlAllowCredentials,
    maxAgeSeconds: options.accessControlMaxAge,
    addVary: options.addVaryHeader,
  });
  const isSet = Object.values(policy).some((value) => (Array.isArray(value) ? value.length > 0 : value));
  return isSet ? [{ type: 'cors', dialect: 'traefik', allowOrigins: [], maxAgeSeconds: 0, ...policy }] : [];
}

function redirectFilters(
  { sslForceHost, sslHost, sslRedirect, sslTemporaryRedirect }: Options,
  { warn }: MiddlewareContext,
): readonly RouteFilter[] {
  if (sslForceHost && sslHost) warn('sslForceHost is ignored, as in Traefik 3; use redirectRegex');
  if (!sslRedirect) return [];
  const status = sslTemporaryRedirect ? 307 : 301;
  if (!sslHost) return [{ type: 'redirectScheme', scheme: 'https', status }];
  return [{ type: 'redirectUrl', pattern: '^http://[^/]+', value: `https://${sslHost}`, status }];
}

function hstsFilters({
  forceSTSHeader,
  stsIncludeSubdomains,
  stsPreload,
  stsSeconds,
}: Options): readonly RouteFilter[] {
  if (!stsSeconds) return [];
  const value = `max-age=${stsSeconds}${stsIncludeSubdomains ? '; includeSubDomains' : ''}${stsPreload ? '; preload' : ''}`;
  return [{ type: 'responseHeaders', set: [{ name: 'Strict-Transport-Security', value }], httpsOnly: !forceSTSHeader }];
}

function securityHeaders(options: Options): Readonly<Record<string, string>> {
  const headers = {
    'X-Frame-Options': options.customFrameOptionsValue || (options.frameDeny && 'DENY'),
    'X-Content-Type-Options': options.contentTypeNosniff && 'nosniff',
    'X-XSS-Protection': options.customBrowserXSSValue || (options.browserXssFilter && '1; mode=block'),
    'Content-Security-Policy': options.contentSecurityPolicy,
    'Content-Security-Policy-Report-Only': options.contentSecurityPolicyReportOnly,
    'Referrer-Policy': options.referrerPolicy,
    'Permissions-Policy': options.permissionsPolicy,
    'Feature-Policy': options.featurePolicy,
  };
  return Object.fromEntries(Object.entries(headers).flatMap(([name, value]) => (value ? [[name, value]] : [])));
}
