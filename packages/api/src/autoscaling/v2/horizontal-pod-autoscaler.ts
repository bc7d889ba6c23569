import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn, textColumn } from '../../kind/table-column.ts';
import type { BasicCondition } from '../../meta/v1/basic-condition.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, int64, list, nested, text, time } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { unchecked } from '../../schema/unchecked.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkAutoscaler, fillAutoscaler, metricTexts, warnOfAutoscaler } from './autoscaler-rules.ts';
import {
  type CrossVersionObjectReference,
  crossVersionObjectReference,
  type MetricSpec,
  metricSpec,
} from './metric.ts';
import { type MetricStatus, metricStatus } from './metric-status.ts';
import { type HorizontalPodAutoscalerBehavior, horizontalPodAutoscalerBehavior } from './scaling-behavior.ts';

export interface HorizontalPodAutoscalerSpec {
  readonly scaleTargetRef: CrossVersionObjectReference;
  readonly minReplicas?: number;
  readonly maxReplicas: number;
  readonly metrics?: readonly MetricSpec[];
  readonly behavior?: HorizontalPodAutoscalerBehavior;
}

const horizontalPodAutoscalerSpec: Message<HorizontalPodAutoscalerSpec> = message({
  name: 'autoscaling.v2.HorizontalPodAutoscalerSpec',
  description: 'The workload to scale, its replica limits and its metrics.',
  fields: {
    scaleTargetRef: required(nested(1, 'The workload to scale.', crossVersionObjectReference)),
    minReplicas: int32(2, 'The minimum number of replicas.', { keepZero: true, default: 1, min: 0 }),
    maxReplicas: required(int32(3, 'The maximum number of replicas.', { min: 1 })),
    metrics: list(4, 'The metrics from which the replica count is calculated.', metricSpec, atomicList),
    behavior: nested(5, 'Limits on the rate of scaling up and down.', horizontalPodAutoscalerBehavior),
  },
  fill: fillAutoscaler,
  check: checkAutoscaler,
  warn: warnOfAutoscaler,
});

export interface HorizontalPodAutoscalerCondition extends BasicCondition {
  readonly observedGeneration?: Int64;
}

const horizontalPodAutoscalerCondition: Message<HorizontalPodAutoscalerCondition> = message({
  name: 'autoscaling.v2.HorizontalPodAutoscalerCondition',
  description: 'A condition of a HorizontalPodAutoscaler.',
  fields: {
    type: filled(text(1, 'The type of the condition: AbleToScale, ScalingActive or ScalingLimited.')),
    status: filled(text(2, 'The status of the condition: True, False or Unknown.')),
    lastTransitionTime: time(3, 'The time at which the status last changed.'),
    reason: text(4, 'A machine-readable reason in CamelCase.'),
    message: text(5, 'A human-readable explanation.'),
    observedGeneration: int64(6, 'The generation that this condition describes.', { keepZero: true, min: 0 }),
  },
});

export interface HorizontalPodAutoscalerStatus {
  readonly observedGeneration?: Int64;
  readonly lastScaleTime?: string;
  readonly currentReplicas?: number;
  readonly desiredReplicas: number;
  readonly currentMetrics?: readonly MetricStatus[];
  readonly conditions?: readonly HorizontalPodAutoscalerCondition[];
}

const horizontalPodAutoscalerStatus: Message<HorizontalPodAutoscalerStatus> = message({
  name: 'autoscaling.v2.HorizontalPodAutoscalerStatus',
  description: 'The observed state of an autoscaler.',
  fields: {
    observedGeneration: int64(1, 'The generation that this status describes.', { keepZero: true }),
    lastScaleTime: time(2, 'The time at which the autoscaler last scaled the workload.'),
    currentReplicas: int32(3, 'The current number of replicas.', { min: 0 }),
    desiredReplicas: required(int32(4, 'The number of replicas that the autoscaler recommends.', { min: 0 })),
    currentMetrics: list(5, 'The most recent values of the metrics.', unchecked(metricStatus), atomicList),
    conditions: list(6, 'The current conditions.', horizontalPodAutoscalerCondition, mergedBy('type')),
  },
});

export interface HorizontalPodAutoscaler extends ApiObject {
  readonly spec: HorizontalPodAutoscalerSpec;
  readonly status?: HorizontalPodAutoscalerStatus;
}

const horizontalPodAutoscalerMessage: Message<HorizontalPodAutoscaler> = message({
  name: 'autoscaling.v2.HorizontalPodAutoscaler',
  description: 'Scales a workload based on resource usage or other metrics.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The workload to scale and the metrics to scale on.', horizontalPodAutoscalerSpec)),
    status: nested(3, 'The observed state of the autoscaler.', horizontalPodAutoscalerStatus, {
      default: { desiredReplicas: 0 },
    }),
  },
});

export const horizontalPodAutoscaler: Kind<HorizontalPodAutoscaler> = kind({
  group: 'autoscaling',
  version: 'v2',
  kind: 'HorizontalPodAutoscaler',
  plural: 'horizontalpodautoscalers',
  singular: 'horizontalpodautoscaler',
  shortNames: ['hpa'],
  categories: ['all'],
  namespaced: true,
  message: horizontalPodAutoscalerMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameError: checkDnsSubdomain,
  specChanged: specDiffers,
  prepareForCreate: (object) => {
    object.status = { desiredReplicas: 0 };
  },
  columns: [
    nameColumn,
    textColumn(
      'Reference',
      'The workload to scale.',
      ({ spec }) => `${spec.scaleTargetRef.kind}/${spec.scaleTargetRef.name}`,
    ),
    textColumn('Targets', 'The current and target values of the metrics.', metricTexts),
    textColumn('MinPods', 'The minimum number of replicas.', ({ spec }) => String(spec.minReplicas ?? '<unset>')),
    numberColumn('MaxPods', 'The maximum number of replicas.', ({ spec }) => spec.maxReplicas),
    numberColumn('Replicas', 'The current number of replicas.', ({ status }) => status?.currentReplicas ?? 0),
    ageColumn,
  ],
});
