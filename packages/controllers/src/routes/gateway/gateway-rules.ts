import {
  type PathMatch,
  type PathRewrite,
  type ProxyRoute,
  type ProxyRule,
  type RouteAction,
  type RouteFilter,
  type RouteTarget,
  resources,
  type Stored,
  type ValueMatch,
} from '@berth/api';
import { parseDurationMs } from '@berth/api/basics';
import type {
  GatewayBackendReference,
  GatewayPathModifier,
  GatewayRoute,
  GatewayRouteFilter,
  GatewayRouteMatch,
  GatewayRouteRule,
  GatewayValueMatch,
} from '@berth/api/ingress';
import { ruleExpressions, ruleFault, ruleLines } from '@berth/proxy';
import { objectKey } from '../../object-key.ts';
import { defaultEntrance } from '../entrances/entrances.ts';
import { coveringMatch, literalStart, patternError, widerMatch } from '../inputs/path-patterns.ts';
import { type Fault, namespaceOf, protocolOf, servicePort } from '../inputs/route-inputs.ts';
import type { RouteCost, RouteMeter } from '../inputs/route-meter.ts';
import type { StepView } from '../inputs/step-cache.ts';
import { type ResolvedMiddlewares, resolveMiddlewares } from '../middleware/middleware-resolver.ts';
import { backendPolicies, type CompiledPolicy } from './backend-tls.ts';
import { isCoreKind, permittedKey } from './gateway-references.ts';

/** Of the rules that match a request, the one with the highest rank wins. Ranks are compared element by element. */
export interface RankedRule {
  readonly rule: ProxyRule;
  readonly rank: readonly number[];
}

/** The rules of an HTTPRoute, GRPCRoute or TLSRoute. */
export interface CompiledRules {
  /** The table entries, by key. */
  readonly routes: ReadonlyMap<string, ProxyRoute>;
  readonly rules: readonly RankedRule[];
  /** What the rules cost on each host that has them. */
  readonly hostCost: RouteCost;
  /** Why the proxy rejects rules. It responds to their requests with status 500. */
  readonly rejected: readonly string[];
  /** A message for each rule that cannot be served. */
  readonly invalid: readonly string[];
  readonly unresolved: readonly Fault[];
  /** About options of middlewares that are ignored. */
  readonly warnings: readonly string[];
  /** The BackendTLSPolicies of its backends. */
  readonly policies: ReadonlySet<CompiledPolicy>;
}

interface RuleContext {
  readonly view: StepView;
  readonly route: Stored<GatewayRoute>;
  readonly meter: RouteMeter;
  readonly unresolved: Fault[];
  readonly warnings: Set<string>;
  readonly policies: Set<CompiledPolicy>;
}

const backendFilters: ReadonlySet<string> = new Set(['RequestHeaderModifier', 'ResponseHeaderModifier']);
const ruleFilters: ReadonlySet<string> = new Set([
  ...backendFilters,
  'RequestRedirect',
  'URLRewrite',
  'CORS',
  'ExtensionRef',
]);
const middlewareKinds: ReadonlySet<string> = new Set(['RouteMiddleware.berth.dev', 'Middleware.traefik.io']);
const failing: RouteAction = { type: 'respond', status: 500 };

export function compileRules(view: StepView, meter: RouteMeter, route: Stored<GatewayRoute>): CompiledRules {
  const context: RuleContext = { view, route, meter, unresolved: [], warnings: new Set(), policies: new Set() };
  const source = { kind: route.kind, namespace: namespaceOf(route), name: route.metadata.name };
  const routes = new Map<string, ProxyRoute>();
  const rules: RankedRule[] = [];
  const invalid: string[] = [];
  const rejected = new Set<string>();
  for (const [index, rule] of (route.spec?.rules ?? []).entries()) {
    const key = `route ${route.kind} ${objectKey(route)} ${index}`;
    const matches = matchesOf(key, rule);
    const regexError = matches
      .flatMap((match) => ruleExpressions(match.rule))
      .map((pattern) => patternError(meter, pattern))
      .find((error) => error !== undefined);
    const error = regexError ?? unsupportedPart(rule);
    if (error !== undefined) invalid.push(`spec.rules[${index}]: ${error}`);
    const faults = matches.map((match) => ruleFault(match.rule));
    const isValid = error === undefined && faults.every((fault) => fault === undefined);
    // A filter may protect the backend, so the requests of an unsupported rule fail, and reach no other rule.
    const entry: ProxyRoute = { kind: 'route', source, ...(isValid ? stepsOf(context, rule) : { action: failing }) };
    for (const fault of [meter.chargeRoute(entry), ...(regexError === undefined ? faults : [])])
      if (fault !== undefined) rejected.add(fault);
    routes.set(key, entry);
    rules.push(...matches.map((match, at) => (faults[at] === undefined ? match : withoutFaults(match))));
  }
  const { policies, unresolved } = context;
  return {
    routes,
    rules,
    hostCost: hostCostOf(meter, rules),
    rejected: [...rejected],
    invalid,
    unresolved,
    warnings: [...context.warnings],
    policies,
  };
}

