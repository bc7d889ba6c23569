import type { HostPattern, HTTPIngressPath, Ingress, PathMatch } from '@berth/api';
import {
  literalPattern,
  parseRequestMatch,
  type RequestMatch,
  refusedRouterAnnotation,
  requestMatchAnnotation,
  traefikAnnotationPrefix,
  traefikFlag,
  usualEntryPoint,
  wholeTextPattern,
} from '@berth/api/ingress';
import { ruleFault } from '@berth/proxy';
import { entranceOf } from '../entrances/entrances.ts';
import { everyHost } from '../inputs/host-patterns.ts';
import { patternError } from '../inputs/path-patterns.ts';
import type { RouteMeter } from '../inputs/route-meter.ts';
import type { StepView } from '../inputs/step-cache.ts';
import { type ResolvedMiddlewares, resolveMiddlewares } from '../middleware/middleware-resolver.ts';

const prefix = `${traefikAnnotationPrefix}router.`;
const pathMatchers = ['Path', 'PathPrefix', 'PathRegexp'] as const;

/** Which requests Traefik's annotations select. */
export interface TraefikRouter {
  /** True means HTTPS only. False means that a certificate causes no redirect. */
  readonly tls: boolean | undefined;
  readonly priority: number | undefined;
  /** Undefined if the paths have their usual meaning. */
  readonly pathMatcher: (typeof pathMatchers)[number] | undefined;
  readonly request: RequestMatch;
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

export interface TraefikOptions extends TraefikRouter, ResolvedMiddlewares {
  /** They belong in each rule of the Ingress. */
  readonly conditions: Omit<RequestMatch, 'pathPattern'>;
}

/** Needs no meter, so it also serves for an Ingress that is over a limit. */
export function traefikRouter({ metadata: { annotations = {} }, spec }: Ingress): TraefikRouter {
  const [errors, warnings]: [string[], string[]] = [[], []];
  const read = <T>(
    key: string,
    expected: string,
    parse: (text: string) => T | undefined,
    problems = errors,
  ): T | undefined => {
    const text = annotations[key]?.trim();
    const value = text ? parse(text) : undefined;
    if (text && value === undefined)
      problems.push(`annotation ${key} is ${JSON.stringify(text.slice(0, 200))}, but must be ${expected}`);
    return value;
  };
  const refusal = annotations[refusedRouterAnnotation];
  if (refusal !== undefined) errors.push(refusal.slice(0, 1_000));
  const hasPlaceholder = spec?.rules?.some(({ http }) => http?.paths.some(({ path }) => path?.includes('{')));
  if (hasPlaceholder && annotations[`${prefix}rulesyntax`]?.trim().toLowerCase() === 'v2')
    errors.push(
      `a path has a placeholder of Traefik 2; write a regular expression, and set ${prefix}pathmatcher to PathRegexp`,
    );
  const matcher = read(`${prefix}pathmatcher`, 'Path, PathPrefix or PathRegexp', (text) =>
    pathMatchers.find((each) => each === text),
  );
  // Traefik compares a prefix as text, so the middlewares or entry points of /admin also restrict /admin.php.
  const isRestricted =
    annotations[`${prefix}middlewares`] ||
    annotations[`${prefix}entrypoints`]?.split(',').some((name) => !usualEntryPoint.test(name.trim()));
  return {
    tls:
      read(`${prefix}tls`, 'true or false', traefikFlag) ??
      (annotations[`${prefix}tls.certresolver`] ? true : undefined),
    priority:
      read(
        `${prefix}priority`,
        'a whole number',
        (text) => (/^-?\d{1,19}$/.test(text) ? Number(text) : undefined),
        warnings,
      ) || undefined,
    pathMatcher: matcher ?? (isRestricted ? 'PathPrefix' : undefined),
    request: read(requestMatchAnnotation, 'JSON with pathPattern, method, headers or query', parseRequestMatch) ?? {},
    errors,
    warnings,
  };
}

export function traefikOptions(view: StepView, ingress: Ingress, meter: RouteMeter): TraefikOptions {
  const router = traefikRouter(ingress);
  const names = (ingress.metadata.annotations?.[`${prefix}middlewares`] ?? '')
    .split(',')
    .flatMap((name) => name.trim() || []);
  const shared = names.length === 0 ? [] : entranceOf(view, ingress).middlewareNamespaces;
  const resolved = resolveMiddlewares(view, { namespace: ingress.metadata.namespace ?? '', shared, meter }, names);
  const { pathPattern: _pattern, ...conditions } = router.request;
  const fault = conditionFault(conditions, meter);
  const errors = [
    ...router.errors,
    ...resolved.errors,
    ...(fault ? [`annotation ${requestMatchAnnotation}: ${fault}`] : []),
  ];
  return {
    ...router,
    ...resolved,
    errors,
    warnings: [...router.warnings, ...resolved.warnings],
    conditions: fault ? {} : conditions,
  };
}

function conditionFault(conditions: TraefikOptions['conditions'], meter: RouteMeter): string | undefined {
  const patterns = [...(conditions.headers ?? []), ...(conditions.query ?? [])].filter(({ type }) => type === 'regex');
  const [error] = patterns.flatMap(({ value }) => patternError(meter, value) ?? []);
  return error ?? ruleFault({ route: '', path: { type: 'prefix', value: '/' }, ...conditions });
}

/** Undefined if the path has its usual meaning. `pattern` is an expression that the user wrote. */
export function traefikMatch(
  { pathMatcher, request }: TraefikRouter,
  { path, pathType }: HTTPIngressPath,
): { readonly match: PathMatch; readonly pattern?: string } | undefined {
  const matching = (pattern: string) => ({ match: { type: 'regex', value: pattern }, pattern }) as const;
  if (request.pathPattern !== undefined) return matching(request.pathPattern);
  if (pathMatcher === undefined || pathType === 'Exact') return undefined;
  const value = path || '/';
  if (pathType !== 'Prefix' && pathMatcher === 'Path') return { match: { type: 'exact', value } };
  if (pathType !== 'Prefix' && pathMatcher === 'PathRegexp') return matching(wholeTextPattern(value));
  return value === '/' ? { match: { type: 'prefix', value } } : matching(`${literalPattern(value)}.*`);
}

/**
 * The rank of a path is its length, and Traefik's default priority is the length of the whole rule, so the rest of the
 * rule is subtracted. Low priorities stay above -1, the rank of a default backend.
 */
export function traefikRank({ priority }: TraefikRouter, host: HostPattern): number | undefined {
  if (priority === undefined) return undefined;
  const rank = priority - `${host === everyHost ? '' : `Host("${host}") && `}PathPrefix("")`.length;
  return rank >= 0 ? rank : rank / (1 - rank);
}
