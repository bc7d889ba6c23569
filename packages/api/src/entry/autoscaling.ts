// `@berth/api/autoscaling`: autoscalers and scale to zero.
export {
  holdRequestsAnnotation,
  holdSecondsMax,
  ingressMetrics,
  scaledToZeroCondition,
  selectsWorkload,
  sleepStateOf,
  type Wakeable,
  type WakeableWorkload,
  wakeFailedReason,
  wakesOnRequest,
} from '../autoscaling/scale-to-zero.ts';
export {
  readScalingDecisions,
  type ScalingDecision,
  scalingDecisionsAnnotation,
  scalingDecisionText,
} from '../autoscaling/scaling-decision.ts';
export { metricTexts } from '../autoscaling/v2/autoscaler-rules.ts';
