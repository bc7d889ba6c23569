import type { CorsPolicy, HeaderChanges, HeaderValue, ResponseHeadersFilter } from '@berth/api';
import { literalPattern } from '@berth/api/ingress';
import { BoundedExpression } from './bounded-expression.ts';
import { literal, namedFetch, word } from './config-text.ts';
import { type FilterContext, type FilterRules, formatInto, isSet, when } from './filter-context.ts';
import { withVariables } from './request-variables.ts';

type ResponseRules = NonNullable<FilterRules['response']>;

export function headerValue({ value, hasVariables }: HeaderValue): string {
  return hasVariables === true ? withVariables(value) : literal(value);
}

/** Keeps an expression below PCRE's limit of size. */
const namesPerRule = 32;

/** Removes the other spellings of these headers. Many application servers read `_` and `.` in a name as `-`. */
export function lookalikeRules(headers: readonly string[]): string[] {
  const names = headers.filter((name) => /[-_.]/.test(name)).map((name) => literalPattern(name.toLowerCase()));
  const spellings = [...Map.groupBy(names, (name) => name.replaceAll(/[-_]|\\\./g, '[-_.]'))];
  const patterns = spellings.map(([any, own]) => `(?=${any}$)(?!${[...new Set(own)].join('|')})`);
  const condition = when(...(/[_.]/.test(names.join('')) ? [] : [isSet('odd_names')]));
  return [...Map.groupBy(patterns, (_, at) => Math.floor(at / namesPerRule)).values()].map(
    (group) => `http-request del-header ${word(`^(?:${group.join('|')})`)} -m reg${condition}`,
  );
}

export function requestHeaderRules({ set = [], add = [], remove = [] }: HeaderChanges): string[] {
  return [
    ...remove.map((name) => `http-request del-header ${word(name)}`),
    ...set.map((header) => `http-request set-header ${word(header.name)} ${headerValue(header)}`),
    ...add.map((header) => `http-request add-header ${word(header.name)} ${headerValue(header)}`),
    ...lookalikeRules([...remove, ...[...set, ...add].map(({ name }) => name)]),
  ];
}

export function responseHeaderRules(filter: ResponseHeadersFilter, { id }: FilterContext): FilterRules {
  const { set = [], add = [], remove = [] } = filter;
  const conditions = [
    ...(filter.httpsOnly === true ? ['{ var(txn.scheme) -m str https }'] : []),
    ...(filter.successOnly === true ? ['{ status 200:399 }'] : []),
  ];
  const request: string[] = [];
  const assignment = (header: HeaderValue): string => {
    if (header.hasVariables !== true || !header.value.includes('$'))
      return `${word(header.name)} ${literal(header.value)}`;
    // The request is no longer available when the response arrives.
    const variable = `${id}_value${request.length}`;
    request.push(...formatInto(variable, headerValue(header)));
    return `${word(header.name)} %[var(txn.${variable})]`;
  };
  const isMissing = (name: string) =>
    filter.keepExisting === true ? [`!{ ${namedFetch('res.fhdr', name)} -m found }`] : [];
  const response: ResponseRules = [
    ...remove.map((name) => [`del-header ${word(name)}`, ...conditions] as const),
    ...set.map((header) => [`set-header ${assignment(header)}`, ...conditions, ...isMissing(header.name)] as const),
    ...add.map((header) => [`add-header ${assignment(header)}`, ...conditions] as const),
  ];
  return { request, response };
}

