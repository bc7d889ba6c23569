import type { HorizontalPodAutoscalerSpec, HPAScalingPolicy, HPAScalingRules } from '@berth/api';
import { growthWithin, recommendationsWithin, type ScalingHistory } from './scaling-history.ts';

/** A replica count, with the Kubernetes reason and message that explain it. */
export interface ReplicaDecision {
  readonly replicas: number;
  readonly reason: string;
  readonly message: string;
}

interface Rules extends HPAScalingRules {
  readonly stabilizationWindowSeconds: number;
  readonly policies: readonly HPAScalingPolicy[];
}

const scaleUpDefault: Rules = {
  stabilizationWindowSeconds: 0,
  policies: [
    { type: 'Pods', value: 4, periodSeconds: 15 },
    { type: 'Percent', value: 100, periodSeconds: 15 },
  ],
};
const scaleDownDefault: Rules = {
  stabilizationWindowSeconds: 300,
  policies: [{ type: 'Percent', value: 100, periodSeconds: 15 }],
};

function rulesOf(given: HPAScalingRules | undefined, otherwise: Rules): Rules {
  return {
    ...given,
    stabilizationWindowSeconds: given?.stabilizationWindowSeconds ?? otherwise.stabilizationWindowSeconds,
    policies: given?.policies === undefined || given.policies.length === 0 ? otherwise.policies : given.policies,
  };
}

/**
 * Picks the most conservative recommendation in the stabilization window, so that a short peak or dip causes no
 * scaling.
 */
export function stabilized(
  { behavior }: Pick<HorizontalPodAutoscalerSpec, 'behavior'>,
  history: ScalingHistory,
  current: number,
  nowSeconds: number,
): ReplicaDecision {
  const up = rulesOf(behavior?.scaleUp, scaleUpDefault).stabilizationWindowSeconds;
  const down = rulesOf(behavior?.scaleDown, scaleDownDefault).stabilizationWindowSeconds;
  const least = Math.min(...recommendationsWithin(history, up, nowSeconds));
  const most = Math.max(...recommendationsWithin(history, down, nowSeconds));
  const replicas = Math.min(Math.max(current, least), most);
  if (replicas === history.advice)
    return { replicas, reason: 'ReadyForNewScale', message: 'recommended size matches current size' };
  return history.advice >= current
    ? {
        replicas,
        reason: 'ScaleUpStabilized',
        message: 'recent recommendations were lower than current one, applying the lowest recent recommendation',
      }
    : {
        replicas,
        reason: 'ScaleDownStabilized',
        message: 'recent recommendations were higher than current one, applying the highest recent recommendation',
      };
}

/** Limits the change to what the replica bounds and scaling policies allow now. */
export function limited(
  spec: HorizontalPodAutoscalerSpec,
  history: ScalingHistory,
  { current, wanted }: { readonly current: number; readonly wanted: number },
  nowSeconds: number,
): ReplicaDecision {
  const { maxReplicas, minReplicas = 1 } = spec;
  const within = { reason: 'DesiredWithinRange', message: 'the desired count is within the acceptable range' };
  if (wanted > current) {
    const fastest = Math.max(current, fastestGrowth(spec, history, current, nowSeconds));
    if (wanted > Math.min(maxReplicas, fastest))
      return fastest < maxReplicas ? tooFast(fastest, 'Up') : most(maxReplicas);
  }
  if (wanted < current) {
    const rules = rulesOf(spec.behavior?.scaleDown, scaleDownDefault);
    const fastest = Math.min(current, policyLimit(rules, -1, history, current, nowSeconds));
    if (wanted < Math.max(minReplicas, fastest))
      return fastest > minReplicas ? tooFast(fastest, 'Down') : least(minReplicas);
  }
  if (wanted > maxReplicas) return most(maxReplicas);
  return wanted < minReplicas ? least(minReplicas) : { replicas: wanted, ...within };
}

function tooFast(replicas: number, direction: 'Up' | 'Down'): ReplicaDecision {
  const change = direction === 'Up' ? 'increasing' : 'decreasing';
  const message = `the desired replica count is ${change} faster than the maximum scale rate`;
  return { replicas, reason: `Scale${direction}Limit`, message };
}

function most(replicas: number): ReplicaDecision {
  const message = 'the desired replica count is more than the maximum replica count';
  return { replicas, reason: 'TooManyReplicas', message };
}

function least(replicas: number): ReplicaDecision {
  const message = 'the desired replica count is less than the minimum replica count';
  return { replicas, reason: 'TooFewReplicas', message };
}

function fastestGrowth(
  { behavior }: HorizontalPodAutoscalerSpec,
  history: ScalingHistory,
  current: number,
  nowSeconds: number,
): number {
  if (behavior === undefined) return Math.max(2 * (current - growthWithin(history, 15, nowSeconds)), 4);
  return policyLimit(rulesOf(behavior.scaleUp, scaleUpDefault), 1, history, current, nowSeconds);
}

/** The replica count that the policies allow now, in the direction of `sign`. */
function policyLimit(rules: Rules, sign: 1 | -1, history: ScalingHistory, current: number, nowSeconds: number): number {
  if (rules.selectPolicy === 'Disabled') return current;
  const reached = rules.policies.map(({ periodSeconds, type, value }) => {
    const before = current - growthWithin(history, periodSeconds, nowSeconds);
    if (type === 'Pods') return before + sign * value;
    const share = before * (1 + (sign * value) / 100);
    // Round up, or a percentage of a small count would never add a pod.
    return sign === 1 ? Math.ceil(share) : Math.trunc(share);
  });
  const takesFurthest = rules.selectPolicy !== 'Min';
  return takesFurthest === (sign === 1) ? Math.max(...reached) : Math.min(...reached);
}
