import { given, type RouteFilter } from '@berth/api';
import { type MiddlewareSpec, middlewareDurationMs } from '@berth/api/ingress';
import { patternError } from '../inputs/path-patterns.ts';
import { basicAuthFilters, forwardAuthFilters } from './middleware-authentication.ts';
import type { MiddlewareContext, OptionsOf } from './middleware-context.ts';
import { headerFilters, redirectStatuses } from './middleware-headers.ts';

type Filters = readonly RouteFilter[];
type Compilers = {
  readonly [Type in Exclude<keyof MiddlewareSpec, 'chain'>]: (
    options: OptionsOf<Type>,
    context: MiddlewareContext,
  ) => Filters;
};

const originalHeader = 'X-Replaced-Path';
/** The proxy makes this many attempts for every route. */
const proxyAttempts = 4;
/** The proxy can measure a body without a declared length up to this size. */
const bufferedBytesMax = 16_384;
const trustRemedy = 'remove it, and list the proxies in front of Berth in spec.trustedProxies of the Entrance';

const compilers: Compilers = {
  addPrefix: ({ prefix = '' }) => [{ type: 'replaceInPath', pattern: '^/', value: `${withSlash(prefix)}/` }],
  basicAuth: basicAuthFilters,
  buffering({ maxRequestBodyBytes, maxResponseBodyBytes, retryExpression = '' }, { warn }) {
    if (maxResponseBodyBytes) warn('maxResponseBodyBytes is ignored; limit the size of responses in the application');
    if ((maxRequestBodyBytes ?? 0) > bufferedBytesMax)
      warn(
        'maxRequestBodyBytes applies only to requests that declare their length; limit the others in the application',
      );
    if (retryExpression.includes('ResponseCode'))
      warn('retryExpression is ignored, and only failed connections are retried; retry in the client');
    return maxRequestBodyBytes ? [{ type: 'bodyLimit', bytesMax: maxRequestBodyBytes }] : [];
  },
  compress({ encodings = ['gzip'], excludedContentTypes = [], includedContentTypes = [] }, { warn }) {
    if (
      includedContentTypes.length === 0 &&
      excludedContentTypes.some((type) => /^text\/(?!event-stream)|json|xml|script/.test(type))
    )
      warn('excludedContentTypes is ignored; list the types to compress in includedContentTypes');
    if (encodings.includes('gzip'))
      return [{ type: 'compress', ...(includedContentTypes.length > 0 && { contentTypes: includedContentTypes }) }];
    warn('responses are not compressed, because the proxy has only gzip; add gzip to encodings');
    return [];
  },
  forwardAuth: forwardAuthFilters,
  headers: headerFilters,
  inFlightReq: ({ amount = 0, sourceCriterion }, context) => [
    { type: 'concurrencyLimit', requestsMax: amount, key: limitKey(sourceCriterion, context) ?? '$host' },
  ],
  ipAllowList: allowListFilters,
  ipWhiteList: allowListFilters,
  rateLimit({ average = 0, burst = 1, period = 1, sourceCriterion }, context) {
    if (average === 0) return [];
    const periodMs = Math.ceil(middlewareDurationMs(period) || 1_000);
    const key = limitKey(sourceCriterion, context);
    return [{ type: 'rateLimit', requests: average, periodMs, burst: Math.max(burst, 1), ...given({ key }) }];
  },
  redirectRegex: (options, context) =>
    replacing(options, context, (change) => ({ type: 'redirectUrl', ...change, ...redirectStatuses(options) })),
  redirectScheme({ port, scheme, ...options }, { refuse }) {
    if (scheme !== 'http' && scheme !== 'https')
      return refuse(`scheme is ${JSON.stringify(scheme)}, but must be http or https`);
    const statuses = redirectStatuses(options);
    if ([0, scheme === 'http' ? 80 : 443].includes(Number(port ?? 0)))
      return [{ type: 'redirectScheme', scheme, ...statuses }];
    // A request with the right scheme is redirected too, if it names another port.
    return [
      { type: 'redirectUrl', pattern: '^https?://([^/:]+)(?::[0-9]+)?', value: `${scheme}://$1:${port}`, ...statuses },
    ];
  },
  replacePath: ({ path = '' }) => [
    { type: 'rewritePath', path: { type: 'full', value: withSlash(path) }, originalHeader },
  ],
  replacePathRegex: (options, context) =>
    replacing(options, context, (change) => ({ type: 'replaceInPath', ...change, originalHeader })),
  retry({ attempts = 0 }, { warn }) {
    if (attempts > proxyAttempts)
      warn(
        `attempts is ${attempts}, but the proxy makes ${proxyAttempts}; lower it, and give the pods a readiness probe`,
      );
    return [];
  },
  stripPrefix: ({ prefixes = [] }) => [{ type: 'stripPrefix', prefixes }],
  stripPrefixRegex({ regex = [] }, { meter, refuse }) {
    const [error] = regex.flatMap((pattern) => patternError(meter, pattern) ?? []);
    return error === undefined ? [{ type: 'stripPrefix', patterns: regex }] : refuse(`regex ${error}`);
  },
};

