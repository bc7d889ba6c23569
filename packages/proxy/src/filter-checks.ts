import type {
  BasicAuthFilter,
  ConcurrencyLimitFilter,
  CorsPolicy,
  ExternalAuth,
  PathFilter,
  RateLimitFilter,
  RouteAffinity,
  RouteFilter,
  SchemeRedirectFilter,
} from '@berth/api';
import { parseAuthUrl } from './auth-url.ts';
import { hashFault } from './password-hashes.ts';
import {
  checkChoice,
  checkHeaderName,
  checkHeaders,
  checkInteger,
  checkPath,
  checkPattern,
  checkRanges,
  checkRewrite,
  checkText,
  checkToken,
  expect,
  integerMax,
  patternBytesMax,
} from './value-checks.ts';

const filtersMax = 100;
/** HAProxy has three counters for a request, and the namespace's share uses one. */
const concurrencyLimitsMax = 2;
/** These lists share one configuration line, which has at most 64 words. */
const wordsMax = 32;

export function checkFilters(filters: readonly RouteFilter[]): void {
  checkInteger('the number of filters', filters.length, 0, filtersMax);
  const { length } = filters.filter(({ type }) => type === 'concurrencyLimit');
  checkInteger('the number of concurrency limits', length, 0, concurrencyLimitsMax);
  for (const filter of filters) {
    expect(Object.hasOwn(checks, filter.type), 'the type of a filter', filter.type, 'known to this agent: upgrade it');
    (checks[filter.type] as (filter: RouteFilter) => void)(filter);
  }
}

const checks: { readonly [Type in RouteFilter['type']]: (filter: Extract<RouteFilter, { type: Type }>) => void } = {
  sources({ allow = [], deny = [], status }) {
    checkRanges('a source range', [...allow, ...deny]);
    checkStatus(status);
  },
  basicAuth: checkBasicAuth,
  forwardAuth: checkForwardAuth,
  rateLimit(filter) {
    checkLimit(filter);
    checkInteger('the rate limit', filter.requests, 1, integerMax);
    checkInteger('the period of the rate limit in milliseconds', filter.periodMs, 1, Number.MAX_SAFE_INTEGER);
    checkInteger('the burst', filter.burst, 1, integerMax);
  },
  concurrencyLimit(filter) {
    checkLimit(filter);
    checkInteger('the concurrency limit', filter.requestsMax, 0, integerMax);
  },
  requestHeaders: checkHeaders,
  responseHeaders: checkHeaders,
  cors: checkCors,
  rewritePath: checkPathFilter,
  replaceInPath: checkPathFilter,
  stripPrefix: checkPathFilter,
  redirectScheme: checkRedirect,
  redirectUrl(filter) {
    checkRedirect(filter);
    checkPattern('the redirected URL', filter.pattern);
    checkText('the redirect location', filter.value, patternBytesMax);
  },
  bodyLimit: ({ bytesMax }) => checkInteger('the body size limit', bytesMax, 0, Number.MAX_SAFE_INTEGER),
  compress({ contentTypes = [] }) {
    checkInteger('the number of compressed types', contentTypes.length, 0, wordsMax);
    for (const type of contentTypes) expect(/^[\w/.+-]{1,100}$/.test(type), 'a compressed type', type, 'a media type');
  },
  respond({ status, body = '', pathPattern }) {
    checkInteger('the status', status, 200, 599);
    checkText('the response body', body.replaceAll(/[\r\n]/g, ' '));
    if (pathPattern !== undefined) checkPattern('the path', pathPattern);
  },
};

function checkStatus(status = 200): void {
  checkInteger('the status', status, 200, 599);
}

function checkLimit({ key = '', scope = '', exempt, status }: RateLimitFilter | ConcurrencyLimitFilter): void {
  checkText('the key of a limit', key, patternBytesMax);
  checkText('the scope of a limit', scope, patternBytesMax);
  checkRanges('an exempt source range', exempt);
  checkStatus(status);
}

function checkBasicAuth({ realm, users, userHeader, exempt }: BasicAuthFilter): void {
  checkText('the realm', realm, patternBytesMax);
  checkRanges('an exempt source range', exempt);
  if (userHeader !== undefined) checkHeaderName(userHeader);
  for (const [at, { name, hash }] of users.entries()) {
    // Users come from Secrets, so the message has neither name nor hash.
    if (!/^[^\p{Cc}:]{1,256}$/u.test(name))
      throw new Error(`the name of user ${at + 1} must have 1 to 256 characters, and no colon or control character`);
    const fault = hashFault(hash);
    if (fault !== undefined) throw new Error(`the password of user ${at + 1} ${fault}`);
  }
}

