import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn, textColumn } from '../../kind/table-column.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, int64, list, nested, text, time } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-facts.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { unchecked } from '../../schema/unchecked.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkAutoscaler, fillAutoscaler, metricTexts } from './autoscaler-rules.ts';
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
  description: 'What is scaled, within which bounds, and by what.',
  fields: {
    scaleTargetRef: required(nested(1, 'What is scaled.', crossVersionObjectReference)),
    minReplicas: int32(2, 'The fewest pods.', { keepZero: true, default: 1, min: 0 }),
    maxReplicas: required(int32(3, 'The most pods.', { min: 1 })),
    metrics: list(4, 'What the number follows.', metricSpec, atomicList),
    behavior: nested(5, 'How fast.', horizontalPodAutoscalerBehavior),
  },
  fill: fillAutoscaler,
  check: checkAutoscaler,
});

export interface HorizontalPodAutoscalerCondition {
  readonly type: string;
  readonly status: string;
  readonly lastTransitionTime?: string;
  readonly reason?: string;
  readonly message?: string;
}

const horizontalPodAutoscalerCondition: Message<HorizontalPodAutoscalerCondition> = message({
  name: 'autoscaling.v2.HorizontalPodAutoscalerCondition',
  description: 'One observation about an autoscaler.',
  fields: {
    type: filled(text(1, 'What is observed: AbleToScale, ScalingActive, ScalingLimited.')),
    status: filled(text(2, 'Whether it is so: True, False or Unknown.')),
    lastTransitionTime: time(3, 'When status last changed.'),
    reason: text(4, 'Why, as one word.'),
    message: text(5, 'Why, in a sentence.'),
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
  description: 'What the autoscaler sees and does.',
  fields: {
    observedGeneration: int64(1, 'Generation that this status is about.', { keepZero: true }),
    lastScaleTime: time(2, 'When it last changed the number.'),
    currentReplicas: int32(3, 'How many pods there are.', { min: 0 }),
    desiredReplicas: required(int32(4, 'How many it wants.', { min: 0 })),
    currentMetrics: list(5, 'What it follows, as it is.', unchecked(metricStatus), atomicList),
    conditions: list(6, 'Observations.', horizontalPodAutoscalerCondition, mergedBy('type')),
  },
});

export interface HorizontalPodAutoscaler extends ApiObject {
  readonly spec: HorizontalPodAutoscalerSpec;
  readonly status?: HorizontalPodAutoscalerStatus;
}

const horizontalPodAutoscalerMessage: Message<HorizontalPodAutoscaler> = message({
  name: 'autoscaling.v2.HorizontalPodAutoscaler',
  description: 'Changes the number of pods by what they have to do.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'What is scaled, and by what.', horizontalPodAutoscalerSpec)),
    status: nested(3, 'What it sees and does.', horizontalPodAutoscalerStatus, { default: { desiredReplicas: 0 } }),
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
  nameFault: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = { desiredReplicas: 0 };
  },
  columns: [
    nameColumn,
    textColumn('Reference', 'What is scaled.', ({ spec }) => `${spec.scaleTargetRef.kind}/${spec.scaleTargetRef.name}`),
    textColumn('Targets', 'What the number follows: as it is / as it is to be.', metricTexts),
    textColumn('MinPods', 'The fewest pods.', ({ spec }) => String(spec.minReplicas ?? '<unset>')),
    numberColumn('MaxPods', 'The most pods.', ({ spec }) => spec.maxReplicas),
    numberColumn('Replicas', 'How many pods there are.', ({ status }) => status?.currentReplicas ?? 0),
    ageColumn,
  ],
  selectableFields: {},
});
