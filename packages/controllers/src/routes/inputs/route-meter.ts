import { linearPattern, type ProxyRoute, patternSteps, type RouteFilter } from '@berth/api';
import {
  expressionCopies,
  expressionStepsMax,
  filterExpressions,
  routeFaults,
  routeLines,
  sizeLines,
} from '@berth/proxy';
import type { StepView } from './step-cache.ts';
import { objectCpuMsMax } from './step-slices.ts';

export interface RouteCost {
  /** Lines of the proxy's configuration and map files, without endpoints. */
  readonly lines: number;
  /** Work that produces no lines, above all the compilation of regular expressions. */
  readonly steps: number;
  /** The paths of all hosts. Servers merge and send those of one host without a pause. */
  readonly paths: number;
  /** The size of all copies of regular expressions that the proxy compiles. */
  readonly instructions: number;
}

/** For one Ingress or route. A larger one is rejected; if it is already stored, its paths respond with 503. */
const objectCostMax = { lines: 50_000, steps: 30_000, instructions: 200_000, paths: 6_000 };
/** For all Ingresses and routes of a namespace. The oldest objects that fit are served. */
const namespaceCostMax = { lines: 200_000, steps: 150_000, instructions: 1_000_000, paths: 25_000 };

/** The headers and CORS origins in the filters of one route, which is checked without a pause. */
const routeItemsMax = 1_000;
const smallRouteMax = 8;
export const hostPaths = 2;

export const noCost: RouteCost = { lines: 0, steps: 0, instructions: 0, paths: 0 };

export function sumOf(costs: readonly Partial<RouteCost>[]): RouteCost {
  const sum = (unit: keyof RouteCost): number => costs.reduce((total, cost) => total + (cost[unit] ?? 0), 0);
  return { lines: sum('lines'), steps: sum('steps'), instructions: sum('instructions'), paths: sum('paths') };
}

/** Why an object is over a limit, and what to do. */
interface Excess {
  readonly excess: string;
}

const remedy = 'split it, or use fewer hosts, paths, headers, source ranges and regular expressions';

class LimitError extends Error {}

function excessOf(cost: RouteCost, max: RouteCost): string | undefined {
  if (cost.lines > max.lines)
    return `at least ${cost.lines} lines of proxy configuration, but the limit is ${max.lines}`;
  if (cost.paths > max.paths)
    return `at least ${cost.paths} paths, where each host counts as ${hostPaths} more, but the limit is ${max.paths}`;
  if (cost.instructions > max.instructions)
    return `at least ${cost.instructions} instructions for the copies of regular expressions in all paths and backends, but the limit is ${max.instructions}`;
  return cost.steps > max.steps ? `at least ${cost.steps} steps to compile, but the limit is ${max.steps}` : undefined;
}

export function namespaceExcess(total: RouteCost): string | undefined {
  const excess = excessOf(total, namespaceCostMax);
  return (
    excess && `the Ingresses and routes of the namespace need ${excess}; delete some, or move them to another namespace`
  );
}

/** A step, so that a compilation can yield after each expression. It is 0 for one that the proxy is not given. */
function expressionSize(_view: StepView, pattern: string): number {
  const compiled = patternSteps(pattern) > expressionStepsMax ? undefined : linearPattern(pattern);
  return compiled === undefined || 'error' in compiled ? 0 : compiled.size;
}

function itemsOf(filter: RouteFilter): number {
  if (filter.type === 'cors') return filter.allowOrigins.length + filterExpressions(filter).length;
  if (filter.type !== 'requestHeaders' && filter.type !== 'responseHeaders') return 0;
  return [filter.set, filter.add, filter.remove].reduce((sum, list) => sum + (list?.length ?? 0), 0);
}

/** The route's fault, or its lines and the copies of each filter's expressions. */
function checkRoute(route: ProxyRoute): string | { readonly lines: number; readonly copies: readonly number[] } {
  return (
    routeFaults({ route }).get('route') ?? {
      lines: routeLines(route),
      copies: (route.filters ?? []).map((filter) => expressionCopies(route, filter)),
    }
  );
}

/** A step, so that a compilation can yield after it. */
function checkLargeRoute(_view: StepView, json: string): ReturnType<typeof checkRoute> {
  return checkRoute(JSON.parse(json));
}

/** Counts the cost of one object. Charge work before doing it: at the limit, the meter stops the compilation. */
export class RouteMeter implements RouteCost {
  lines = 0;
  steps = 0;
  instructions = 0;
  paths = 0;
  readonly #view: StepView;

  constructor(view: StepView) {
    this.#view = view;
  }

  /** Charges each expression before it compiles the next. Returns the size of one copy of them. */
  chargeExpressions(patterns: readonly string[], copies: number): number {
    return patterns.reduce((sum, pattern) => {
      const size = this.#view.result(expressionSize, pattern);
      this.charge({ instructions: copies * size });
      return sum + size;
    }, 0);
  }

  charge({ lines = 0, steps = 0, instructions = 0, paths = 0 }: Partial<RouteCost>): void {
    this.paths += paths;
    this.lines += lines;
    this.steps += steps;
    this.instructions += instructions;
    const excess = excessOf(this, objectCostMax);
    if (excess !== undefined) throw new LimitError(excess);
  }

  /** Returns why the proxy would reject the route. */
  chargeRoute(route: ProxyRoute): string | undefined {
    const size = sizeLines(route);
    this.charge({ lines: size });
    const { filters = [] } = route;
    const items = filters.reduce((sum, filter) => sum + itemsOf(filter), 0);
    if (items > routeItemsMax)
      throw new LimitError(`${items} headers and CORS origins for one path, but the limit is ${routeItemsMax}`);
    const sizes = filters.map((filter) => this.chargeExpressions(filterExpressions(filter), 1));
    const isSmall = size + items + sizes.reduce((sum, each) => sum + each, 0) < smallRouteMax;
    const checked = isSmall ? checkRoute(route) : this.#view.result(checkLargeRoute, JSON.stringify(route));
    if (typeof checked === 'string') return checked;
    this.charge({ lines: Math.max(0, checked.lines - size) });
    for (const [at, copies] of checked.copies.entries()) this.charge({ instructions: (sizes[at] ?? 0) * (copies - 1) });
    return undefined;
  }

  /** Charges the steps only if they fit. */
  affords(steps: number): boolean {
    if (this.steps + steps > objectCostMax.steps) return false;
    this.steps += steps;
    return true;
  }
}

export type Metered<T> = { readonly value: T; readonly cost: RouteCost } | Excess;

/** The result for an object whose compilation was stopped. */
export function stoppedObject(): Excess {
  return { excess: `the object takes more than ${objectCpuMsMax} ms of CPU time to compile; ${remedy}` };
}

export function metered<T>(view: StepView, compile: (meter: RouteMeter) => T): Metered<T> {
  const meter = new RouteMeter(view);
  try {
    return { value: compile(meter), cost: meter };
  } catch (error) {
    if (!(error instanceof LimitError)) throw error;
    return {
      excess: `the object needs ${error.message}; ${remedy}`,
    };
  }
}

export interface Closing {
  /** Even closing the object took too long, so none of its expressions and certificates is read. */
  readonly isStopped?: boolean;
}