export function corsRules(cors: CorsPolicy, { id, list, steps }: FilterContext): FilterRules {
  const { allowOrigins, allowOriginPatterns = [] } = cors;
  const isTraefik = cors.dialect === 'traefik';
  const origins = allowOrigins.map((each) => each.replace(/^(http:.*):80$|^(https:.*):443$/, '$1$2').toLowerCase());
  const exact = origins.filter((each) => !each.includes('*'));
  const expressions = [
    ...origins
      .filter((each) => each.includes('*'))
      .map((each) => new BoundedExpression(originPattern(each), 'whole', steps, { ignoreCase: true })),
    ...allowOriginPatterns.map((each) => new BoundedExpression(each, 'part', steps)),
  ];
  const origin = `var(txn.${id}_sent)`;
  const remember = (name: string, sample: string) => `http-request set-var(txn.${id}_${name}) ${sample}`;
  const request = [
    remember('sent', 'req.fhdr(origin)'),
    ...(exact.length === 0 ? [] : [`${remember('origin', origin)} if { ${origin},lower -m str -f ${list(exact)} }`]),
    ...expressions.flatMap((each) => [each.guard(origin), `${remember('origin', origin)} if ${each.matches(origin)}`]),
    ...(isTraefik && allowOrigins.includes('*') ? [remember('origin', 'str(*)')] : []),
    `${remember('method', 'req.fhdr(access-control-request-method)')} if METH_OPTIONS { req.fhdr(origin) -m found }`,
    remember('headers', 'req.fhdr(access-control-request-headers)'),
    `http-request return status ${isTraefik ? 200 : 204} if ${isSet(`${id}_method`)}`,
  ];
  return { request, response: isTraefik ? traefikCorsHeaders(cors, id) : gatewayCorsHeaders(cors, id) };
}

function corsHeader(name: string, value: string, ...conditions: string[]): ResponseRules {
  return value === literal('') ? [] : [[`set-header access-control-${name} ${value}`, ...conditions]];
}

function gatewayCorsHeaders(cors: CorsPolicy, id: string): ResponseRules {
  const { allowMethods = [], allowHeaders = [], allowCredentials = false, maxAgeSeconds = 5 } = cors;
  const [allowed, preflight] = [isSet(`${id}_origin`), isSet(`${id}_method`)];
  // With credentials, browsers read `*` as a name.
  const exposed = (cors.exposeHeaders ?? []).filter((name) => name !== '*' || !allowCredentials);
  const list = (name: string, names: readonly string[], variable: string) =>
    names.includes('*')
      ? corsHeader(name, `%[var(txn.${variable})]`, allowed, preflight, isSet(variable))
      : corsHeader(name, literal(names.join(', ')), allowed, preflight);
  return [
    ['del-header access-control- -m beg'],
    ['add-header vary Origin'],
    ...corsHeader('allow-origin', `%[var(txn.${id}_origin)]`, allowed),
    ...(allowCredentials ? corsHeader('allow-credentials', 'true', allowed) : []),
    ...corsHeader('expose-headers', literal(exposed.join(', ')), allowed),
    ...list('allow-methods', allowMethods, `${id}_method`),
    ...list('allow-headers', allowHeaders, `${id}_headers`),
    ...corsHeader('max-age', String(maxAgeSeconds), allowed, preflight),
  ];
}

function traefikCorsHeaders(cors: CorsPolicy, id: string): ResponseRules {
  const { allowMethods = [], allowHeaders = [], exposeHeaders = [], maxAgeSeconds } = cors;
  const preflight = isSet(`${id}_method`);
  return [
    ...corsHeader('allow-origin', `%[var(txn.${id}_origin)]`, isSet(`${id}_origin`)),
    ...(cors.allowCredentials === true ? corsHeader('allow-credentials', 'true') : []),
    ...corsHeader('expose-headers', literal(exposeHeaders.join(',')), `!${preflight}`),
    ...corsHeader('allow-methods', literal(allowMethods.join(',')), preflight),
    ...corsHeader('allow-headers', literal(allowHeaders.join(',')), preflight),
    ...corsHeader('max-age', literal(String(maxAgeSeconds ?? '')), preflight),
    ...(cors.addVary === true
      ? [['add-header vary Origin', `!${preflight}`, '!{ res.hdr(vary) -m str Origin }'] as const]
      : []),
  ];
}

function originPattern(origin: string): string {
  return origin === '*' ? '.+' : origin.split('*').map(literalPattern).join('[a-z0-9.-]+');
}
