import type { ComponentType } from 'react';
import type { Subject } from '../model/charts.ts';
import { onDemand } from '../shell/on-demand.tsx';

/** The last hour of CPU, memory, network, volume use and restarts. The chart library loads on demand. */
export const UsageGraphs: ComponentType<{ readonly subject: Subject }> = onDemand(
  'the graphs',
  async () => (await import('./history-panels.tsx')).UsagePanel,
);

export interface RouteGraphsProps {
  readonly namespace: string;
  /** Only the routes to these Services. Default: all routes of the namespace. */
  readonly services?: readonly string[];
}

/** The last hour of requests, errors and latency, with a line for each route. */
export const RouteGraphs: ComponentType<RouteGraphsProps> = onDemand(
  'the graphs',
  async () => (await import('./history-panels.tsx')).RoutePanel,
);
