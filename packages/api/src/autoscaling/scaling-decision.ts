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
export const scalingDecisionsAnnotation = 'berth.dev/scaling-decisions';

/** Users can write any text into the annotation, so malformed entries are left out. */
export function readScalingDecisions(text: string | undefined): readonly ScalingDecision[] {
  try {
    const decisions: unknown = JSON.parse(text ?? '[]');
    return Array.isArray(decisions) ? decisions.filter(isDecision) : [];
  } catch {
    return [];
  }
}

function isDecision(entry: Partial<Record<keyof ScalingDecision, unknown>> | null): entry is ScalingDecision {
  const { at, from, metric = '', reason, target = '', to, value = '', wanted = 0 } = entry ?? {};
  return (
    [at, metric, reason, target, value].every((each) => typeof each === 'string') &&
    [from, to, wanted].every((each) => typeof each === 'number')
  );
}

/** `cpu resource utilization (percentage of request) above target: 240%, wanted 80%`. */
export function scalingDecisionText({ reason, target, value }: ScalingDecision): string {
  return value === undefined ? reason : `${reason}: ${value}, wanted ${target}`;
}
