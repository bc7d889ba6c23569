import {
  formatTime,
  type HorizontalPodAutoscaler,
  type HorizontalPodAutoscalerStatus,
  type MetricStatus,
  type MetricValueStatus,
  parseQuantity,
  resources,
  type Stored,
  sameValue,
} from '@berth/api';
import {
  type ScalingDecision,
  scaledToZeroCondition,
  scalingDecisionsAnnotation,
  wakeFailedReason,
  wakesOnRequest,
} from '@berth/api/autoscaling';
import { findCondition, withCondition } from '../conditions.ts';
import type { Now, Write } from '../controller.ts';
import type { KnownRecommendation } from './metric-recommendation.ts';
import { withDecision } from './scaling-decisions.ts';
import { type ScalingHistory, scalingHistoryAnnotation } from './scaling-history.ts';

type Autoscaler = Stored<HorizontalPodAutoscaler>;

export interface AutoscalerCondition {
  readonly type: 'AbleToScale' | 'ScalingActive' | 'ScalingLimited' | typeof scaledToZeroCondition;
  readonly status: 'True' | 'False';
  readonly reason: string;
  readonly message: string;
}

/** The result of one evaluation of an autoscaler. An absent field keeps its previous value. */
export interface EvaluationResult {
  readonly conditions: readonly AutoscalerCondition[];
  readonly currentReplicas?: number;
  readonly desiredReplicas?: number;
  readonly recommendations?: readonly KnownRecommendation[];
  readonly history?: ScalingHistory;
  readonly decision?: ScalingDecision;
}

const { horizontalPodAutoscalers } = resources;

/**
 * Updates the status and emits an event for each new failure. A metric that changed by less than 10% of its target
 * causes no write.
 */
export function evaluationWrites(autoscaler: Autoscaler, result: EvaluationResult, now: Now): readonly Write[] {
  const { recommendations, conditions, decision, history } = result;
  const before = autoscaler.status;
  const { generation } = autoscaler.metadata;
  const kept: HorizontalPodAutoscalerStatus['conditions'] = (before?.conditions ?? []).filter(
    ({ type }) => type !== scaledToZeroCondition || wakesOnRequest(autoscaler),
  );
  const status: HorizontalPodAutoscalerStatus = {
    ...before,
    ...(generation === undefined ? {} : { observedGeneration: generation }),
    currentReplicas: result.currentReplicas ?? before?.currentReplicas ?? 0,
    desiredReplicas: result.desiredReplicas ?? before?.desiredReplicas ?? 0,
    ...(decision === undefined ? {} : { lastScaleTime: decision.at }),
    conditions: conditions.reduce(
      (known, next) => withCondition(known, { ...next, lastTransitionTime: formatTime(now.wallMs) }),
      kept,
    ),
  };
  const { annotations } = autoscaler.metadata;
  const nextAnnotations = {
    ...annotations,
    ...(history === undefined ? {} : { [scalingHistoryAnnotation]: JSON.stringify(history) }),
    ...(decision === undefined
      ? {}
      : { [scalingDecisionsAnnotation]: withDecision(annotations?.[scalingDecisionsAnnotation], decision) }),
  };
  const isSame = sameValue(before, status) && sameValue(annotations ?? {}, nextAnnotations);
  if (isSame && (recommendations === undefined || !hasSignificantChange(autoscaler, recommendations))) return [];
  const currentMetrics =
    recommendations === undefined ? {} : { currentMetrics: recommendations.map((each) => each.status) };
  const object: Autoscaler = {
    ...autoscaler,
    metadata: { ...autoscaler.metadata, annotations: nextAnnotations },
    status: { ...status, ...currentMetrics },
  };
  return [
    { kind: 'updateStatus', resource: horizontalPodAutoscalers.resource, object, alsoAnnotations: true },
    ...conditions
      .filter((condition) => isNewFailure(autoscaler, condition))
      .map((condition) => warning(autoscaler, condition)),
  ];
}

function isNewFailure({ status }: Autoscaler, { message, reason, type }: AutoscalerCondition): boolean {
  const before = findCondition(status?.conditions, type);
  const isFailure = reason.startsWith('Failed') || reason === wakeFailedReason;
  return isFailure && (before?.reason !== reason || before.message !== message);
}

function warning(about: Autoscaler, { message, reason }: AutoscalerCondition): Write {
  return { kind: 'event', about, type: 'Warning', reason, message };
}

function hasSignificantChange({ status }: Autoscaler, recommendations: readonly KnownRecommendation[]): boolean {
  const previous = status?.currentMetrics ?? [];
  return (
    previous.length !== recommendations.length ||
    recommendations.some(({ current, status: fresh, target }, at) => {
      const before = currentOf(previous[at]);
      if (before === undefined || before.name !== currentOf(fresh)?.name) return true;
      return Math.abs(numberOf(current) - numberOf(before.current)) > numberOf(target) / 10;
    })
  );
}

function currentOf(
  status: MetricStatus | undefined,
): { readonly name: string; readonly current: MetricValueStatus } | undefined {
  const measured = status?.resource ?? status?.containerResource;
  const custom = status?.pods ?? status?.object ?? status?.external;
  return measured ?? (custom === undefined ? undefined : { name: custom.metric.name, current: custom.current });
}

function numberOf({ averageUtilization, averageValue, value }: MetricValueStatus): number {
  return averageUtilization ?? Number(parseQuantity(averageValue ?? value ?? '0').nanos);
}
