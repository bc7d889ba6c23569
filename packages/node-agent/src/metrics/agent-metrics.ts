import { collectProcessMetrics } from '@berth/world';
import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';
import { type TrafficInstruments, trafficInstruments } from '../ingress/traffic-meter.ts';
import { type PolicyMetricSource, registerPolicyMetrics } from '../policy/policy-metrics.ts';
import { ProbeMetrics } from '../probe/probe-metrics.ts';
import { type NameServerInstruments, nameServerInstruments } from '../public-dns/name-server.ts';
import { type KubeletInstruments, kubeletInstruments } from './kubelet-instruments.ts';

/** Values that are read at scrape time. */
export interface AgentGauges {
  readonly pods: () => number;
  readonly containers: () => number;
  readonly connected: () => boolean;
  readonly reportsWaiting: () => number;
  readonly engineResponds: () => boolean;
  readonly policies: PolicyMetricSource;
}

/** Metrics that the agent's components update. */
export interface AgentInstruments extends TrafficInstruments, NameServerInstruments, KubeletInstruments {
  readonly podStartSeconds: Histogram;
  /** The same times under the kubelet's name. */
  readonly kubeletPodStartSeconds: Histogram;
  readonly spareSandboxRequests: Counter<'result'>;
  readonly containerRestarts: Counter;
  readonly probes: Counter<'kind' | 'outcome'>;
  readonly networkVersion: Gauge;
  readonly imagesRemoved: Counter;
  readonly logGaps: Counter;
  readonly probesOfPods: ProbeMetrics;
}

export interface AgentMetrics extends AgentInstruments {
  readonly registry: Registry;
}

/** The agent's metrics; names and meanings are listed in `docs/reference/metrics.md`. */
export function agentMetrics(gauges: AgentGauges, instruments: AgentInstruments = agentInstruments()): AgentMetrics {
  const registry = new Registry();
  const registers = [registry];
  collectProcessMetrics(collectDefaultMetrics, registry);
  const read = (name: string, help: string, value: () => number) =>
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(value());
      },
    });
  read('berth_agent_pods', 'Pods assigned to the node or not yet cleaned up.', gauges.pods);
  read('berth_agent_containers', 'Containers of the node in the engine, sandboxes included.', gauges.containers);
  read('berth_agent_connected', '1 while the agent has a session with a server.', () => Number(gauges.connected()));
  read('berth_agent_reports_waiting', 'Reports that no server has acknowledged yet.', gauges.reportsWaiting);
  read('berth_agent_engine_up', '1 while the container engine responds.', () => Number(gauges.engineResponds()));
  registerPolicyMetrics(registry, gauges.policies);
  for (const metric of Object.values(instruments)) {
    // Probe metrics have their own registry and endpoint.
    if (!(metric instanceof ProbeMetrics)) registry.registerMetric(metric);
  }
  return { ...instruments, registry };
}

/** Created before the components that update them. `agentMetrics` registers them. */
export function agentInstruments(): AgentInstruments {
  const registers: Registry[] = [];
  return {
    ...trafficInstruments(),
    ...nameServerInstruments(),
    ...kubeletInstruments(),
    podStartSeconds: new Histogram({
      name: 'berth_agent_pod_start_seconds',
      help: 'Time from when the agent first sees a pod until all its containers run.',
      buckets: [0.05, 0.1, 0.15, 0.2, 0.3, 0.5, 1, 2, 5, 10, 30, 120],
      registers,
    }),
    kubeletPodStartSeconds: new Histogram({
      name: 'kubelet_pod_start_duration_seconds',
      help: 'Time from the assignment of a pod to this node until it runs.',
      buckets: [0.5, 1, 2, 3, 4, 5, 6, 8, 10, 20, 30, 45, 60, 120, 180, 240, 300, 600, 1200, 1800, 3600],
      registers,
    }),
    spareSandboxRequests: new Counter({
      name: 'berth_agent_spare_sandbox_requests_total',
      help: 'Sandboxes that pods needed, by result: hit (a spare one was used), miss (there was none) or unsuitable (the pod cannot use one).',
      labelNames: ['result'],
      registers,
    }),
    logGaps: new Counter({
      name: 'berth_agent_log_gaps_total',
      help: 'Times that the engine rotated output away before it was copied to a container log file.',
      registers,
    }),
    probesOfPods: new ProbeMetrics(),
    containerRestarts: new Counter({
      name: 'berth_agent_container_restarts_total',
      help: 'Container restarts.',
      registers,
    }),
    probes: new Counter({
      name: 'berth_agent_probes_total',
      help: 'Probes run, by kind (startup, readiness, liveness) and outcome (success, failure).',
      labelNames: ['kind', 'outcome'],
      registers,
    }),
    imagesRemoved: new Counter({
      name: 'berth_agent_images_removed_total',
      help: 'Images removed by garbage collection.',
      registers,
    }),
    networkVersion: new Gauge({
      name: 'berth_agent_network_version',
      help: 'Version of the network table applied to the kernel: the store revision that it was built from.',
      registers,
    }),
  };
}
