import { formatTime } from '@berth/api';
import { formatMetricValue, type KnownRecommendation } from './metric-recommendation.ts';

/** One change of the replica count and its cause. */
export interface ScalingDecision {
  readonly at: string;
  readonly from: number;
  readonly to: number;
  readonly reason: string;
  /** Absent if the change only enforced `minReplicas` or `maxReplicas`. */
  readonly metric?: string;
  readonly value?: string;
  readonly target?: string;
  /** The recommended count, if the scaling rules allowed only part of the change. */
  readonly wanted?: number;
}

/** The last ten decisions of an autoscaler as JSON, newest first. Older ones are in the object's history. */
export const decisionsAnnotation = 'berth.dev/scaling-decisions';
const decisionsMax = 10;

export function decisionOf(
  change: Pick<ScalingDecision, 'from' | 'to' | 'reason'> & { readonly wanted: number },
  recommendation: KnownRecommendation | undefined,
  wallMs: number,
): ScalingDecision {
  const { from, reason, to, wanted } = change;
  return {
    at: formatTime(wallMs),
    from,
    to,
    reason,
    ...(recommendation === undefined
      ? {}
      : {
          metric: recommendation.name,
          value: formatMetricValue(recommendation.current),
          target: formatMetricValue(recommendation.target),
        }),
    ...(wanted === to ? {} : { wanted }),
  };
}

export function withDecision(text: string | undefined, decision: ScalingDecision): string {
  return JSON.stringify([decision, ...readDecisions(text)].slice(0, decisionsMax));
}

function readDecisions(text: string | undefined): readonly unknown[] {
  try {
    const decisions: unknown = JSON.parse(text ?? '[]');
    return Array.isArray(decisions) ? decisions : [];
  } catch {
    return [];
  }
}

/** `cpu resource utilization (percentage of request) above target: 240%, wanted 80%`. */
export function decisionText({ reason, target, value }: ScalingDecision): string {
  return value === undefined ? reason : `${reason}: ${value}, wanted ${target}`;
}
