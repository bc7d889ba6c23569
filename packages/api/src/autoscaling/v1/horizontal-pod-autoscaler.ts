import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { conversionBetween } from '../../kind/kind-conversion.ts';
import { ageColumn, nameColumn, numberColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { int32, int64, nested, time } from '../../schema/field-builder.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { horizontalPodAutoscaler as preferred } from '../v2/horizontal-pod-autoscaler.ts';
import { type CrossVersionObjectReference, crossVersionObjectReference } from '../v2/metric.ts';
import { fromV1Autoscaler, toV1Autoscaler } from './autoscaler-conversion.ts';

export interface HorizontalPodAutoscalerSpec {
  readonly scaleTargetRef: CrossVersionObjectReference;
  readonly minReplicas?: number;
  readonly maxReplicas: number;
  readonly targetCPUUtilizationPercentage?: number;
}

const horizontalPodAutoscalerSpec: Message<HorizontalPodAutoscalerSpec> = message({
  name: 'autoscaling.v1.HorizontalPodAutoscalerSpec',
  description: 'The workload to scale, its replica limits and its CPU target.',
  fields: {
    scaleTargetRef: required(nested(1, 'The workload to scale.', crossVersionObjectReference)),
    minReplicas: int32(2, 'The minimum number of replicas.', { keepZero: true, default: 1, min: 0 }),
    maxReplicas: required(int32(3, 'The maximum number of replicas.', { min: 1 })),
    targetCPUUtilizationPercentage: int32(4, 'The target CPU usage, as a percentage of the CPU requests.', {
      keepZero: true,
    }),
  },
});

export interface HorizontalPodAutoscalerStatus {
  readonly observedGeneration?: Int64;
  readonly lastScaleTime?: string;
  readonly currentReplicas: number;
  readonly desiredReplicas: number;
  readonly currentCPUUtilizationPercentage?: number;
}

const horizontalPodAutoscalerStatus: Message<HorizontalPodAutoscalerStatus> = message({
  name: 'autoscaling.v1.HorizontalPodAutoscalerStatus',
  description: 'The observed state of an autoscaler.',
  fields: {
    observedGeneration: int64(1, 'The generation that this status describes.', { keepZero: true }),
    lastScaleTime: time(2, 'The time at which the autoscaler last scaled the workload.'),
    currentReplicas: required(int32(3, 'The current number of replicas.', { min: 0 })),
    desiredReplicas: required(int32(4, 'The number of replicas that the autoscaler recommends.', { min: 0 })),
    currentCPUUtilizationPercentage: int32(5, 'The current CPU usage, as a percentage of the CPU requests.', {
      keepZero: true,
    }),
  },
});

export interface HorizontalPodAutoscaler extends ApiObject {
  readonly spec: HorizontalPodAutoscalerSpec;
  readonly status?: HorizontalPodAutoscalerStatus;
}

const horizontalPodAutoscalerMessage: Message<HorizontalPodAutoscaler> = message({
  name: 'autoscaling.v1.HorizontalPodAutoscaler',
  description: 'Scales a workload based on the CPU usage of its pods. Use autoscaling/v2 for other metrics.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The workload to scale and the metrics to scale on.', horizontalPodAutoscalerSpec)),
    status: nested(3, 'The observed state of the autoscaler.', horizontalPodAutoscalerStatus),
  },
});

/** Serves the same objects as `autoscaling/v2`. As in Kubernetes, fields that v1 lacks are carried in annotations. */
export const horizontalPodAutoscaler: Kind<HorizontalPodAutoscaler> = kind({
  group: 'autoscaling',
  version: 'v1',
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
  conversion: conversionBetween(preferred, toV1Autoscaler, fromV1Autoscaler),
  columns: [
    nameColumn,
    textColumn(
      'Reference',
      'The workload to scale.',
      ({ spec }) => `${spec.scaleTargetRef.kind}/${spec.scaleTargetRef.name}`,
    ),
    textColumn('Targets', 'The current and target CPU utilization.', targetText),
    numberColumn('MinPods', 'The minimum number of replicas.', ({ spec }) => spec.minReplicas ?? 1),
    numberColumn('MaxPods', 'The maximum number of replicas.', ({ spec }) => spec.maxReplicas),
    numberColumn('Replicas', 'The current number of replicas.', ({ status }) => status?.currentReplicas ?? 0),
    ageColumn,
  ],
});

function targetText({ spec, status }: HorizontalPodAutoscaler): string {
  const share = (percent: number | undefined): string => (percent === undefined ? '<unknown>' : `${percent}%`);
  return `cpu: ${share(status?.currentCPUUtilizationPercentage)}/${share(spec.targetCPUUtilizationPercentage)}`;
}
