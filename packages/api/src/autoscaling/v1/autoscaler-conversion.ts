import { given } from '../../schema/field-builder.ts';
import type { HorizontalPodAutoscaler as StoredAutoscaler } from '../v2/horizontal-pod-autoscaler.ts';
import type { MetricSpec } from '../v2/metric.ts';
import type { MetricStatus } from '../v2/metric-status.ts';
import type { HorizontalPodAutoscaler } from './horizontal-pod-autoscaler.ts';

/**
 * Annotations that carry the fields that `autoscaling/v1` lacks, so that a round trip loses nothing. The names are
 * those of Kubernetes; the values are JSON in the format of `autoscaling/v2`.
 */
const annotation = {
  metrics: 'autoscaling.alpha.kubernetes.io/metrics',
  currentMetrics: 'autoscaling.alpha.kubernetes.io/current-metrics',
  conditions: 'autoscaling.alpha.kubernetes.io/conditions',
  behavior: 'autoscaling.alpha.kubernetes.io/behavior',
} as const;

export function toV1Autoscaler({ metadata, spec, status, ...rest }: StoredAutoscaler): HorizontalPodAutoscaler {
  const { metrics = [], behavior, ...bounds } = spec;
  const { currentMetrics = [], conditions = [], currentReplicas = 0, ...seen } = status ?? { desiredReplicas: 0 };
  const cpuTarget = metrics.find(isCpuUtilization);
  const cpuCurrent = currentMetrics.find(isCpuUtilization);
  const texts = given({
    ...metadata.annotations,
    [annotation.metrics]: listText(metrics.filter((metric) => metric !== cpuTarget)),
    [annotation.currentMetrics]: listText(currentMetrics.filter((metric) => metric !== cpuCurrent)),
    [annotation.conditions]: listText(conditions),
    [annotation.behavior]: behavior === undefined ? undefined : JSON.stringify(behavior),
  });
  const { annotations: _, ...names } = metadata;
  return {
    ...rest,
    apiVersion: 'autoscaling/v1',
    metadata: Object.keys(texts).length === 0 ? names : { ...names, annotations: texts },
    spec: given({ ...bounds, targetCPUUtilizationPercentage: cpuTarget?.resource?.target.averageUtilization }),
    status: given({
      ...seen,
      currentReplicas,
      currentCPUUtilizationPercentage: cpuCurrent?.resource?.current.averageUtilization,
    }),
  };
}

export function fromV1Autoscaler({ metadata, spec, status, ...rest }: HorizontalPodAutoscaler): StoredAutoscaler {
  const { targetCPUUtilizationPercentage, ...bounds } = spec;
  const { currentCPUUtilizationPercentage, ...seen } = status ?? { currentReplicas: 0, desiredReplicas: 0 };
  const texts = { ...metadata.annotations };
  const taken = (name: string): unknown => {
    const value = parsed(texts[name]);
    if (value !== undefined) delete texts[name];
    return value;
  };
  const cpuTarget = cpuUtilizationMetric(targetCPUUtilizationPercentage, (averageUtilization) => ({
    target: { type: 'Utilization', averageUtilization },
  }));
  const cpuCurrent = cpuUtilizationMetric(currentCPUUtilizationPercentage, (averageUtilization) => ({
    current: { averageUtilization },
  }));
  // The casts are safe: validation of the storage version checks these values like any other client input.
  const metrics = [...cpuTarget, ...(listOf(taken(annotation.metrics)) as readonly MetricSpec[])];
  const currentMetrics = [...cpuCurrent, ...(listOf(taken(annotation.currentMetrics)) as readonly MetricStatus[])];
  const conditions = listOf(taken(annotation.conditions)) as NonNullable<StoredAutoscaler['status']>['conditions'];
  const behavior = taken(annotation.behavior) as StoredAutoscaler['spec']['behavior'];
  const { annotations: _, ...names } = metadata;
  return {
    ...rest,
    apiVersion: 'autoscaling/v2',
    metadata: Object.keys(texts).length === 0 ? names : { ...names, annotations: texts },
    spec: given({ ...bounds, metrics, behavior }),
    status: given({ ...seen, currentMetrics, conditions }),
  };
}

function isCpuUtilization(metric: MetricSpec | MetricStatus): boolean {
  const { resource } = metric;
  if (resource?.name !== 'cpu') return false;
  const value = 'target' in resource ? resource.target : resource.current;
  return value.averageUtilization !== undefined;
}

function cpuUtilizationMetric<Facts extends object>(percent: number | undefined, facts: (percent: number) => Facts) {
  return percent === undefined ? [] : [{ type: 'Resource', resource: { name: 'cpu', ...facts(percent) } }];
}

function listText(items: readonly unknown[]): string | undefined {
  return items.length === 0 ? undefined : JSON.stringify(items);
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Returns undefined for invalid JSON, which is then kept as an ordinary annotation. */
function parsed(text: string | undefined): unknown {
  try {
    return text === undefined ? undefined : JSON.parse(text);
  } catch {
    return undefined;
  }
}
