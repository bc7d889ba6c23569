import { lazy, type ReactElement, Suspense } from 'react';
import type { Subject } from '../model/charts.ts';
import { Loading } from '../shell/notice.tsx';

const UsagePanel = lazy(async () => ({ default: (await import('./history-panels.tsx')).UsagePanel }));
const RoutePanel = lazy(async () => ({ default: (await import('./history-panels.tsx')).RoutePanel }));

/** The last hour of CPU, memory, network, volume use and restarts. The chart library loads on demand. */
export function UsageGraphs({ subject }: { readonly subject: Subject }): ReactElement {
  return (
    <Suspense fallback={<Loading what="the graphs" />}>
      <UsagePanel subject={subject} />
    </Suspense>
  );
}

export interface RouteGraphsProps {
  readonly namespace: string;
  /** Only the routes to these Services. Default: all routes of the namespace. */
  readonly services?: readonly string[];
}

/** The last hour of requests, errors and latency, with a line for each route. */
export function RouteGraphs(props: RouteGraphsProps): ReactElement {
  return (
    <Suspense fallback={<Loading what="the graphs" />}>
      <RoutePanel {...props} />
    </Suspense>
  );
}
