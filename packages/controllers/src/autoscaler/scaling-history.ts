/** The history that an autoscaler needs for stabilization windows and rate limits. Times are Unix seconds. */
export interface ScalingHistory {
  /** The current recommendation, valid since the last entry of `past`. */
  readonly advice: number;
  /** Earlier recommendations, each with the time at which it was superseded, oldest first. */
  readonly past: readonly (readonly [replicas: number, until: number])[];
  /** Changes of the replica count and their times, oldest first. */
  readonly changes: readonly (readonly [difference: number, at: number])[];
}

/**
 * The history is stored on the autoscaler so that it survives a leader change. It is not rewritten while the
 * recommendation stays the same.
 */
export const scalingHistoryAnnotation = 'berth.dev/autoscaler-memory';

/** The longest window and period that a rule can have. */
const keptSeconds = 3_600;
const entriesMax = 250;

export function readScalingHistory(text: string | undefined, replicas: number, nowSeconds: number): ScalingHistory {
  const first = { advice: replicas, past: [[replicas, nowSeconds]], changes: [] } as const;
  if (text === undefined) return first;
  try {
    const { advice, changes, past }: Partial<ScalingHistory> = JSON.parse(text);
    if (typeof advice !== 'number' || !isPairs(past) || !isPairs(changes)) return first;
    return { advice, past, changes };
  } catch {
    // The annotation was edited and is not valid JSON: start a new history from the current count.
    return first;
  }
}

function isPairs(value: unknown): value is readonly (readonly [number, number])[] {
  return (
    Array.isArray(value) &&
    value.every((pair: unknown) => Array.isArray(pair) && pair.length === 2 && pair.every(Number.isFinite))
  );
}

export function withRecommendation(history: ScalingHistory, advice: number, nowSeconds: number): ScalingHistory {
  if (advice === history.advice) return history;
  const past = [...history.past, [history.advice, nowSeconds] as const].filter(([, until]) =>
    isKept(until, nowSeconds),
  );
  // Drop an entry if both a smaller and a larger one are newer: it can no longer be the minimum or maximum.
  const needed = past.filter(([replicas], at) => {
    const later = [...past.slice(at + 1).map(([other]) => other), advice];
    return !(later.some((other) => other >= replicas) && later.some((other) => other <= replicas));
  });
  return { ...history, advice, past: needed.slice(-entriesMax) };
}

export function withChange(history: ScalingHistory, difference: number, nowSeconds: number): ScalingHistory {
  const changes = [...history.changes, [difference, nowSeconds] as const].filter(([, at]) => isKept(at, nowSeconds));
  return { ...history, changes: changes.slice(-entriesMax) };
}

/** All recommendations of the last `seconds`, including the current one. */
export function recommendationsWithin(
  { advice, past }: ScalingHistory,
  seconds: number,
  nowSeconds: number,
): readonly number[] {
  return [...past.filter(([, until]) => until > nowSeconds - seconds).map(([replicas]) => replicas), advice];
}

/** The net change of the replica count in the last `seconds`. Negative if it decreased. */
export function growthWithin({ changes }: ScalingHistory, seconds: number, nowSeconds: number): number {
  return changes.filter(([, at]) => at > nowSeconds - seconds).reduce((growth, [difference]) => growth + difference, 0);
}

function isKept(seconds: number, nowSeconds: number): boolean {
  return seconds > nowSeconds - keptSeconds;
}
