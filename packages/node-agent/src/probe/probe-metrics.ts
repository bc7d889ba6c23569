import type { Pod } from '@berth/api';
import { Counter, Histogram, Registry } from 'prom-client';
import type { ProbeKind } from './probe-settings.ts';

export interface ProbeOutcome {
  readonly pod: Pod;
  readonly container: string;
  readonly kind: ProbeKind;
  readonly ok: boolean;
  readonly seconds: number;
}

const probeTypes: Readonly<Record<ProbeKind, string>> = {
  liveness: 'Liveness',
  readiness: 'Readiness',
  startup: 'Startup',
};
const labelNames = ['container', 'namespace', 'pod', 'probe_type'] as const;

/** `/metrics/probes`, with the kubelet's names. A pod's series are removed with the pod. */
export class ProbeMetrics {
  readonly registry: Registry = new Registry();
  readonly #total = new Counter({
    name: 'prober_probe_total',
    help: 'Probes of a container, by result.',
    labelNames: [...labelNames, 'pod_uid', 'result'],
    registers: [this.registry],
  });
  readonly #duration = new Histogram({
    name: 'prober_probe_duration_seconds',
    help: 'Time until a probe succeeded.',
    labelNames,
    registers: [this.registry],
  });
  /** By the uid of the pod, then by container and kind. */
  readonly #probes = new Map<string, Map<string, Record<(typeof labelNames)[number], string>>>();

  record({ container, kind, ok, pod, seconds }: ProbeOutcome): void {
    const { name = '', namespace = '', uid = '' } = pod.metadata;
    const labels = { container, namespace, pod: name, probe_type: probeTypes[kind] };
    this.#probes.set(uid, (this.#probes.get(uid) ?? new Map()).set(`${container} ${kind}`, labels));
    this.#total.inc({ ...labels, pod_uid: uid, result: ok ? 'successful' : 'failed' });
    if (ok) this.#duration.observe(labels, seconds);
  }

  forget(uid: string): void {
    for (const labels of this.#probes.get(uid)?.values() ?? []) {
      this.#duration.remove(labels);
      for (const result of ['successful', 'failed']) this.#total.remove({ ...labels, pod_uid: uid, result });
    }
    this.#probes.delete(uid);
  }
}
