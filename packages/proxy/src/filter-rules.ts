import { type ProxyRoute, type RouteFilter, type SourcesFilter, unreachable } from '@berth/api';
import type { RequestReason } from '@berth/api/requests';
import { basicAuthRules, forwardAuthRules } from './auth-rules.ts';
import { BoundedExpression, requestStepsMax } from './bounded-expression.ts';
import { word } from './config-text.ts';
import { decodedPaths, rewrittenPathRules } from './decoded-paths.ts';
import {
  type FilterContext,
  type FilterRules,
  inRanges,
  isAdmitted,
  isSet,
  type RouteContext,
  when,
} from './filter-context.ts';
import { corsRules, requestHeaderRules, responseHeaderRules } from './header-rules.ts';
import { bodyLimitRules, concurrencyLimitRules, rateLimitRules } from './limit-rules.ts';
import { reasonRules } from './request-log.ts';
import { isProtection } from './route-filters.ts';
import { pathFilterRules, schemeRedirectRules, urlRedirectRules } from './url-rules.ts';

/** Event streams are left out, because compression would delay their events. */
const compressedTypes = [
  ...['html', 'plain', 'css', 'csv', 'xml', 'javascript', 'markdown'].map((type) => `text/${type}`),
  ...['json', 'ld+json', 'manifest+json', 'javascript', 'xml', 'xhtml', 'rss', 'atom', 'wasm'].map(
    (type) => `application/${type}`,
  ),
  'image/svg',
];

/** The other filters refuse only invalid requests. */
const filterReasons: Partial<Record<RouteFilter['type'], RequestReason>> = {
  sources: 'source-range',
  basicAuth: 'password',
  forwardAuth: 'authentication',
  rateLimit: 'rate-limit',
  concurrencyLimit: 'concurrency-limit',
  bodyLimit: 'body-size',
  cors: 'preflight',
  redirectScheme: 'redirect',
  redirectUrl: 'redirect',
  respond: 'fixed-response',
};

/** The rules of the filters. `prefix` tells several lists in one backend apart. */
export function filterRules(filters: readonly RouteFilter[], context: RouteContext, prefix = 'f'): string[] {
  const counts = new Map<string, number>();
  const requests: (readonly string[])[] = [];
  const responses: string[][] = [];
  const steps = requestStepsMax / filters.reduce((sum, filter) => sum + evaluationsOf(filter), 1);
  const lastRewrite = filters.findLastIndex(cutsPath);
  for (const [position, filter] of filters.entries()) {
    const [id, ordinal] = [`${prefix}${position}`, counts.get(filter.type) ?? 0];
    counts.set(filter.type, ordinal + 1);
    const { request, response = [] } = rulesOf(filter, { ...context, id, ordinal, steps });
    const reached = response.length > 0 && requests.some(({ length }) => length > 0) ? [isSet(id)] : [];
    requests.push(
      reached.map(() => `http-request set-var(txn.${id}) bool(1)`),
      request.length > 0 ? reasonRules(context, filterReasons[filter.type]) : [],
      request,
      position === lastRewrite ? rewrittenPathRules : [],
    );
    // `http-after-response` also covers the responses that the proxy makes itself.
    responses.unshift(
      response.map(([action, ...conditions]) => `http-after-response ${action}${when(...reached, ...conditions)}`),
    );
  }
  return [...requests, ...responses].flat();
}

function cutsPath(filter: RouteFilter): boolean {
  return filter.type === 'rewritePath'
    ? filter.path.type === 'regex'
    : ['replaceInPath', 'stripPrefix'].includes(filter.type);
}

/** How often a filter evaluates regular expressions at most, with their guards. */
function evaluationsOf(filter: RouteFilter): number {
  if (filter.type === 'cors')
    return (
      2 * (filter.allowOrigins.filter((each) => each.includes('*')).length + (filter.allowOriginPatterns?.length ?? 0))
    );
  if (filter.type === 'respond') return filter.pathPattern === undefined ? 0 : 2 * (1 + decodedPaths.length);
  if (filter.type === 'redirectUrl')
    return 4 + (filter.hasVariables === true ? new Set(filter.value.match(/\$[1-9]/g)).size : 0);
  return cutsPath(filter) ? 4 : 0;
}

function rulesOf(filter: RouteFilter, context: FilterContext): FilterRules {
  switch (filter.type) {
    case 'sources':
      return { request: sourceRules(filter, context) };
    case 'basicAuth':
      return { request: basicAuthRules(filter, context) };
    case 'forwardAuth':
      return { request: forwardAuthRules(filter, context) };
    case 'rateLimit':
      return { request: rateLimitRules(filter, context) };
    case 'concurrencyLimit':
      return { request: concurrencyLimitRules(filter, context) };
    case 'bodyLimit':
      return { request: bodyLimitRules(filter.bytesMax, context) };
    case 'requestHeaders':
      return { request: requestHeaderRules(filter) };
    case 'responseHeaders':
      return responseHeaderRules(filter, context);
    case 'cors':
      return corsRules(filter, context);
    case 'rewritePath':
    case 'replaceInPath':
    case 'stripPrefix':
      return { request: pathFilterRules(filter, context) };
    case 'redirectScheme':
      return { request: schemeRedirectRules(filter) };
    case 'redirectUrl':
      return { request: urlRedirectRules(filter, context) };
    case 'compress': {
      const types = filter.contentTypes?.length ? filter.contentTypes : compressedTypes;
      return { request: ['compression algo gzip', `compression type ${types.map(word).join(' ')}`] };
    }
    case 'respond': {
      const { status, body = '', pathPattern } = filter;
      const content = body === '' ? '' : ` content-type text/plain string ${word(body)}`;
      const response = `http-request return status ${status}${content}`;
      if (pathPattern === undefined) return { request: [response] };
      const expression = new BoundedExpression(pathPattern, 'part', context.steps, { path: 'decoded' });
      const rules = (path: string) => [expression.guard(path), `${response} if ${expression.matches(path)}`];
      return { request: ['path', ...decodedPaths].flatMap(rules) };
    }
    default:
      return unreachable(filter);
  }
}

function sourceRules({ allow, deny = [], status = 403 }: SourcesFilter, context: RouteContext): string[] {
  const refusal = `http-request ${status === 403 ? 'deny deny_status' : 'return status'} ${status}`;
  return [
    ...(allow === undefined ? [] : [`${refusal} unless ${isAdmitted(context, allow)}`]),
    ...(deny.length === 0 ? [] : [`${refusal} if ${inRanges(context, 'var(txn.client)', deny)}`]),
  ];
}

/** A TLS stream has no requests, so a route that needs authentication admits none. */
export function streamRules(route: ProxyRoute, context: RouteContext): string[] {
  const refusal = 'tcp-request content reject';
  return (route.filters ?? []).flatMap((filter) => {
    if (filter.type !== 'sources') return isProtection(filter) ? [refusal] : [];
    const { allow, deny = [] } = filter;
    return [
      ...(allow === undefined ? [] : [`${refusal} unless ${inRanges(context, 'src', allow)}`]),
      ...(deny.length === 0 ? [] : [`${refusal} if ${inRanges(context, 'src', deny)}`]),
    ];
  });
}
