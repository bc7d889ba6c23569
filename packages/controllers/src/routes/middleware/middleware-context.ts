import type { RouteFilter } from '@berth/api';
import type { MiddlewareSpec } from '@berth/api/ingress';
import type { RouteMeter } from '../inputs/route-meter.ts';
import type { StepView } from '../inputs/step-cache.ts';

export interface MiddlewareScope {
  /** Names are looked up here first. */
  readonly namespace: string;
  /** The namespaces whose middlewares every route may use, in the order of lookup. */
  readonly shared: readonly string[];
  readonly meter: RouteMeter;
}

/** One middleware while it is being compiled. `namespace` is the one that defines it. */
export interface MiddlewareContext extends MiddlewareScope {
  readonly view: StepView;
  /** Keeps the route from being served. Returns no filters. */
  refuse(message: string): readonly RouteFilter[];
  warn(message: string): void;
}

export type OptionsOf<Type extends keyof MiddlewareSpec> = NonNullable<MiddlewareSpec[Type]>;