/** `spec` must be valid, and not a chain. */
export function middlewareFilters(spec: MiddlewareSpec, context: MiddlewareContext): Filters {
  return Object.entries(spec).flatMap(([type, options]) =>
    compilers[type as keyof Compilers](options as never, context),
  );
}

function withSlash(path: string): string {
  return path.startsWith('/') ? path : `/${path}`;
}

function readsForwardedFor({ depth = 0, excludedIPs = [] }: OptionsOf<'ipAllowList'>['ipStrategy'] = {}): boolean {
  return depth > 0 || excludedIPs.length > 0;
}

function allowListFilters(
  { ipStrategy, rejectStatusCode, sourceRange = [] }: OptionsOf<'ipAllowList'>,
  { refuse }: MiddlewareContext,
): Filters {
  // The address of a proxy in front is often in the list, which would then admit every client.
  if (readsForwardedFor(ipStrategy)) return refuse(`ipStrategy is not supported; ${trustRemedy}`);
  return [{ type: 'sources', allow: sourceRange, ...(rejectStatusCode ? { status: rejectStatusCode } : {}) }];
}

function limitKey(
  criterion: OptionsOf<'rateLimit'>['sourceCriterion'],
  { warn }: MiddlewareContext,
): string | undefined {
  const { ipStrategy, requestHeaderName, requestHost } = criterion ?? {};
  if (readsForwardedFor(ipStrategy)) warn(`sourceCriterion.ipStrategy is ignored; ${trustRemedy}`);
  if (ipStrategy !== undefined) return '$remote_addr';
  if (requestHeaderName) return `$http_${requestHeaderName.toLowerCase().replaceAll('-', '_')}`;
  return requestHost ? '$host' : undefined;
}

/** Quoted text, an escape, a class, or the start of a capturing group with its name. */
const groupTokens = /\\Q.*?(?:\\E|$)|\\.|\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]\\])*\]|\((?:\?P?<(\w+)>|(?!\?))/gs;

/** Translates Go's `$1`, `${1}` and `$name`. As in Go, a group that does not exist is empty. */
function replacing(
  { regex = '', replacement = '' }: OptionsOf<'replacePathRegex'>,
  { meter, refuse }: MiddlewareContext,
  filter: (change: { readonly pattern: string; readonly value: string }) => RouteFilter,
): Filters {
  const pattern = regex.trim();
  const error = patternError(meter, pattern);
  if (error !== undefined) return refuse(`regex ${error}`);
  const groups = [...pattern.matchAll(groupTokens)].filter(([token]) => token.startsWith('('));
  const numbers = new Map(groups.flatMap(([, name], at) => [[`${at + 1}`, at + 1] as const, [name, at + 1] as const]));
  let isExpressible = !replacement.includes('$$');
  const value = replacement.trim().replaceAll(/\$(?:\{(\w+)\}|(\w+))/g, (_all, braced?: string, plain?: string) => {
    const name = braced ?? plain;
    const number = numbers.get(name);
    if (name === '0' || (number ?? 0) > 9) isExpressible = false;
    return number === undefined ? '' : `$${number}`;
  });
  if (isExpressible) return [filter({ pattern, value })];
  return refuse(
    `replacement is ${JSON.stringify(replacement.slice(0, 200))}, but may use $ only for the groups 1 to 9; write a dollar sign as %24`,
  );
}
