import { ingressMetrics } from '@berth/api/autoscaling';
import type { RouteTraffic } from '@berth/api/ingress';
import type { agentV1 } from '@berth/wire';

const { errorRate, requestRate, responseTime } = ingressMetrics;

/** The custom metrics that come from the ingress proxies. Pods cannot report these names. */
export const trafficMetricNames: readonly string[] = [requestRate, errorRate, responseTime];

/** The value of a traffic metric over these rows. Without requests it is 0, so that an autoscaler can scale down. */
export function trafficValue(name: string, rows: readonly RouteTraffic[]): number {
  const sum = (of: (row: RouteTraffic) => number) => rows.reduce((total, row) => total + of(row), 0);
  if (name === responseTime)
    return (
      sum((row) => row.responseMs / 1000) /
      Math.max(
        1,
        sum((row) => row.requests),
      )
    );
  const admitted = (row: RouteTraffic) => (row.isRefused === true ? 0 : row.requests);
  return sum((row) => ((name === errorRate ? row.errors : admitted(row)) * 1000) / row.windowMs);
}

/** The labels by which selectors and `Object` metrics choose rows, for example `ingress="web"`. */
export function trafficLabels({ kind, route, service, revision }: RouteTraffic): agentV1.Series['labels'] {
  return { [kind.toLowerCase()]: route, service, revision };
}