/** Matches at least the same requests, without the conditions that the proxy would reject. */
function withoutFaults({ rank, rule }: RankedRule): RankedRule {
  const { path, route } = rule;
  const valid = (list: readonly ValueMatch[] = []) =>
    list.filter((match) => ruleFault({ route, path: { type: 'prefix', value: '/' }, headers: [match] }) === undefined);
  const covering = ruleFault({ route, path }) === undefined ? path : widerMatch(path);
  return { rank, rule: { ...rule, path: covering, headers: valid(rule.headers), query: valid(rule.query) } };
}

/**
 * The rules of a route that is over a limit. They match at least the same requests, and respond with 503. The second
 * form is a single rule for the prefix that all paths have in common.
 */
export function closedRules(
  route: Stored<GatewayRoute>,
  meter?: RouteMeter,
): readonly [each: CompiledRules, common: CompiledRules] {
  const key = `route ${route.kind} ${objectKey(route)} unavailable`;
  const source = { kind: route.kind, namespace: namespaceOf(route), name: route.metadata.name };
  const entry: ProxyRoute = { kind: 'route', source, action: { type: 'respond', status: 503 } };
  const closed = (rules: readonly RankedRule[]): CompiledRules => {
    const routes = new Map(rules.map(({ rule }) => [rule.route, entry]));
    return {
      routes,
      rules,
      hostCost: hostCostOf(meter, rules),
      rejected: [],
      invalid: [],
      unresolved: [],
      warnings: [],
      policies: new Set(),
    };
  };
  const matches = (route.spec?.rules ?? []).flatMap((rule, index) => matchesOf(`${key} ${index}`, rule));
  const exact = (list: readonly ValueMatch[] = []) => list.filter(({ type }) => type === 'exact');
  const each = matches.map(({ rank, rule }) => ({
    rank,
    rule: { ...rule, path: coveringMatch(meter, rule.path), headers: exact(rule.headers), query: exact(rule.query) },
  }));
  const path: PathMatch = { type: 'prefix', value: commonPrefix(matches.map(({ rule }) => rule.path)) };
  const highest = matches.toSorted(compareRanks).slice(0, 1);
  return [closed(each), closed(highest.map(({ rank }) => ({ rank, rule: { route: key, path } })))];
}

function commonPrefix(paths: readonly PathMatch[]): string {
  const starts = paths.map(({ type, value }) => (type === 'regex' ? literalStart(value) : `${value}/`)).sort();
  const [first = '', last = ''] = [starts[0], starts.at(-1)];
  let length = 0;
  while (length < first.length && first[length] === last[length]) length += 1;
  return /^\/.*(?=\/)/.exec(first.slice(0, length))?.[0] ?? '/';
}

/** The sort is stable, so equal ranks keep the order of age and position. */
export function compareRanks(left: RankedRule, right: RankedRule): number {
  return left.rank.map((value, at) => (right.rank[at] ?? 0) - value).find((difference) => difference !== 0) ?? 0;
}

function matchesOf(key: string, { matches }: GatewayRouteRule): readonly RankedRule[] {
  return (matches?.length ? matches : [{}]).map((match) => rankedRule(key, match));
}

function hostCostOf(meter: RouteMeter | undefined, rules: readonly RankedRule[]): RouteCost {
  return {
    lines: rules.reduce((sum, { rule }) => sum + ruleLines(rule), 0),
    steps: 0,
    paths: rules.length,
    instructions:
      meter?.chargeExpressions(
        rules.flatMap(({ rule }) => ruleExpressions(rule)),
        0,
      ) ?? 0,
  };
}

