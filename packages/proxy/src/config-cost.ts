import type { ProxyRoute, ProxyRule, RouteFilter, RouteTarget } from '@berth/api';
import { targetRules } from './backends.ts';
import type { RouteContext } from './filter-context.ts';
import { filterRules } from './filter-rules.ts';
import { isConditional } from './path-lookups.ts';

/** Long text counts as several lines. */
const lineLength = 200;
/** The heading, the namespace's share, the server options and the choice by weight. */
const backendLines = 5;
const authBackendLines = 12;
const externalLines = 6;
/** The ACLs of a conditional rule, and its lines for each form of the path. */
const conditionLines = 9;
const tableLines = 2;

/** The size of an entry in lines. The time does not depend on the length of its texts. */
export function sizeLines(entry: object): number {
  return Math.ceil(lengthOf(entry) / lineLength);
}

function lengthOf(value: unknown): number {
  if (typeof value !== 'object' || value === null) return String(value).length + 3;
  return Object.values(value).reduce((sum: number, each) => sum + lengthOf(each), 2);
}

/** The most lines that the backends of a valid route have, without their endpoints. */
export function routeLines(route: ProxyRoute): number {
  const { action } = route;
  let count = 0;
  const counted = (lines: number): string => {
    count += lines;
    return 'name';
  };
  const context = countingContext(route, counted);
  const linesOf = (rules: readonly string[]) =>
    rules.reduce((sum, { length }) => sum + Math.ceil(length / lineLength), 0);
  const shared = backendLines + linesOf(filterRules(route.filters ?? [], context));
  const targets: readonly RouteTarget[] =
    action.type === 'forward' && action.targets.length > 0 ? action.targets : [{ weight: 1 }];
  for (const target of targets)
    counted(
      shared + linesOf(targetRules(route, target, context)) + (target.external === undefined ? 0 : externalLines),
    );
  return count;
}

/** The most lines that a rule adds to one host of one frontend. */
export function ruleLines(rule: ProxyRule): number {
  const { headers = [], query = [] } = rule;
  return sizeLines(rule) + (isConditional(rule) ? conditionLines + headers.length + query.length : 0);
}

function countingContext({ source }: ProxyRoute, counted: (lines: number) => string): RouteContext {
  return {
    source,
    authSocket: 'socket',
    passwordSocket: 'socket',
    countsBodies: true,
    list: ({ length }) => counted(length),
    authBackend: () => counted(authBackendLines),
    concurrencyTable: () => counted(tableLines),
  };
}

export function ruleExpressions({ path, headers = [], query = [] }: Omit<ProxyRule, 'route'>): readonly string[] {
  return [path, ...headers, ...query].filter(({ type }) => type === 'regex').map(({ value }) => value);
}

export function filterExpressions(filter: RouteFilter): readonly string[] {
  if (filter.type === 'stripPrefix') return filter.patterns ?? [];
  if (filter.type === 'cors') return filter.allowOriginPatterns ?? [];
  if (filter.type === 'respond') return [filter.pathPattern ?? []].flat();
  const owner = filter.type === 'rewritePath' ? filter.path : filter;
  return 'pattern' in owner ? [owner.pattern] : [];
}

/** How often HAProxy compiles each expression of a valid filter. It is counted in the lines of the route's backends. */
export function expressionCopies(route: ProxyRoute, filter: RouteFilter): number {
  const { length } = filterExpressions(filter);
  if (length === 0) return 0;
  const lines = filterRules(
    [filter],
    countingContext(route, () => 'name'),
  );
  const backends = route.action.type === 'forward' ? route.action.targets.length || 1 : 1;
  // Only origins are compiled one by one.
  return (
    backends * Math.ceil((lines.join().match(/\(\*LIMIT_MATCH=/g)?.length ?? 1) / (filter.type === 'cors' ? length : 1))
  );
}