function checkForwardAuth(auth: ExternalAuth): void {
  const { url, destination, cookies = [], renamedHeaders = [] } = auth;
  checkText('the authentication URL', url, patternBytesMax);
  expect(parseAuthUrl(url) !== undefined, 'the authentication URL', url, 'an http or https URL with a fixed host');
  checkChoice('the type of the destination', destination?.type, ['service', 'resolved']);
  if (destination?.type === 'resolved') checkRanges('an allowed destination', destination.allowed);
  checkChoice('the authentication dialect', auth.dialect, ['nginx', 'traefik']);
  checkToken('the authentication method', auth.method ?? 'GET');
  checkText('the sign-in URL', auth.signInUrl ?? '', patternBytesMax);
  checkToken('the sign-in parameter', auth.signInParameter ?? 'rd');
  checkRanges('an exempt source range', auth.exempt);
  checkHeaders({ set: auth.setHeaders ?? [] });
  // HAProxy takes names of at most 255 characters, and these get a prefix.
  for (const { name } of auth.setHeaders ?? []) checkText('a header name', name, 200);
  if (typeof cookies === 'string') checkChoice('the choice of cookies', cookies, ['always', 'onSuccess']);
  const renamed = renamedHeaders.flatMap(({ from, to }) => [from, to]);
  const { requestHeaders = [], responseHeaders = [], responseHeaderPrefixes = [] } = auth;
  for (const names of [requestHeaders, responseHeaders, responseHeaderPrefixes, renamed, [cookies].flat()]) {
    for (const name of names) checkHeaderName(name);
    checkText('the list of authentication headers', names.join(' '));
  }
}

function checkPathFilter(filter: PathFilter): void {
  if (filter.type === 'stripPrefix') {
    const { prefixes = [], patterns = [] } = filter;
    checkInteger('the number of removed prefixes', prefixes.length + patterns.length, 1, wordsMax);
    for (const prefix of prefixes) checkText('a removed prefix', prefix, patternBytesMax);
    for (const pattern of patterns) checkPattern('a removed prefix', pattern);
    return;
  }
  if (filter.originalHeader !== undefined) checkHeaderName(filter.originalHeader);
  checkRewrite(filter.type === 'rewritePath' ? filter.path : { ...filter, type: 'regex' });
}

export function checkRedirect(redirect: Partial<Omit<SchemeRedirectFilter, 'type'>>): void {
  const { status = 0, otherMethodsStatus, scheme, port = 80, exceptPrefixes = [] } = redirect;
  for (const code of [status, otherMethodsStatus]) checkChoice('the redirect status', code, [301, 302, 303, 307, 308]);
  checkChoice('the redirect scheme', scheme, ['http', 'https']);
  checkInteger('the redirect port', port, 1, 65_535);
  checkInteger('the number of paths without a redirect', exceptPrefixes.length, 0, wordsMax);
  for (const prefix of exceptPrefixes) checkPath('a path without a redirect', prefix);
}

export function checkAffinity(affinity: RouteAffinity): void {
  checkChoice('the type of affinity', affinity.type, ['cookie', 'clientAddress', 'hash']);
  if (affinity.type === 'hash') checkText('the hash key', affinity.key, patternBytesMax);
  if (affinity.type !== 'cookie') return;
  const { name, path = '/', domain = 'none', maxAgeSeconds = 0, sameSite } = affinity;
  checkToken("the cookie's name", name);
  expect(/^\/[!-:<-~]{0,1023}$/.test(path), "the cookie's path", path, 'a path without spaces or semicolons');
  expect(/^[\w.-]{1,253}$/.test(domain), "the cookie's domain", domain, 'a host name');
  checkInteger("the cookie's maximum age", maxAgeSeconds, 0, integerMax);
  checkChoice("the cookie's SameSite attribute", sameSite, ['None', 'Lax', 'Strict']);
}

function checkCors(cors: CorsPolicy): void {
  for (const origin of cors.allowOrigins)
    expect(
      /^(?:\*|[a-z]+:\/\/[\w*.:[\]-]{1,300})$/i.test(origin),
      'a CORS origin',
      origin,
      '* or SCHEME://HOST[:PORT]',
    );
  for (const pattern of cors.allowOriginPatterns ?? []) checkPattern('a CORS origin', pattern);
  for (const names of [cors.allowMethods ?? [], cors.allowHeaders ?? [], cors.exposeHeaders ?? []]) {
    for (const name of names) checkToken('a CORS method or header', name);
    checkText('a CORS list', names.join(', '));
  }
  checkInteger('the CORS maximum age', cors.maxAgeSeconds ?? 0, 0, integerMax);
}
