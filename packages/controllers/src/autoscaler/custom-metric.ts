import {
  formatQuantity,
  type MetricIdentifier,
  type MetricTarget,
  type ObjectMetricSource,
  type PodsMetricSource,
  parseQuantity,
} from '@berth/api';
import type { MetricSubject } from '../controller.ts';
import { isReady } from '../pod-state.ts';
import { isWithin, neededReplicas } from './needed-replicas.ts';
import { groupPods } from './pod-groups.ts';
import { averageValueTarget, type MetricResult, type ScaledPods, unmeasured } from './resource-metric.ts';

const nanosPerMilli = 1_000_000;

/** Calculates the replica count that brings the average of a pod metric to its target. */
export function replicasForPodsMetric(
  { metric, target }: PodsMetricSource,
  namespace: string,
  scaled: ScaledPods,
): MetricResult {
  const { metrics, now, pods, replicas, selector, tolerance } = scaled;
  const measured = pods.map((pod) => {
    const value = metrics.ofPod(pod, metric, selector);
    return { pod, amount: value === undefined ? undefined : value * 1_000 };
  });
  const groups = groupPods(measured, metric.name, now);
  if (groups.measured.size === 0) {
    const unreported = `no pod of the workload in namespace ${namespace} reports this metric`;
    return withoutValue(scaled, [namespace, { kind: 'pods', selector }, metric], unreported);
  }
  const wanted = millis(target.averageValue);
  if (wanted <= 0) return notPositive(target);
  const total = [...groups.measured.values()].reduce((sum, amount) => sum + amount, 0);
  const averageValue = milliText(total / groups.measured.size);
  return {
    kind: 'known',
    replicas: neededReplicas(groups, averageValueTarget(wanted), replicas, tolerance),
    current: { averageValue },
  };
}

export function replicasForObjectMetric(
  { describedObject, metric, target }: ObjectMetricSource,
  namespace: string,
  scaled: ScaledPods,
): MetricResult {
  const value = scaled.metrics.ofObject(namespace, describedObject, metric);
  if (value !== undefined) return replicasForValue(value, target, scaled);
  const { kind, name } = describedObject;
  const unreported = `no pod reports this metric for ${kind} ${namespace}/${name}`;
  return withoutValue(scaled, [namespace, { kind: 'object', object: describedObject }, metric], unreported);
}

export function replicasForExternalMetric(
  { metric, target }: PodsMetricSource,
  namespace: string,
  scaled: ScaledPods,
): MetricResult {
  const values = scaled.metrics.external(namespace, metric);
  if (values.length === 0) {
    const unreported = `no pod in namespace ${namespace} reports this metric`;
    return withoutValue(scaled, [namespace, { kind: 'external' }, metric], unreported);
  }
  return replicasForValue(
    values.reduce((sum, value) => sum + value, 0),
    target,
    scaled,
  );
}

/**
 * Handles a single value for the whole workload. The target is either a total (`value`) or per pod (`averageValue`).
 */
function replicasForValue(
  value: number,
  target: MetricTarget,
  { pods, replicas, tolerance }: ScaledPods,
): MetricResult {
  const now = value * 1_000;
  const wanted = millis(target.averageValue ?? target.value);
  if (wanted <= 0) return notPositive(target);
  if (target.averageValue !== undefined) {
    const isFine = replicas > 0 && isWithin(tolerance, now / (wanted * replicas));
    const current = { averageValue: milliText(now / Math.max(1, replicas)) };
    return { kind: 'known', replicas: isFine ? replicas : Math.ceil(now / wanted), current };
  }
  const ratio = now / wanted;
  const current = { value: milliText(now) };
  if (replicas === 0) return { kind: 'known', replicas: Math.ceil(ratio), current };
  const ready = pods.filter((pod) => pod.status?.phase === 'Running' && isReady(pod)).length;
  return { kind: 'known', replicas: isWithin(tolerance, ratio) ? replicas : Math.ceil(ratio * ready), current };
}

/** `unreported` is the reason if no adapter serves the metric. */
function withoutValue(
  scaled: ScaledPods,
  query: readonly [namespace: string, subject: MetricSubject, metric: MetricIdentifier],
  unreported: string,
): MetricResult {
  if (scaled.metrics.isPending?.(...query)) return { kind: 'pending' };
  const [failure, error] = [`unable to get metric ${query[2].name}`, scaled.metrics.adapterError?.(...query)];
  if (error !== undefined) return { kind: 'unknown', why: `${failure}: ${error}` };
  const hint = 'only pods with the annotation prometheus.io/scrape: "true" are scraped';
  return unmeasured(scaled, `${failure}: ${unreported}; ${hint}`);
}

function notPositive({ averageValue, value }: MetricTarget): MetricResult {
  return { kind: 'unknown', why: `the target ${averageValue ?? value ?? '""'} must be greater than 0` };
}

function millis(text: string | undefined): number {
  return Number(parseQuantity(text ?? '0').nanos) / nanosPerMilli;
}

/** Formats an amount in whole thousandths, as Kubernetes does: `1500m`. */
function milliText(amount: number): string {
  return formatQuantity({ nanos: BigInt(Math.round(amount)) * BigInt(nanosPerMilli), style: 'decimal' });
}
