import type { PodGroups } from './pod-groups.ts';

/** The fractions by which a metric may differ from its target without causing scaling. */
export interface Tolerance {
  readonly up: number;
  readonly down: number;
}

/** Compares the usage of pods with a target. */
export interface UsageTarget {
  /** Current usage divided by the target: 1 is on target, 2 is twice the target. */
  ratio(used: ReadonlyMap<string, number>): number;
  /** The usage assumed for a pod without metrics when scaling down. */
  assumed(pod: string): number;
}

export function isWithin({ down, up }: Tolerance, ratio: number): boolean {
  return ratio >= 1 - down && ratio <= 1 + up;
}

/**
 * Calculates the desired replica count. Missing data is treated conservatively: a pod without metrics counts as idle
 * when scaling up, and as busy when scaling down. If that reverses the direction, the count stays the same.
 */
export function neededReplicas(
  groups: PodGroups,
  usageTarget: UsageTarget,
  current: number,
  tolerance: Tolerance,
): number {
  const { measured, missing, unready } = groups;
  const ratio = usageTarget.ratio(measured);
  const withUnready = unready.length > 0 && ratio > 1;
  if (!withUnready && missing.length === 0)
    return isWithin(tolerance, ratio) ? current : atLeastOne(ratio * measured.size);
  const adjusted = new Map(measured);
  if (ratio < 1) for (const pod of missing) adjusted.set(pod, usageTarget.assumed(pod));
  if (ratio > 1) for (const pod of [...missing, ...unready]) adjusted.set(pod, 0);
  const adjustedRatio = usageTarget.ratio(adjusted);
  const isReversed = (ratio < 1 && adjustedRatio > 1) || (ratio > 1 && adjustedRatio < 1);
  if (isReversed || isWithin(tolerance, adjustedRatio)) return current;
  const replicas = atLeastOne(adjustedRatio * adjusted.size);
  const isContrary = adjustedRatio < 1 ? replicas > current : replicas < current;
  return isContrary ? current : replicas;
}

/** Zero usage gives the same result as very low usage. The difference is noise and should not cause a write. */
function atLeastOne(pods: number): number {
  return Math.max(1, Math.ceil(pods));
}
