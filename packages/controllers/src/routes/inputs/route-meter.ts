import type { ProxyRoute } from '@berth/api';
import { routeFaults, routeLines, sizeLines } from '@berth/proxy';

export interface RouteCost {
  /** Lines of the proxy's configuration and map files, without endpoints. */
  readonly lines: number;
  /** Work that produces no lines, above all the compilation of regular expressions. */
  readonly steps: number;
}

/** For one Ingress or route. A larger one is rejected; if it is already stored, its paths respond with 503. */
const objectCostMax = { lines: 50_000, steps: 30_000 };
/** For all Ingresses and routes of a namespace. The oldest objects that fit are served. */
const namespaceCostMax = { lines: 200_000, steps: 150_000 };

export const noCost: RouteCost = { lines: 0, steps: 0 };

export function sumOf(costs: readonly RouteCost[]): RouteCost {
  return costs.reduce((sum, { lines, steps }) => ({ lines: sum.lines + lines, steps: sum.steps + steps }), noCost);
}

/** Why an object is over a limit, and what to do. */
interface Excess {
  readonly excess: string;
}

class LimitError extends Error {}

function excessOf(cost: RouteCost, max: RouteCost): string | undefined {
  if (cost.lines > max.lines)
    return `at least ${cost.lines} lines of proxy configuration, but the limit is ${max.lines}`;
  return cost.steps > max.steps ? `at least ${cost.steps} steps to compile, but the limit is ${max.steps}` : undefined;
}

export function namespaceExcess(total: RouteCost): string | undefined {
  const excess = excessOf(total, namespaceCostMax);
  return (
    excess && `the Ingresses and routes of the namespace need ${excess}; delete some, or move them to another namespace`
  );
}

/** Counts the cost of one object. Charge work before doing it: at the limit, the meter stops the compilation. */
export class RouteMeter implements RouteCost {
  lines = 0;
  steps = 0;

  charge({ lines = 0, steps = 0 }: Partial<RouteCost>): void {
    this.lines += lines;
    this.steps += steps;
    const excess = excessOf(this, objectCostMax);
    if (excess !== undefined) throw new LimitError(excess);
  }

  /** Returns why the proxy would reject the route. */
  chargeRoute(route: ProxyRoute): string | undefined {
    const size = sizeLines(route);
    this.charge({ lines: size });
    const fault = routeFaults({ route }).get('route');
    if (fault === undefined) this.charge({ lines: Math.max(0, routeLines(route) - size) });
    return fault;
  }

  /** Charges the steps only if they fit. */
  affords(steps: number): boolean {
    if (this.steps + steps > objectCostMax.steps) return false;
    this.steps += steps;
    return true;
  }
}

export type Metered<T> = { readonly value: T; readonly cost: RouteCost } | Excess;

export function metered<T>(compile: (meter: RouteMeter) => T): Metered<T> {
  const meter = new RouteMeter();
  try {
    return { value: compile(meter), cost: meter };
  } catch (error) {
    if (!(error instanceof LimitError)) throw error;
    return {
      excess: `the object needs ${error.message}; split it, or use fewer hosts, paths, source ranges and regular expressions`,
    };
  }
}