function unsupportedPart(rule: GatewayRouteRule): string | undefined {
  const filter = rule.filters?.find(({ type }) => !ruleFilters.has(type));
  if (filter !== undefined) return `the filter ${filter.type} is not supported`;
  const foreign = extensionsOf(rule).find(({ group, kind }) => !middlewareKinds.has(`${kind}.${group}`));
  if (foreign !== undefined)
    return `the filter ExtensionRef is not supported for the kind ${foreign.kind}; name a RouteMiddleware of the group berth.dev`;
  const ofBackend = rule.backendRefs
    ?.flatMap(({ filters = [] }) => filters)
    .find(({ type }) => !backendFilters.has(type));
  if (ofBackend !== undefined) return `the filter ${ofBackend.type} is not supported in backendRefs`;
  // Fields of the experimental channel.
  const field = ['retry', 'sessionPersistence'].find((name) => Object.hasOwn(rule, name));
  return field && `${field} is not supported`;
}

function extensionsOf({ filters = [] }: GatewayRouteRule): readonly NonNullable<GatewayRouteFilter['extensionRef']>[] {
  return filters.flatMap(({ extensionRef = { name: '' }, type }) => (type === 'ExtensionRef' ? extensionRef : []));
}

function middlewaresOf({ meter, route, view }: RuleContext, rule: GatewayRouteRule): ResolvedMiddlewares {
  const names = extensionsOf(rule).map(({ name }) => name);
  const shared = names.length === 0 ? [] : defaultEntrance(view).middlewareNamespaces;
  return resolveMiddlewares(view, { namespace: namespaceOf(route), shared, meter }, names);
}

function rankedRule(route: string, match: GatewayRouteMatch): RankedRule {
  const { method } = match;
  const headers = valueMatches(match.headers, (name) => name.toLowerCase());
  const query = valueMatches(match.queryParams, (name) => name);
  const [path, ...pathRank] = typeof method === 'object' ? grpcPath(method) : httpPath(match.path);
  return {
    rule: {
      route,
      path,
      ...(typeof method === 'string' && { method }),
      ...(headers.length > 0 && { headers }),
      ...(query.length > 0 && { query }),
    },
    rank: [...pathRank, Number(typeof method === 'string'), headers.length, query.length],
  };
}

type RankedPath = readonly [path: PathMatch, first: number, second: number];

/** Exact paths come first, then regular expressions, then prefixes, each with the longest first. */
function httpPath({ type, value = '/' }: GatewayRouteMatch['path'] = {}): RankedPath {
  if (type === 'Exact') return [{ type: 'exact', value }, 2_048, value.length];
  if (type === 'RegularExpression') return [{ type: 'regex', value }, 1, value.length];
  return [{ type: 'prefix', value }, 0, value.length];
}

/** The longest service comes first, then the longest method. */
function grpcPath({
  method = '',
  service = '',
  type,
}: Exclude<GatewayRouteMatch['method'], string | undefined>): RankedPath {
  const rank = [service.length, method.length + 1] as const;
  if (type === 'RegularExpression' || service === '')
    return [{ type: 'regex', value: `/(?:${service || '[^/]+'})/(?:${method || '[^/]+'})` }, ...rank];
  if (method === '') return [{ type: 'prefix', value: `/${service}` }, ...rank];
  return [{ type: 'exact', value: `/${service}/${method}` }, ...rank];
}

/** Of several matches with an equivalent name, only the first counts. */
function valueMatches(
  matches: readonly GatewayValueMatch[] | undefined,
  identity: (name: string) => string,
): readonly ValueMatch[] {
  return (matches ?? [])
    .filter(({ name }, at, all) => all.findIndex((other) => identity(other.name) === identity(name)) === at)
    .map(({ name, type, value }) => ({ name, type: type === 'RegularExpression' ? 'regex' : 'exact', value }));
}

function stepsOf(context: RuleContext, rule: GatewayRouteRule): Omit<ProxyRoute, 'kind' | 'source'> {
  const { errors, filters: middlewares, warnings } = middlewaresOf(context, rule);
  for (const message of errors) context.unresolved.push({ reason: 'BackendNotFound', message });
  for (const warning of warnings) context.warnings.add(warning);
  if (errors.length > 0) return { action: failing };
  const filters = [...middlewares, ...ownFilters(rule)];
  const { requestRedirect } = merged(rule.filters);
  const { hostname: host, path, port, scheme, statusCode: status = 302 } = requestRedirect ?? {};
  const destination = { ...(host !== undefined && { host }), ...(path && { path: pathRewrite(rule, path) }) };
  const targets = (rule.backendRefs ?? []).map((reference) => targetOf(context, reference));
  const isSticky = targets.some(
    ({ service }) =>
      service &&
      context.view.of(resources.services).get(`${service.namespace}/${service.name}`)?.spec.sessionAffinity ===
        'ClientIP',
  );
  return {
    ...(filters.length > 0 && { filters }),
    ...(isSticky && { affinity: { type: 'clientAddress' } }),
    ...(context.route.metadata.annotations?.['berth.dev/keep-path'] === 'true' && { keepPath: true }),
    action: requestRedirect
      ? { type: 'redirect', status, ...(scheme && { scheme }), ...(port && { port }), ...destination }
      : { type: 'forward', targets },
    ...timeoutOf(context.route, rule),
  };
}

