import { required } from '../../schema/field.ts';
import { int32, nested, quantity, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import {
  type CrossVersionObjectReference,
  crossVersionObjectReference,
  type MetricIdentifier,
  metricIdentifier,
} from './metric.ts';

export interface MetricValueStatus {
  readonly value?: string;
  readonly averageValue?: string;
  readonly averageUtilization?: number;
}

const metricValueStatus: Message<MetricValueStatus> = message({
  name: 'autoscaling.v2.MetricValueStatus',
  description: 'The current value of a metric.',
  fields: {
    value: quantity(1, 'The total value of the metric.', { keepZero: true }),
    averageValue: quantity(2, 'The average value per pod.', { keepZero: true }),
    averageUtilization: int32(3, 'The average usage as a percentage of the resource requests.', { keepZero: true }),
  },
});

export interface ObjectMetricStatus {
  readonly metric: MetricIdentifier;
  readonly current: MetricValueStatus;
  readonly describedObject: CrossVersionObjectReference;
}

const objectMetricStatus: Message<ObjectMetricStatus> = message({
  name: 'autoscaling.v2.ObjectMetricStatus',
  description: 'The current value of a metric that describes a single object.',
  fields: {
    metric: required(nested(1, 'The name and selector of the metric.', metricIdentifier)),
    current: required(nested(2, 'The current value of the metric.', metricValueStatus)),
    describedObject: required(nested(3, 'The object that the metric describes.', crossVersionObjectReference)),
  },
});

export interface PodsMetricStatus {
  readonly metric: MetricIdentifier;
  readonly current: MetricValueStatus;
}

const podsMetricStatus: Message<PodsMetricStatus> = message({
  name: 'autoscaling.v2.PodsMetricStatus',
  description: 'The current value of a metric that each pod reports.',
  fields: {
    metric: required(nested(1, 'The name and selector of the metric.', metricIdentifier)),
    current: required(nested(2, 'The current value of the metric.', metricValueStatus)),
  },
});

export interface ResourceMetricStatus {
  readonly name: string;
  readonly current: MetricValueStatus;
}

const resourceMetricStatus: Message<ResourceMetricStatus> = message({
  name: 'autoscaling.v2.ResourceMetricStatus',
  description: 'The resource usage of the pods.',
  fields: {
    name: required(text(1, 'The name of the resource.')),
    current: required(nested(2, 'The current usage.', metricValueStatus)),
  },
});

export interface ContainerResourceMetricStatus {
  readonly name: string;
  readonly current: MetricValueStatus;
  readonly container: string;
}

const containerResourceMetricStatus: Message<ContainerResourceMetricStatus> = message({
  name: 'autoscaling.v2.ContainerResourceMetricStatus',
  description: 'The resource usage of one container in each pod.',
  fields: {
    name: required(text(1, 'The name of the resource.')),
    current: required(nested(2, 'The current usage.', metricValueStatus)),
    container: required(text(3, 'The name of the container.')),
  },
});

export interface ExternalMetricStatus {
  readonly metric: MetricIdentifier;
  readonly current: MetricValueStatus;
}

const externalMetricStatus: Message<ExternalMetricStatus> = message({
  name: 'autoscaling.v2.ExternalMetricStatus',
  description: 'The current value of a metric from outside the cluster.',
  fields: {
    metric: required(nested(1, 'The name and selector of the metric.', metricIdentifier)),
    current: required(nested(2, 'The current value of the metric.', metricValueStatus)),
  },
});

export interface MetricStatus {
  readonly type: string;
  readonly object?: ObjectMetricStatus;
  readonly pods?: PodsMetricStatus;
  readonly resource?: ResourceMetricStatus;
  readonly external?: ExternalMetricStatus;
  readonly containerResource?: ContainerResourceMetricStatus;
}

export const metricStatus: Message<MetricStatus> = message({
  name: 'autoscaling.v2.MetricStatus',
  description: 'The most recent value of one metric.',
  fields: {
    type: required(text(1, 'The type of the metric source.')),
    object: nested(2, 'A metric that describes a single object, such as an Ingress.', objectMetricStatus),
    pods: nested(3, 'A metric that each pod reports.', podsMetricStatus),
    resource: nested(4, 'The resource usage of the pods.', resourceMetricStatus),
    external: nested(5, 'A metric from outside the cluster.', externalMetricStatus),
    containerResource: nested(7, 'The resource usage of one container in each pod.', containerResourceMetricStatus),
  },
});
