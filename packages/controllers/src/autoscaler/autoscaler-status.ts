import {
  formatTime,
  type HorizontalPodAutoscaler,
  type HorizontalPodAutoscalerStatus,
  type MetricStatus,
  type MetricValueStatus,
  parseQuantity,
  resources,
  type Stored,
} from '@berth/api';
import { findCondition, withCondition } from '../conditions.ts';
import type { Now, Write } from '../controller.ts';
import { sameValue } from '../sameness.ts';
import type { KnownAdvice } from './metric-advice.ts';
import { decisionsAnnotation, type ScalingDecision, withDecision } from './scaling-decisions.ts';
import { memoryAnnotation, type ScalingMemory } from './scaling-memory.ts';

type Autoscaler = Stored<HorizontalPodAutoscaler>;

export interface Finding {
  readonly type: 'AbleToScale' | 'ScalingActive' | 'ScalingLimited';
  readonly status: 'True' | 'False';
  readonly reason: string;
  readonly message: string;
}

/** The result of one evaluation of an autoscaler. An absent field keeps its previous value. */
export interface Findings {
  readonly conditions: readonly Finding[];
  readonly currentReplicas?: number;
  readonly desiredReplicas?: number;
  readonly advice?: readonly KnownAdvice[];
  readonly memory?: ScalingMemory;
  readonly decision?: ScalingDecision;
}

const { horizontalPodAutoscalers } = resources;

/**
 * Updates the status and emits an event for each new failure. A metric that changed by less than 10% of its target
 * causes no write.
 */
export function findingWrites(autoscaler: Autoscaler, findings: Findings, now: Now): readonly Write[] {
  const { advice, conditions, decision, memory } = findings;
  const before = autoscaler.status;
  const { generation } = autoscaler.metadata;
  const status: HorizontalPodAutoscalerStatus = {
    ...before,
    ...(generation === undefined ? {} : { observedGeneration: generation }),
    currentReplicas: findings.currentReplicas ?? before?.currentReplicas ?? 0,
    desiredReplicas: findings.desiredReplicas ?? before?.desiredReplicas ?? 0,
    ...(decision === undefined ? {} : { lastScaleTime: decision.at }),
    conditions: conditions.reduce(
      (known, next) => withCondition(known, { ...next, lastTransitionTime: formatTime(now.wallMs) }),
      before?.conditions ?? [],
    ),
  };
  const { annotations } = autoscaler.metadata;
  const noted = {
    ...annotations,
    ...(memory === undefined ? {} : { [memoryAnnotation]: JSON.stringify(memory) }),
    ...(decision === undefined
      ? {}
      : { [decisionsAnnotation]: withDecision(annotations?.[decisionsAnnotation], decision) }),
  };
  const isSame = sameValue(before, status) && sameValue(annotations ?? {}, noted);
  if (isSame && (advice === undefined || !isNoteworthy(autoscaler, advice))) return [];
  const currentMetrics = advice === undefined ? {} : { currentMetrics: advice.map((each) => each.status) };
  const object: Autoscaler = {
    ...autoscaler,
    metadata: { ...autoscaler.metadata, annotations: noted },
    status: { ...status, ...currentMetrics },
  };
  return [
    { kind: 'updateStatus', resource: horizontalPodAutoscalers.resource, object, alsoAnnotations: true },
    ...conditions.filter((finding) => isNewFailure(autoscaler, finding)).map((finding) => warning(autoscaler, finding)),
  ];
}

function isNewFailure({ status }: Autoscaler, { message, reason, type }: Finding): boolean {
  const before = findCondition(status?.conditions, type);
  return reason.startsWith('Failed') && (before?.reason !== reason || before.message !== message);
}

function warning(about: Autoscaler, { message, reason }: Finding): Write {
  return { kind: 'event', about, type: 'Warning', reason, message };
}

function isNoteworthy({ status }: Autoscaler, advice: readonly KnownAdvice[]): boolean {
  const shown = status?.currentMetrics ?? [];
  return (
    shown.length !== advice.length ||
    advice.some(({ current, status: fresh, target }, at) => {
      const before = currentOf(shown[at]);
      if (before === undefined || before.name !== currentOf(fresh)?.name) return true;
      return Math.abs(numberOf(current) - numberOf(before.current)) > numberOf(target) / 10;
    })
  );
}

function currentOf(
  status: MetricStatus | undefined,
): { readonly name: string; readonly current: MetricValueStatus } | undefined {
  const measured = status?.resource ?? status?.containerResource;
  const told = status?.pods ?? status?.object ?? status?.external;
  return measured ?? (told === undefined ? undefined : { name: told.metric.name, current: told.current });
}

function numberOf({ averageUtilization, averageValue, value }: MetricValueStatus): number {
  return averageUtilization ?? Number(parseQuantity(averageValue ?? value ?? '0').nanos);
}
