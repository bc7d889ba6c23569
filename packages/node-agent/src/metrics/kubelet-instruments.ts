import { Counter, Histogram, type Registry } from 'prom-client';

const evictionSignals = [
  'memory.available',
  'emptydirfs.limit',
  'ephemeralcontainerfs.limit',
  'ephemeralpodfs.limit',
] as const;

/** The metrics that the kubernetes-mixin's alerts read, under the kubelet's names. */
export interface KubeletInstruments {
  readonly evictions: Counter<'eviction_signal'>;
  readonly podStepSeconds: Histogram<'operation_type'>;
  readonly relistSeconds: Histogram;
  readonly clientRenewalErrors: Counter;
  readonly servingRenewalErrors: Counter;
}

export function kubeletInstruments(): KubeletInstruments {
  const registers: Registry[] = [];
  // A quantile never exceeds the last bound, and the alerts have their thresholds at 10 and 60 seconds.
  const buckets = [0.01, 0.05, 0.1, 0.5, 1, 2.5, 5, 10, 30, 60, 120, 600];
  const evictions = new Counter({
    name: 'kubelet_evictions',
    help: 'Pods evicted for lack of memory, or for exceeding a limit of ephemeral storage.',
    labelNames: ['eviction_signal'],
    registers,
  });
  // rate() would miss the first eviction if its series began at 1.
  for (const signal of evictionSignals) evictions.inc({ eviction_signal: signal }, 0);
  return {
    evictions,
    podStepSeconds: new Histogram({
      name: 'kubelet_pod_worker_duration_seconds',
      help: 'Duration of each step that starts a pod, such as a mount, an image pull or the start of a container.',
      labelNames: ['operation_type'],
      buckets,
      registers,
    }),
    relistSeconds: new Histogram({
      name: 'kubelet_pleg_relist_duration_seconds',
      help: "Time that the engine takes to list the node's containers, about once a minute.",
      buckets,
      registers,
    }),
    clientRenewalErrors: new Counter({
      name: 'kubelet_certificate_manager_client_expiration_renew_errors',
      help: "Failed renewals of the node's client certificate.",
      registers,
    }),
    servingRenewalErrors: new Counter({
      name: 'kubelet_server_expiration_renew_errors',
      help: "Failed renewals of the kubelet port's certificate.",
      registers,
    }),
  };
}
