import {
  type HorizontalPodAutoscaler,
  type HPAScalingRules,
  type MetricSpec,
  type MetricStatus,
  type MetricTarget,
  type MetricValueStatus,
  parseQuantity,
} from '@berth/api';
import { replicasForExternalMetric, replicasForObjectMetric, replicasForPodsMetric } from './custom-metric.ts';
import { type MetricResult, replicasForResource, type ScaledPods } from './resource-metric.ts';

/** The replica count that one metric recommends. */
export type MetricRecommendation =
  | {
      readonly kind: 'known';
      readonly replicas: number;
      /** The name that Kubernetes uses, for example `cpu resource utilization (percentage of request)`. */
      readonly name: string;
      readonly current: MetricValueStatus;
      readonly target: MetricTarget;
      readonly status: MetricStatus;
    }
  | { readonly kind: 'pending' }
  /** `reason`: one word, e.g. `FailedGetResourceMetric`. */
  | { readonly kind: 'unknown'; readonly reason: string; readonly why: string };

export type KnownRecommendation = Extract<MetricRecommendation, { readonly kind: 'known' }>;

/** By default, a metric may differ from its target by 10% without causing scaling. */
const toleranceDefault = 0.1;

export function toleranceOf({ spec }: Pick<HorizontalPodAutoscaler, 'spec'>): ScaledPods['tolerance'] {
  const share = (rules: HPAScalingRules | undefined): number =>
    rules?.tolerance === undefined ? toleranceDefault : Number(parseQuantity(rules.tolerance).nanos) / 1e9;
  return { up: share(spec.behavior?.scaleUp), down: share(spec.behavior?.scaleDown) };
}

export function recommendationOf(metric: MetricSpec, namespace: string, scaled: ScaledPods): MetricRecommendation {
  const { containerResource, external, object, pods, resource } = metric;
  if (metric.type === 'Resource' && resource !== undefined) {
    const { name, target } = resource;
    const answer = replicasForResource({ resource: name, target }, scaled);
    return toRecommendation(answer, target, `${name} resource`, 'Resource', (current) => ({
      type: metric.type,
      resource: { name, current },
    }));
  }
  if (metric.type === 'ContainerResource' && containerResource !== undefined) {
    const { container, name, target } = containerResource;
    const answer = replicasForResource({ resource: name, container, target }, scaled);
    return toRecommendation(answer, target, `${name} container resource`, 'ContainerResource', (current) => ({
      type: metric.type,
      containerResource: { name, container, current },
    }));
  }
  if (metric.type === 'Pods' && pods !== undefined)
    return toRecommendation(
      replicasForPodsMetric(pods, namespace, scaled),
      pods.target,
      `pods metric ${pods.metric.name}`,
      metric.type,
      (current) => ({ type: metric.type, pods: { metric: pods.metric, current } }),
    );
  if (metric.type === 'Object' && object !== undefined) {
    const { describedObject, metric: followed, target } = object;
    const name = `${describedObject.kind} metric ${followed.name}`;
    return toRecommendation(
      replicasForObjectMetric(object, namespace, scaled),
      target,
      name,
      metric.type,
      (current) => ({
        type: metric.type,
        object: { metric: followed, describedObject, current },
      }),
    );
  }
  if (metric.type === 'External' && external !== undefined)
    return toRecommendation(
      replicasForExternalMetric(external, namespace, scaled),
      external.target,
      `external metric ${external.metric.name}`,
      metric.type,
      (current) => ({ type: metric.type, external: { metric: external.metric, current } }),
    );
  return { kind: 'unknown', reason: 'InvalidMetricSourceType', why: `unknown metric source type ${metric.type}` };
}

function toRecommendation(
  answer: MetricResult,
  target: MetricTarget,
  name: string,
  type: string,
  statusWith: (current: MetricValueStatus) => MetricStatus,
): MetricRecommendation {
  if (answer.kind === 'pending') return answer;
  if (answer.kind === 'unknown')
    return { kind: 'unknown', reason: `FailedGet${type}Metric`, why: `failed to get ${name}: ${answer.why}` };
  const { current, replicas } = answer;
  const isShare = target.averageUtilization !== undefined;
  return {
    kind: 'known',
    replicas,
    name: isShare ? `${name} utilization (percentage of request)` : name,
    current,
    target,
    status: statusWith(current),
  };
}

/** Formats a value for comparison with its target: `240%`, `100m`. */
export function formatMetricValue({ averageUtilization, averageValue, value }: MetricValueStatus): string {
  return averageUtilization === undefined ? (averageValue ?? value ?? '') : `${averageUtilization}%`;
}
