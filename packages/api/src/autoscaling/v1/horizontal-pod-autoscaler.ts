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
import { shownAutoscaler, storedAutoscaler } from './autoscaler-conversion.ts';

export interface HorizontalPodAutoscalerSpec {
  readonly scaleTargetRef: CrossVersionObjectReference;
  readonly minReplicas?: number;
  readonly maxReplicas: number;
  readonly targetCPUUtilizationPercentage?: number;
}

const horizontalPodAutoscalerSpec: Message<HorizontalPodAutoscalerSpec> = message({
  name: 'autoscaling.v1.HorizontalPodAutoscalerSpec',
  description: 'What is scaled, within which bounds, and by how much of its processor time.',
  fields: {
    scaleTargetRef: required(nested(1, 'What is scaled.', crossVersionObjectReference)),
    minReplicas: int32(2, 'The fewest pods.', { keepZero: true, default: 1, min: 0 }),
    maxReplicas: required(int32(3, 'The most pods.', { min: 1 })),
    targetCPUUtilizationPercentage: int32(4, 'The share of the requested processor time, in percent.', {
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
  description: 'What the autoscaler sees and does.',
  fields: {
    observedGeneration: int64(1, 'Generation that this status is about.', { keepZero: true }),
    lastScaleTime: time(2, 'When it last changed the number.'),
    currentReplicas: required(int32(3, 'How many pods there are.', { min: 0 })),
    desiredReplicas: required(int32(4, 'How many it wants.', { min: 0 })),
    currentCPUUtilizationPercentage: int32(5, 'The present share of the requested processor time, in percent.', {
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
  description:
    'Changes the number of pods by the processor time that they use. The version v2 knows more that can be followed.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'What is scaled, and by what.', horizontalPodAutoscalerSpec)),
    status: nested(3, 'What it sees and does.', horizontalPodAutoscalerStatus),
  },
});

/** The same autoscalers as in `autoscaling/v2`. What this version has no field for stands in annotations, as with Kubernetes. */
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
  nameFault: checkDnsSubdomain,
  conversion: conversionBetween(preferred, shownAutoscaler, storedAutoscaler),
  columns: [
    nameColumn,
    textColumn('Reference', 'What is scaled.', ({ spec }) => `${spec.scaleTargetRef.kind}/${spec.scaleTargetRef.name}`),
    textColumn('Targets', 'The processor time: as it is / as it is to be.', targetText),
    numberColumn('MinPods', 'The fewest pods.', ({ spec }) => spec.minReplicas ?? 1),
    numberColumn('MaxPods', 'The most pods.', ({ spec }) => spec.maxReplicas),
    numberColumn('Replicas', 'How many pods there are.', ({ status }) => status?.currentReplicas ?? 0),
    ageColumn,
  ],
  selectableFields: {},
});

function targetText({ spec, status }: HorizontalPodAutoscaler): string {
  const share = (percent: number | undefined): string => (percent === undefined ? '<unknown>' : `${percent}%`);
  return `cpu: ${share(status?.currentCPUUtilizationPercentage)}/${share(spec.targetCPUUtilizationPercentage)}`;
}
