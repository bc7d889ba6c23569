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
  description: 'Names a metric.',
  fields: {
    name: required(text(1, 'Its name.', { format: pathSegment })),
    selector: nested(2, 'Which of its series count; their labels are not those of objects.', unchecked(labelSelector)),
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
  description: 'What a metric is to be.',
  fields: {
    type: required(
      text(1, 'Whether it is an amount, an average over the pods, or a share of the requests.', {
        values: ['AverageValue', 'Utilization', 'Value'],
      }),
    ),
    value: quantity(2, 'The amount.', { keepZero: true }),
    averageValue: quantity(3, 'The average over the pods.', { keepZero: true }),
    averageUtilization: int32(4, 'The share of the requests, in percent.', { keepZero: true, min: 1 }),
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
  description: 'Names an object, whatever the version of its API.',
  fields: {
    kind: required(text(1, 'Its kind.', { format: pathSegment })),
    name: required(text(2, 'Its name.', { format: pathSegment })),
    apiVersion: text(3, 'Its API group and version.'),
  },
});

export interface ObjectMetricSource {
  readonly describedObject: CrossVersionObjectReference;
  readonly target: MetricTarget;
  readonly metric: MetricIdentifier;
}

const objectMetricSource: Message<ObjectMetricSource> = message({
  name: 'autoscaling.v2.ObjectMetricSource',
  description: 'A metric of another object.',
  fields: {
    describedObject: required(nested(1, 'The object.', crossVersionObjectReference)),
    target: required(nested(2, 'What it is to be.', metricTarget)),
    metric: required(nested(3, 'The metric.', metricIdentifier)),
  },
});

export interface PodsMetricSource {
  readonly metric: MetricIdentifier;
  readonly target: MetricTarget;
}

const podsMetricSource: Message<PodsMetricSource> = message({
  name: 'autoscaling.v2.PodsMetricSource',
  description: 'A metric of each pod.',
  fields: {
    metric: required(nested(1, 'The metric.', metricIdentifier)),
    target: required(nested(2, 'What it is to be.', metricTarget)),
  },
});

export interface ResourceMetricSource {
  readonly name: string;
  readonly target: MetricTarget;
}

const resourceMetricSource: Message<ResourceMetricSource> = message({
  name: 'autoscaling.v2.ResourceMetricSource',
  description: 'What the pods use of a resource.',
  fields: {
    name: required(text(1, 'The resource, e.g. cpu.')),
    target: required(nested(2, 'What it is to be.', metricTarget)),
  },
});

export interface ContainerResourceMetricSource {
  readonly name: string;
  readonly target: MetricTarget;
  readonly container: string;
}

const containerResourceMetricSource: Message<ContainerResourceMetricSource> = message({
  name: 'autoscaling.v2.ContainerResourceMetricSource',
  description: 'What one container of each pod uses of a resource.',
  fields: {
    name: required(text(1, 'The resource, e.g. cpu.')),
    target: required(nested(2, 'What it is to be.', metricTarget)),
    container: required(text(3, 'The container.', { format: dnsLabel })),
  },
});

export interface ExternalMetricSource {
  readonly metric: MetricIdentifier;
  readonly target: MetricTarget;
}

const externalMetricSource: Message<ExternalMetricSource> = message({
  name: 'autoscaling.v2.ExternalMetricSource',
  description: 'A metric of something outside of the cluster.',
  fields: {
    metric: required(nested(1, 'The metric.', metricIdentifier)),
    target: required(nested(2, 'What it is to be.', metricTarget)),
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
  description: 'What the number of pods follows.',
  fields: {
    type: required(
      text(1, 'Which of the fields below is set.', {
        values: ['ContainerResource', 'External', 'Object', 'Pods', 'Resource'],
      }),
    ),
    object: nested(2, 'A metric of another object.', objectMetricSource),
    pods: nested(3, 'A metric of each pod.', podsMetricSource),
    resource: nested(4, 'What the pods use of a resource.', resourceMetricSource),
    external: nested(5, 'A metric of something outside of the cluster.', externalMetricSource),
    containerResource: nested(7, 'What one container of each pod uses of a resource.', containerResourceMetricSource),
  },
  check: checkMetric,
});
