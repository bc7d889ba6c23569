import { Counter, Histogram, type Registry } from 'prom-client';

/** Admission metrics, with the same names as in kube-apiserver. */
export interface AdmissionMetrics {
  readonly webhookSeconds: Histogram<'name' | 'type' | 'operation' | 'rejected'>;
  readonly webhookFailures: Counter<'name' | 'type'>;
}

const buckets = [0.005, 0.025, 0.1, 0.5, 1, 2.5, 10, 30];

export function admissionMetrics(registry: Registry): AdmissionMetrics {
  const registers = [registry];
  return {
    webhookSeconds: new Histogram({
      name: 'apiserver_admission_webhook_admission_duration_seconds',
      help: 'Duration of admission webhook calls in seconds. The type is admit for mutating webhooks, otherwise validating.',
      labelNames: ['name', 'type', 'operation', 'rejected'],
      buckets,
      registers,
    }),
    webhookFailures: new Counter({
      name: 'berth_admission_webhook_failures_total',
      help: 'Admission webhook calls that returned no valid response.',
      labelNames: ['name', 'type'],
      registers,
    }),
  };
}