function* ownFilters(rule: GatewayRouteRule): Iterable<RouteFilter> {
  const { cors, requestHeaderModifier, requestRedirect, responseHeaderModifier, urlRewrite } = merged(rule.filters);
  const { maxAge = 5, ...corsLists } = cors ?? {};
  if (responseHeaderModifier) yield { ...responseHeaderModifier, type: 'responseHeaders' };
  if (cors) yield { allowOrigins: [], ...corsLists, maxAgeSeconds: maxAge, type: 'cors' };
  if (requestRedirect) return;
  if (requestHeaderModifier) yield { ...requestHeaderModifier, type: 'requestHeaders' };
  if (urlRewrite?.hostname) yield { type: 'requestHeaders', set: [{ name: 'host', value: urlRewrite.hostname }] };
  if (urlRewrite?.path) yield { type: 'rewritePath', path: pathRewrite(rule, urlRewrite.path) };
}

type Filters = Omit<GatewayRouteFilter, 'type'>;

/** Each type of filter occurs at most once, and has a field of its own. */
function merged(filters: readonly GatewayRouteFilter[] = []): Filters {
  return Object.assign({}, ...filters) as Filters;
}

function headerChanges(filters: Filters): Pick<RouteTarget, 'requestHeaders' | 'responseHeaders'> {
  const { requestHeaderModifier: requestHeaders, responseHeaderModifier: responseHeaders } = filters;
  return { ...(requestHeaders && { requestHeaders }), ...(responseHeaders && { responseHeaders }) };
}

function pathRewrite({ matches }: GatewayRouteRule, modifier: GatewayPathModifier): PathRewrite {
  if (modifier.type === 'ReplaceFullPath') return { type: 'full', value: modifier.replaceFullPath || '/' };
  return { type: 'prefix', from: matches?.[0]?.path?.value ?? '/', value: modifier.replacePrefixMatch || '/' };
}

/** The longest timeout that the proxy accepts is about 24 days. */
const timeoutMsMax = 2_000_000_000;

function timeoutOf({ kind }: GatewayRoute, { timeouts = {} }: GatewayRouteRule): Pick<ProxyRoute, 'timeoutMs'> {
  // A gRPC stream may be silent for any time.
  if (kind === 'GRPCRoute') return { timeoutMs: 0 };
  const given = [timeouts.request, timeouts.backendRequest].flatMap((text) => (text && parseDurationMs(text)) ?? []);
  const limits = given.map(Number).filter((milliseconds) => milliseconds > 0);
  if (given.length === 0) return {};
  return { timeoutMs: limits.length === 0 ? 0 : Math.min(...limits, timeoutMsMax) };
}

function targetOf(context: RuleContext, reference: GatewayBackendReference): RouteTarget {
  const { meter, policies, route, unresolved, view } = context;
  const { filters, name, namespace = namespaceOf(route), weight = 1 } = reference;
  const key = isCoreKind(reference, 'Service')
    ? permittedKey(view, route, 'Service', reference)
    : { reason: 'InvalidKind', message: `backend ${name} must be a Service` };
  const port = typeof key === 'string' ? servicePort(view, key, reference.port ?? 0) : key;
  if ('reason' in port) {
    unresolved.push(port);
    return { weight };
  }
  const service = { namespace, name, port: port.port };
  if (route.kind === 'TLSRoute') return { weight, service };
  const applicable = view.result(backendPolicies, namespace).of(`${namespace}/${name}`, port.name);
  meter.charge({ steps: applicable.length });
  for (const policy of applicable) policies.add(policy);
  const tls = applicable[0]?.tls;
  if (applicable.length > 0 && tls === undefined) return { weight };
  // Only a policy turns TLS on. Otherwise, a route would be served without verification while its policy is missing.
  const protocol = route.kind === 'GRPCRoute' ? 'http2' : protocolOf(port).protocol;
  return { weight, service, ...(protocol && { protocol }), ...(tls && { tls }), ...headerChanges(merged(filters)) };
}
