import { formatTime } from '@berth/api';
import { readScalingDecisions, type ScalingDecision } from '@berth/api/autoscaling';
import { formatMetricValue, type KnownRecommendation } from './metric-recommendation.ts';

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
  return JSON.stringify([decision, ...readScalingDecisions(text)].slice(0, decisionsMax));
}
