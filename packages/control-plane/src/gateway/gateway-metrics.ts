import { Counter, Gauge, type Registry } from 'prom-client';

/** The metric names are public and documented. */
export interface GatewayMetrics {
  readonly sessions: Gauge;
  readonly sessionsEnded: Counter<'cause'>;
  readonly pendingReports: Gauge;
  readonly tunnels: Counter<'route'>;
}

export interface GatewayGauges {
  sessions(): number;
  pendingReports(): number;
}

/** The gauges are read at scrape time. */
export function gatewayMetrics(registry: Registry, gauges: GatewayGauges): GatewayMetrics {
  const registers = [registry];
  return {
    sessions: new Gauge({
      name: 'berth_gateway_sessions',
      help: 'Number of agents that have a session on this server.',
      registers,
      collect() {
        this.set(gauges.sessions());
      },
    }),
    sessionsEnded: new Counter({
      name: 'berth_gateway_sessions_ended_total',
      help: 'Agent sessions that ended, by cause: closed, or replaced by a newer session of the same node.',
      labelNames: ['cause'],
      registers,
    }),
    pendingReports: new Gauge({
      name: 'berth_gateway_pending_pod_reports',
      help: 'Pod status reports from agents that have not been written yet.',
      registers,
      collect() {
        this.set(gauges.pendingReports());
      },
    }),
    tunnels: new Counter({
      name: 'berth_gateway_tunnels_total',
      help: "Log, exec and port-forward streams, by route: the node's session was on this server (local) or on another (relay).",
      labelNames: ['route'],
      registers,
    }),
  };
}
