import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { required } from '../../schema/field.ts';
import { int32, nested, quantity, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel, pathSegment } from '../../schema/text-formats.ts';
import { unchecked } from '../../schema/unchecked.ts';
import { checkMetric, checkMetricTarget } from './autoscaler-rules.ts';

export interface MetricIdentifier {
  readonly name: string;
  readonly selector?: LabelSelector;
}

export const metricIdentifier: Message<MetricIdentifier> = message({
  name: 'autoscaling.v2.MetricIdentifier',
  description: 'Identifies a metric.',
  fields: {
    name: required(text(1, 'The name of the metric.', { format: pathSegment })),
    selector: nested(2, 'Selects time series by their metric labels.', unchecked(labelSelector)),
  },
});

export interface MetricTarget {
  readonly type: string;
  readonly value?: string;
  readonly averageValue?: string;
  readonly averageUtilization?: number;
}

const metricTarget: Message<MetricTarget> = message({
  name: 'autoscaling.v2.MetricTarget',
  description: 'The target value of a metric.',
  fields: {
    type: required(
      text(1, 'Whether the target is a total value, an average per pod or a percentage of the requests.', {
        values: ['AverageValue', 'Utilization', 'Value'],
      }),
    ),
    value: quantity(2, 'The total value of the metric.', { keepZero: true }),
    averageValue: quantity(3, 'The average value per pod.', { keepZero: true }),
    averageUtilization: int32(4, 'The average usage as a percentage of the resource requests.', {
      keepZero: true,
      min: 1,
    }),
  },
  check: checkMetricTarget,
});

export interface CrossVersionObjectReference {
  readonly kind: string;
  readonly name: string;
  readonly apiVersion?: string;
}

export const crossVersionObjectReference: Message<CrossVersionObjectReference> = message({
  name: 'autoscaling.v2.CrossVersionObjectReference',
  description: 'A reference to an object in any API version.',
  fields: {
    kind: required(text(1, 'The kind of the object.', { format: pathSegment })),
    name: required(text(2, 'The name of the object.', { format: pathSegment })),
    apiVersion: text(3, 'The API group and version of the object.'),
  },
});

export interface ObjectMetricSource {
  readonly describedObject: CrossVersionObjectReference;
  readonly target: MetricTarget;
  readonly metric: MetricIdentifier;
}

const objectMetricSource: Message<ObjectMetricSource> = message({
  name: 'autoscaling.v2.ObjectMetricSource',
  description: 'A metric that describes a single object, such as an Ingress.',
  fields: {
    describedObject: required(nested(1, 'The object that the metric describes.', crossVersionObjectReference)),
    target: required(nested(2, 'The target value of the metric.', metricTarget)),
    metric: required(nested(3, 'The name and selector of the metric.', metricIdentifier)),
  },
});

export interface PodsMetricSource {
  readonly metric: MetricIdentifier;
  readonly target: MetricTarget;
}

const podsMetricSource: Message<PodsMetricSource> = message({
  name: 'autoscaling.v2.PodsMetricSource',
  description: 'A metric that each pod reports.',
  fields: {
    metric: required(nested(1, 'The name and selector of the metric.', metricIdentifier)),
    target: required(nested(2, 'The target value of the metric.', metricTarget)),
  },
});

export interface ResourceMetricSource {
  readonly name: string;
  readonly target: MetricTarget;
}

const resourceMetricSource: Message<ResourceMetricSource> = message({
  name: 'autoscaling.v2.ResourceMetricSource',
  description: 'The resource usage of the pods.',
  fields: {
    name: required(text(1, 'The name of the resource, e.g. cpu.')),
    target: required(nested(2, 'The target value of the metric.', metricTarget)),
  },
});

export interface ContainerResourceMetricSource {
  readonly name: string;
  readonly target: MetricTarget;
  readonly container: string;
}

const containerResourceMetricSource: Message<ContainerResourceMetricSource> = message({
  name: 'autoscaling.v2.ContainerResourceMetricSource',
  description: 'The resource usage of one container in each pod.',
  fields: {
    name: required(text(1, 'The name of the resource, e.g. cpu.')),
    target: required(nested(2, 'The target value of the metric.', metricTarget)),
    container: required(text(3, 'The name of the container.', { format: dnsLabel })),
  },
});

export interface ExternalMetricSource {
  readonly metric: MetricIdentifier;
  readonly target: MetricTarget;
}

const externalMetricSource: Message<ExternalMetricSource> = message({
  name: 'autoscaling.v2.ExternalMetricSource',
  description: 'A metric from outside the cluster.',
  fields: {
    metric: required(nested(1, 'The name and selector of the metric.', metricIdentifier)),
    target: required(nested(2, 'The target value of the metric.', metricTarget)),
  },
});

export interface MetricSpec {
  readonly type: string;
  readonly object?: ObjectMetricSource;
  readonly pods?: PodsMetricSource;
  readonly resource?: ResourceMetricSource;
  readonly external?: ExternalMetricSource;
  readonly containerResource?: ContainerResourceMetricSource;
}

export const metricSpec: Message<MetricSpec> = message({
  name: 'autoscaling.v2.MetricSpec',
  description: 'A metric to scale on, with its target.',
  fields: {
    type: required(
      text(1, 'The type of the metric source. Set the matching field.', {
        values: ['ContainerResource', 'External', 'Object', 'Pods', 'Resource'],
      }),
    ),
    object: nested(2, 'A metric that describes a single object, such as an Ingress.', objectMetricSource),
    pods: nested(3, 'A metric that each pod reports.', podsMetricSource),
    resource: nested(4, 'The resource usage of the pods.', resourceMetricSource),
    external: nested(5, 'A metric from outside the cluster.', externalMetricSource),
    containerResource: nested(7, 'The resource usage of one container in each pod.', containerResourceMetricSource),
  },
  check: checkMetric,
});
